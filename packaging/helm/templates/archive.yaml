{{- $name := include "perilune.name" . }}
{{- $labels := include "perilune.labels" (list . "archiver") }}
{{- $archive := .Values.archive }}
{{- if $archive.enabled }}
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: {{ $name }}-archiver, labels: { {{ $labels }} } }
spec:
  replicas: 1
  strategy: { type: Recreate }
  minReadySeconds: 5 # it has no probe, but exits at its start if the storage refuses it
  selector: { matchLabels: { {{ $labels }} } }
  template:
    metadata: { labels: { {{ $labels }} }, annotations: {{ toJson .Values.podAnnotations }} }
    spec:
      {{- include "perilune.pod" (list . false) | nindent 6 }}
        - { name: archive, secret: { secretName: {{ quote $archive.keySecret }}, defaultMode: 0440 } }
      containers:
        - name: archiver
          command: [/chart/admin, archive, run, {{ quote $archive.url }}, --key-file, /archive/key, --connect, "{{ include "perilune.service" . }}:7890"]
          args: {{ concat ($archive.storageFlags | default list) ($archive.flags | default list) | default list | toJson }}
          resources: {{ toJson $archive.resources }}
          {{- include "perilune.container" . | nindent 10 }}
            - { name: archive, mountPath: /archive }
          envFrom: [{ secretRef: { name: {{ quote $archive.storageSecret }} } }]
          env:
            {{- include "perilune.accessEnv" . | nindent 12 }}
{{- end }}
{{- if .Values.restore.enabled }}
---
# A StatefulSet does not update a pod whose restore fails. Its next attempt does read this again.
apiVersion: v1
kind: ConfigMap
metadata: { name: {{ $name }}-restore, labels: { {{ $labels }} } }
data:
  ARCHIVE: {{ quote $archive.url }}
  AT: {{ quote .Values.restore.at }}
  TIMELINE: {{ .Values.restore.timeline | default "" | quote }}
  HAS_MODULES: {{ empty .Values.modules | not | quote }}
{{- end }}
