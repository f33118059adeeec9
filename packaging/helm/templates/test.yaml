{{- $name := include "perilune.name" . }}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" "helm.sh/hook-output-log-policy" "hook-failed" -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  {{- include "perilune.podMetadata" (list . (include "perilune.labels" (list . "test")) $hook) | nindent 2 }}
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  {{- include "perilune.pod" (list . false) | nindent 2 }}
  containers:
    - name: test
      command: [/chart/test]
      resources: { requests: { cpu: 50m, memory: 64Mi }, limits: {{ (.Values.resources).limits | default dict | toJson }} }
      {{- include "perilune.container" . | nindent 6 }}
      env:
        - { name: NODES, value: {{ include "perilune.nodes" . | quote }} }
        - { name: SERVICE, value: {{ include "perilune.service" . }} }
        - { name: MODULES, value: {{ include "perilune.modulesChecksum" . | quote }} }
        - { name: HAS_CACHE, value: {{ empty .Values.cache.replicas | not | quote }} }
        - { name: HAS_ARCHIVE, value: {{ empty .Values.archive.enabled | not | quote }} }
        {{- include "perilune.scriptEnv" . | nindent 8 }}
        {{- include "perilune.accessEnv" . | nindent 8 }}
        {{- include "perilune.extraEnv" . | indent 8 }}
