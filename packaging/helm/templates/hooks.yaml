{{- /* A hook runs before the release's objects exist or have changed, so it has its own. */}}
{{- $name := include "perilune.name" . }}
{{- $labels := include "perilune.labels" (list . "hook") }}
{{- $events := dict "before-change" "pre-install,pre-upgrade,pre-rollback" "after-change" "post-upgrade,post-rollback" }}
{{- $deletion := "helm.sh/hook-delete-policy: 'before-hook-creation,hook-succeeded'" }}
{{- $metadata := printf "labels: { %s }, annotations: { helm.sh/hook: '%s', %s }" $labels (values $events | sortAlpha | join ",") $deletion }}

{{- /* The objects that Kubernetes may refuse for their values, by their resource and name. The first hook tries them. */}}
{{- $objects := dict }}
{{- range list "nodes" "archive" "cache" "network" }}
  {{- range include (printf "%s/%s.yaml" $.Template.BasePath .) $ | splitList "\n---\n" }}
    {{- $object := fromYaml . }}
    {{- with get (dict "StatefulSet" "statefulsets" "Deployment" "deployments" "Service" "services" "NetworkPolicy" "networkpolicies") ($object.kind | default "") }}
      {{- $_ := set $objects . (get $objects . | default dict | merge (dict $object.metadata.name $object)) }}
    {{- end }}
  {{- end }}
{{- end -}}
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
  {{- range $resource, $named := $objects }}
  - { apiGroups: [{{ (values $named | first).apiVersion | dir | trimAll "." | quote }}], resources: [{{ $resource }}], verbs: [update], resourceNames: {{ keys $named | sortAlpha | toJson }} }
  {{- end }}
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
  {{- range $resource, $named := $objects }}
  {{- range $objectName, $object := $named }}
  {{ $resource }}.{{ $objectName }}.json: {{ toJson $object | toJson }}
  {{- end }}
  {{- end }}
  {{- if .Values.cache.replicas }}
  cache.env: "{{ range include "perilune.cacheSettings" . | fromYamlArray }}{{ printf "%s=%s\n" .name .value | toJson | trimAll "\"" }}{{ end }}"
  {{- end }}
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
    metadata:
      {{- include "perilune.podMetadata" (list . $labels dict) | nindent 6 }}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      {{- include "perilune.pod" (list . true) | nindent 6 }}
        {{- include "perilune.apiVolume" . | nindent 8 }}
        - { name: modules, configMap: { name: {{ $name }}-modules, optional: true } }
      containers:
        - name: hook
          command: [/chart/{{ $script }}]
          resources: { requests: { cpu: 50m, memory: 64Mi }, limits: {{ (.Values.resources).limits | default dict | toJson }} }
          {{- include "perilune.container" . | nindent 10 }}
            - { name: api, mountPath: /api }
            - { name: modules, mountPath: /modules }
          env:
            - { name: NODES, value: {{ include "perilune.nodes" . | quote }} }
            - { name: SERVICE, value: {{ include "perilune.service" . }} }
            - { name: TEMPLATE, value: {{ include "perilune.node" . | sha256sum | quote }} }
            - { name: MODULES, value: {{ include "perilune.modulesChecksum" . | quote }} }
            - { name: KEYS, value: "{{ range $id, $permissions := .Values.keys }}{{ with $permissions }}{{ $id }} {{ . }}\n{{ end }}{{ end }}" }
            {{- include "perilune.archiveEnv" . | nindent 12 }}
            {{- include "perilune.scriptEnv" . | nindent 12 }}
            {{- include "perilune.accessEnv" . | nindent 12 }}
            {{- include "perilune.settings" .Values.settings | indent 12 }}
            {{- include "perilune.extraEnv" . | indent 12 }}
{{- end }}
{{- end }}
