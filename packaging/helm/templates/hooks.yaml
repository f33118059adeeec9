{{- /* A hook runs before the release's objects exist or have changed, so it has its own. */}}
{{- $name := include "perilune.name" . }}
{{- $labels := include "perilune.labels" (list . "hook") }}
{{- $events := dict "before-change" "pre-install,pre-upgrade,pre-rollback" "after-change" "post-upgrade,post-rollback" }}
{{- $deletion := "helm.sh/hook-delete-policy: 'before-hook-creation,hook-succeeded'" }}
{{- $metadata := printf "labels: { %s }, annotations: { helm.sh/hook: '%s', %s }" $labels (values $events | sortAlpha | join ",") $deletion -}}
apiVersion: v1
kind: ServiceAccount
metadata: { name: {{ $name }}-hook, {{ $metadata }} }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: {{ $name }}-hook, {{ $metadata }} }
rules:
  - { apiGroups: [apps], resources: [statefulsets], verbs: [list], resourceNames: [{{ $name }}] }
  - { apiGroups: [""], resources: [pods], verbs: [list] }
  - { apiGroups: [""], resources: [pods], verbs: [patch, delete], resourceNames: [{{ range until 128 }}{{ $name }}-{{ . }}, {{ end }}] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: {{ $name }}-hook, {{ $metadata }} }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-hook }
subjects: [{ kind: ServiceAccount, name: {{ $name }}-hook, namespace: {{ quote .Release.Namespace }} }]
---
apiVersion: v1
kind: ConfigMap
metadata: { name: {{ $name }}-hook-scripts, {{ $metadata }} }
data:
  {{- (.Files.Glob "scripts/*").AsConfig | nindent 2 }}
  {{- include "perilune.modules" . | nindent 2 }}
{{- range $script, $when := $events }}
{{- with $ }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ $script }}
  labels: { {{ $labels }} }
  annotations: { helm.sh/hook: {{ quote $when }}, helm.sh/hook-weight: "1", helm.sh/hook-output-log-policy: hook-failed, {{ $deletion }} }
spec:
  backoffLimit: 0
  template:
    metadata: { labels: { {{ $labels }} } }
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      {{- include "perilune.pod" (list . true) | nindent 6 }}
        {{- include "perilune.apiVolume" . | nindent 8 }}
      containers:
        - name: hook
          command: [/chart/{{ $script }}]
          resources: { requests: { cpu: 50m, memory: 64Mi }, limits: {{ (.Values.resources).limits | default dict | toJson }} }
          {{- include "perilune.container" . | nindent 10 }}
            - { name: api, mountPath: /api }
          env:
            - { name: NODES, value: {{ include "perilune.nodes" . | quote }} }
            - { name: SERVICE, value: {{ include "perilune.service" . }} }
            - { name: TEMPLATE, value: {{ include "perilune.node" . | sha256sum | quote }} }
            - { name: MODULES, value: {{ include "perilune.modulesChecksum" . | quote }} }
            - { name: KEYS, value: "{{ range $id, $permissions := .Values.keys }}{{ with $permissions }}{{ $id }} {{ . }}\n{{ end }}{{ end }}" }
            {{- include "perilune.scriptEnv" . | nindent 12 }}
            {{- include "perilune.accessEnv" . | nindent 12 }}
            {{- include "perilune.settings" .Values.settings | indent 12 }}
{{- end }}
{{- end }}
