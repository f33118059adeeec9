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
  minReadySeconds: 5 # it exits if the storage refuses its first commit
  selector: { matchLabels: { {{ $labels }} } }
  template:
    metadata:
      {{- include "perilune.podMetadata" (list . $labels dict) | nindent 6 }}
    spec:
      {{- include "perilune.pod" (list . false) | nindent 6 }}
        - { name: archive, secret: { secretName: {{ quote $archive.keySecret }}, defaultMode: 0440 } }
      containers:
        - name: archiver
          command: [/chart/archiver]
          readinessProbe: { exec: { command: [test, -e, /tmp/ready] }, periodSeconds: 5, timeoutSeconds: 5 }
          resources: {{ toJson $archive.resources }}
          {{- include "perilune.container" . | nindent 10 }}
            - { name: archive, mountPath: /archive }
          envFrom: [{ secretRef: { name: {{ quote $archive.storageSecret }} } }]
          env:
            {{- include "perilune.archiveEnv" . | nindent 12 }}
            {{- include "perilune.accessEnv" . | nindent 12 }}
            {{- include "perilune.extraEnv" . | indent 12 }}
{{- end }}
{{- if .Values.restore.enabled }}
---
# A StatefulSet does not update a pod whose restore fails. Its next attempt does read this again.
apiVersion: v1
kind: ConfigMap
metadata: { name: {{ $name }}-restore, labels: { {{ $labels }} } }
data:
  ARCHIVE: {{ (include "perilune.restoreSource" . | fromJson).url | quote }}
  AT: {{ quote .Values.restore.at }}
  COMMIT: {{ empty .Values.restore.commit | ternary "" (int64 .Values.restore.commit) | quote }}
  TIMELINE: {{ .Values.restore.timeline | default "" | quote }}
  UNENCRYPTED: {{ empty .Values.restore.unencrypted | not | quote }}
  HAS_MODULES: {{ empty .Values.modules | not | quote }}
{{- end }}
