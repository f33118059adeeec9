{{- $policy := .Values.networkPolicy | default dict }}
{{- if $policy.enabled }}
{{- $name := include "perilune.name" . }}
{{- $release := dict "matchLabels" (dict "app.kubernetes.io/name" "perilune" "app.kubernetes.io/instance" $name) | toJson -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: {{ $name }}, labels: { {{ include "perilune.labels" (list . "node") }} } }
spec:
  podSelector: {{ $release }}
  policyTypes: [Ingress]
  ingress:
    - from: [{ podSelector: {{ $release }} }]
    {{- /* A rule without peers would admit everybody. */}}
    {{- with dig "clients" (list (dict "podSelector" dict)) $policy }}
    - { from: {{ toJson . }}, ports: [{ port: 7890 }, { port: 8000 }] }
    {{- end }}
    {{- if (.Values.gateway).enabled }}
    - ports: [{ port: 8080 }]
    {{- end }}
    {{- with dig "monitors" (list (dict "namespaceSelector" dict)) $policy }}
    - { from: {{ toJson . }}, ports: [{ port: 9890 }] }
    {{- end }}
{{- end }}
