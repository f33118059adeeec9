{{/* The nodes' pod template. It has neither their number, nor the modules or keys, so changing those restarts nothing. */}}
{{- define "perilune.node" -}}
{{- $name := include "perilune.name" . }}
{{- $source := include "perilune.restoreSource" . | fromJson }}
{{- $labels := include "perilune.labels" (list . "node") }}
{{- $podLabels := printf "%s, perilune/mode: %s, perilune/serving: \"true\"" $labels (include "perilune.mode" .) -}}
metadata:
  {{- include "perilune.podMetadata" (list . $podLabels (dict "kubectl.kubernetes.io/default-container" "perilune")) | nindent 2 }}
spec:
  terminationGracePeriodSeconds: 120
  {{- with .Values.affinity }}
  affinity: {{ toJson . }}
  {{- end }}
  topologySpreadConstraints:
    {{- range list .Values.zones.label "kubernetes.io/hostname" | compact | uniq }}
    - { topologyKey: {{ quote . }}, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: { matchLabels: { {{ $labels }} } } }
    {{- end }}
  {{- include "perilune.pod" (list . false) | nindent 2 }}
    {{- include "perilune.apiVolume" . | nindent 4 }}
    - { name: modules, configMap: { name: {{ $name }}-modules } }
    - { name: cluster, secret: { secretName: {{ .Values.clusterSecret | default (print $name "-cluster") | quote }}, defaultMode: 0440 } }
    {{- if and .Values.restore.enabled $source.keySecret }}
    - { name: archive, secret: { secretName: {{ quote $source.keySecret }}, defaultMode: 0440 } }
    {{- end }}
    {{- if and .Values.restore.enabled .Values.restore.claim }}
    - { name: restore, persistentVolumeClaim: { claimName: {{ quote .Values.restore.claim }}, readOnly: true } }
    {{- end }}
  initContainers:
    - name: prepare
      command: [/chart/prepare]
      resources: {{ toJson .Values.resources }}
      {{- include "perilune.container" . | nindent 6 }}
        - { name: api, mountPath: /api }
      env:
        {{- include "perilune.scriptEnv" . | nindent 8 }}
        - { name: MACHINE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
        - { name: ZONE_LABEL, value: {{ .Values.zones.label | default "" | quote }} }
        - { name: ZONE_NAMES, value: {{ join " " .Values.zones.names | quote }} }
        {{- include "perilune.extraEnv" . | indent 8 }}
    {{- if .Values.restore.enabled }}
    - name: restore
      command: {{ concat (list "/chart/restore") $source.storageFlags | toJson }}
      resources: {{ toJson .Values.resources }}
      {{- include "perilune.container" . | nindent 6 }}
        - { name: api, mountPath: /api }
        {{- if $source.keySecret }}
        - { name: archive, mountPath: /archive }
        {{- end }}
        {{- if .Values.restore.claim }}
        - { name: restore, mountPath: /restore, readOnly: true }
        {{- end }}
        - { name: data, mountPath: /var/lib/perilune }
      envFrom: [{{ with $source.storageSecret }}{ secretRef: { name: {{ quote . }} } }, {{ end }}{ configMapRef: { name: {{ $name }}-restore } }]
      env:
        {{- include "perilune.scriptEnv" . | nindent 8 }}
        {{- include "perilune.extraEnv" . | indent 8 }}
    {{- end }}
  containers:
    - name: perilune
      command: [/chart/serve]
      resources: {{ toJson .Values.resources }}
      {{- include "perilune.container" . | nindent 6 }}
        - { name: modules, mountPath: /modules }
        - { name: cluster, mountPath: /cluster }
        - { name: data, mountPath: /var/lib/perilune }
      {{- include "perilune.server" . | nindent 6 }}
        {{- include "perilune.scriptEnv" . | nindent 8 }}
        {{- if (.Values.gateway).enabled }}
        - { name: HAS_GATEWAY, value: "true" }
        {{- end }}
        {{- include "perilune.settings" .Values.settings | indent 8 }}
        {{- include "perilune.extraEnv" . | indent 8 }}
{{- end }}
