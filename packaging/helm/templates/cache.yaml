{{- if .Values.cache.replicas }}
{{- $name := include "perilune.name" . }}
{{- $labels := include "perilune.labels" (list . "cache") -}}
apiVersion: apps/v1
kind: Deployment
metadata: { name: {{ $name }}-cache, labels: { {{ $labels }} } }
spec:
  replicas: {{ .Values.cache.replicas }}
  selector: { matchLabels: { {{ $labels }} } }
  template:
    metadata:
      {{- include "perilune.podMetadata" (list . $labels dict) | nindent 6 }}
    spec:
      {{- include "perilune.pod" (list . false) | nindent 6 }}
      containers:
        - name: cache
          command: [/chart/cache]
          resources: {{ toJson .Values.cache.resources }}
          {{- include "perilune.container" . | nindent 10 }}
          {{- include "perilune.server" . | nindent 10 }}
            - { name: PERILUNE_ORIGIN, value: "http{{ if .Values.tls.secret }}s{{ end }}://{{ include "perilune.service" . }}:8000" }
            - { name: PERILUNE_ORIGIN_LINE, value: "{{ include "perilune.service" . }}:7890" }
            - { name: PERILUNE_ORIGIN_USER, value: admin }
            {{- if .Values.tls.secret }}
            - { name: PERILUNE_ORIGIN_CA, value: /tls/ca.crt }
            {{- end }}
            {{- include "perilune.cacheSettings" . | indent 12 }}
            {{- include "perilune.extraEnv" . | indent 12 }}
---
apiVersion: v1
kind: Service
metadata: { name: {{ $name }}-cache, labels: { {{ $labels }} } }
spec:
  sessionAffinity: ClientIP # a client reads its own writes only at the same cache
  selector: { {{ $labels }} }
  ports: [{ name: line, port: 7890 }, { name: http, port: 8000 }]
{{- end }}
