{{- if (.Values.gateway).enabled }}
{{- $labels := include "perilune.labels" (list . "node") }}
{{- $type := .Values.gateway.type | default "ClusterIP" -}}
apiVersion: v1
kind: Service
metadata: { name: {{ include "perilune.name" . }}-gateway, labels: { {{ $labels }} }, annotations: {{ .Values.gateway.annotations | default dict | toJson }} }
spec:
  type: {{ $type }}
  {{- if ne $type "ClusterIP" }}
  externalTrafficPolicy: Local # so that the limits see each client's own address
  {{- end }}
  selector: { {{ $labels }}, perilune/serving: "true" }
  ports: [{ name: gateway, port: 8080 }]
{{- end }}
