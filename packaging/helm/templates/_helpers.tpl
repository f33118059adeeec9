{{/* With --reuse-values, the values that an older chart did not have are missing, and do not get their defaults. */}}

{{- define "perilune.name" -}}
{{- .Values.fullnameOverride | default (contains "perilune" .Release.Name | ternary .Release.Name (print .Release.Name "-perilune")) -}}
{{- end }}

{{- define "perilune.service" -}}
{{ include "perilune.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "perilune.image" -}}
{{- $tag := .Values.imageTag | default "" }}
{{- if $tag -}}
{{ regexReplaceAll ":[^/]*$" .Values.image "" }}:{{ kindIs "string" $tag | ternary $tag (int64 $tag) }}
{{- else -}}
{{ .Values.image }}
{{- end }}
{{- end }}

{{/* The archive that a restore reads, as JSON. Its keySecret is empty if it has no key, and its storageSecret if it is a folder. */}}
{{- define "perilune.restoreSource" -}}
{{- $restore := .Values.restore }}
{{- $source := dict "storageFlags" (hasKey $restore "storageFlags" | ternary $restore.storageFlags .Values.archive.storageFlags | default list) }}
{{- range list "url" "keySecret" "storageSecret" }}
  {{- $_ := set $source . (get $restore . | default (get $.Values.archive .)) }}
{{- end }}
{{- if $restore.claim }}
  {{- $_ := set $source "url" (print "/restore" $source.url) }}
  {{- $_ = set (set $source "storageSecret" "") "storageFlags" list }}
{{- end }}
{{- set $source "keySecret" (empty $restore.unencrypted | ternary $source.keySecret "") | toJson }}
{{- end }}

{{/* Takes a size such as 1.5Gi. Kubernetes stores that as 1536Mi, so only the bytes can be compared. */}}
{{- define "perilune.bytes" -}}
{{- $units := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "Pi" 1125899906842624 }}
{{- mulf (regexFind "^[0-9.]+" .) (regexFind "[A-Za-z]*$" . | get $units) | ceil | int64 }}
{{- end }}

{{- define "perilune.nodes" -}}
{{ .Values.nodes | default 3 }}
{{- end }}

{{/* The values that a change must not drop by mistake, as JSON. Those that are not given are null. */}}
{{- define "perilune.guarded" -}}
{{- $values := dict "tls.secret" .Values.tls.secret "archive.enabled" .Values.archive.enabled "keysSecret" .Values.keysSecret "clusterSecret" .Values.clusterSecret }}
{{- range $id, $permissions := omit (.Values.keys | default dict) "app" }}
  {{- $_ := set $values (print "keys." $id) $permissions }}
{{- end }}
{{- set $values "nodes" .Values.nodes | toJson }}
{{- end }}

{{- define "perilune.mode" -}}
{{ eq (include "perilune.nodes" .) "1" | ternary "single" "ring" }}
{{- end }}

{{/* Takes the root and a component. The result belongs between braces. */}}
{{- define "perilune.labels" -}}
app.kubernetes.io/name: perilune, app.kubernetes.io/instance: {{ include "perilune.name" (first .) | quote }}, app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* A pod's labels and annotations. Takes the root, the chart's own labels as above, and its own annotations. */}}
{{- define "perilune.podMetadata" -}}
{{- $values := (first .).Values -}}
labels: { {{ index . 1 }}{{ range $name, $value := $values.podLabels }}, {{ quote $name }}: {{ quote $value }}{{ end }} }
annotations: {{ merge (last .) ($values.podAnnotations | default dict) | toJson }}
{{- end }}

{{- define "perilune.modulesChecksum" -}}
{{ print (toJson .Values.modules) (.Values.rocks | default "") | sha256sum }}
{{- end }}

{{/* The data of a ConfigMap. The chart's own module tells a hook which modules the database runs. */}}
{{- define "perilune.modules" -}}
helm_checksum.lua: 'return { procedures = { helm_checksum = function() return "{{ include "perilune.modulesChecksum" . }}" end } }'
{{- with .Values.rocks }}
rocks.base64: {{ nospace . | quote }}
{{- end }}
{{- range $path, $source := .Values.modules }}
{{- if $source }}
{{ print (replace "/" "." $path) ".lua" | quote }}: {{ toJson $source }}
{{- end }}
{{- end }}
{{- end }}

{{/* Takes settings, and gives variables. Helm would print a large number as 6.7108864e+07. */}}
{{- define "perilune.settings" -}}
{{- range $flag, $value := . }}
{{- if not (kindIs "invalid" $value) }}
- { name: PERILUNE_{{ upper $flag | replace "-" "_" }}, value: {{ kindIs "float64" $value | ternary (int64 $value) $value | quote }} }
{{- end }}
{{- end }}
{{- end }}

{{/* What all pods share. It ends with the list of volumes, to which the caller can add. Takes the root and whether the pod is a hook. */}}
{{- define "perilune.pod" -}}
{{- $isHook := last . }}
{{- with first . }}
{{- $name := include "perilune.name" . }}
{{- $owner := $isHook | ternary (print $name "-hook") $name -}}
serviceAccountName: {{ $owner }}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get (first $).Values $field }}
{{ $field }}: {{ toJson . }}
{{- end }}
{{- end }}
volumes:
  - { name: tmp, emptyDir: {} }
  - { name: chart, configMap: { name: {{ $owner }}-scripts, defaultMode: 0555 } }
  - name: keys
    secret:
      secretName: {{ .Values.keysSecret | default (print $name "-keys") | quote }}
      items: [{ key: keys, path: keys }]
      defaultMode: 0440
      optional: {{ and $isHook (not .Values.keysSecret) }}
  {{- with .Values.tls.secret }}
  - name: tls
    secret:
      secretName: {{ quote . }}
      items: [{ key: tls.crt, path: tls.crt }, { key: tls.key, path: tls.key }, { key: ca.crt, path: ca.crt }]
      defaultMode: 0440
  {{- end }}
  {{- range $i, $secret := .Values.secrets }}
  - { name: secret-{{ $i }}, secret: { secretName: {{ quote $secret }}, defaultMode: 0440 } }
  {{- end }}
{{- end }}
{{- end }}

{{- define "perilune.apiVolume" -}}
- { name: api, projected: { sources: [{ serviceAccountToken: { path: token } }, { configMap: { name: kube-root-ca.crt } }] } }
{{- end }}

{{/* What all containers share. It ends with the list of mounts. None has a subPath, whose file would never be updated. */}}
{{- define "perilune.container" -}}
image: {{ include "perilune.image" . | quote }}
imagePullPolicy: {{ .Values.imagePullPolicy }}
securityContext: { readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
terminationMessagePolicy: FallbackToLogsOnError
volumeMounts:
  - { name: tmp, mountPath: /tmp }
  - { name: chart, mountPath: /chart }
  - { name: keys, mountPath: /keys }
  {{- if .Values.tls.secret }}
  - { name: tls, mountPath: /tls }
  {{- end }}
  {{- range $i, $secret := .Values.secrets }}
  - { name: secret-{{ $i }}, mountPath: /secrets/{{ $secret }} }
  {{- end }}
{{- end }}

{{- define "perilune.extraEnv" -}}
{{- range .Values.extraEnv }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{/* The archiver's arguments for scripts/archive, one on each line. */}}
{{- define "perilune.archiveEnv" -}}
{{- $archive := .Values.archive }}
{{- $words := concat (list $archive.url "--key-file" "/archive/key" "--connect" (print (include "perilune.service" .) ":7890")) ($archive.storageFlags | default list) ($archive.flags | default list) -}}
- { name: ARCHIVE_ARGUMENTS, value: {{ empty $archive.enabled | ternary "" (join "\n" $words) | toJson }} }
{{- end }}

{{- define "perilune.accessEnv" -}}
- { name: PERILUNE_KEYS_FILE, value: /keys/keys }
{{- if .Values.tls.secret }}
- { name: PERILUNE_TLS_CERT, value: /tls/tls.crt }
- { name: PERILUNE_TLS_KEY, value: /tls/tls.key }
{{- end }}
{{- end }}

{{- define "perilune.scriptEnv" -}}
- { name: NAME, value: {{ include "perilune.name" . | quote }} }
- { name: NAMESPACE, value: {{ quote .Release.Namespace }} }
- { name: DOMAIN, value: {{ include "perilune.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }} }
- { name: MODE, value: {{ include "perilune.mode" . }} }
- { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
- { name: PERILUNE_DATA, value: /var/lib/perilune/data }
{{- end }}

{{/* For a container behind a Service. It keeps serving for a few seconds, until no new connection is sent to it. It ends with the list of variables. */}}
{{- define "perilune.server" -}}
ports: [{ name: line, containerPort: 7890 }, { name: http, containerPort: 8000 }, { name: admin, containerPort: 9890 }]
readinessProbe: { httpGet: { path: "/readyz?own-replicas", port: admin }, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 5 }
livenessProbe: { httpGet: { path: /livez, port: admin }, timeoutSeconds: 10, failureThreshold: 6 }
lifecycle: { preStop: { sleep: { seconds: 5 } } }
env:
  - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
  - { name: PERILUNE_WATCH_SECRETS, value: "yes" }
  {{- include "perilune.accessEnv" . | nindent 2 }}
{{- end }}

{{/* The cache's flags as variables. It takes the nodes' region and account. */}}
{{- define "perilune.cacheSettings" -}}
{{- $inherited := pick (.Values.settings | default dict) "region" "account" }}
{{- include "perilune.settings" (mergeOverwrite $inherited (.Values.cache.settings | default dict)) }}
{{- end }}
