{{- $name := include "perilune.name" . }}
{{- $labels := include "perilune.labels" (list . "node") }}
{{- if not .Values.clusterSecret }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace (print $name "-cluster")).data | default dict }}
---
apiVersion: v1
kind: Secret
metadata: { name: {{ $name }}-cluster, labels: { {{ $labels }} }, annotations: { helm.sh/resource-policy: keep } }
immutable: true # a node with another secret could not reach the others
data:
  secret: {{ $old.secret | default (randAlphaNum 64 | b64enc) | quote }}
{{- end }}
{{- if not .Values.keysSecret }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace (print $name "-keys")).data | default dict }}
{{- $file := "" }}
---
apiVersion: v1
kind: Secret
metadata: { name: {{ $name }}-keys, labels: { {{ $labels }} }, annotations: { helm.sh/resource-policy: keep } }
data:
  {{- range $id, $permissions := merge (dict "admin" "admin=*") (.Values.keys | default dict) }}
  {{- if $permissions }}
  {{- $secret := get $old $id | b64dec | default (randAlphaNum 40) }}
  {{- $file = printf "%s%s %s %s\n" $file $id $secret $permissions }}
  {{ quote $id }}: {{ b64enc $secret | quote }}
  {{- end }}
  {{- end }}
  keys: {{ b64enc $file | quote }}
{{- end }}
