{{- if .Values.monitoring.enabled }}
{{- $name := include "perilune.name" . }}
{{- $job := printf "%s/%s" .Release.Namespace $name }}
{{- range $component, $suffix := dict "node" "" "cache" "-cache" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: { name: {{ $name }}{{ $suffix }}, labels: {{ toJson $.Values.monitoring.labels }} }
spec:
  selector: { matchLabels: { {{ include "perilune.labels" (list $ $component) }} } }
  podMetricsEndpoints:
    - port: admin
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ $job }}{{ $suffix }} }
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
{{- end }}
{{- /* Each release has its own rules, so they must see only its series. */}}
{{- $own := printf "{job=~\"%s(-cache)?\"" $job }}
{{- $rules := .Files.Get "alerts.yml" | fromYaml }}
{{- range $rules.groups }}
  {{- $kept := list }}
  {{- range .rules }}
    {{- $expression := regexReplaceAll "\\b(perilune|process)_\\w+" .expr (print "${0}" $own "}") | replace (print $own "}{") (print $own ",") }}
    {{- $_ := set . "expr" (replace "job=\"perilune\"" (printf "job=%q" $job) $expression) }}
    {{- /* An AlertmanagerConfig routes by this label, which a sum over the nodes drops. */}}
    {{- $_ = set .labels "namespace" $.Release.Namespace }}
    {{- $_ = set .annotations "description" (replace "journalctl -u perilune-archive" (printf "kubectl logs deployment/%s-archiver" $name) .annotations.description) }}
    {{- if not (and $.Values.archive.enabled (eq .alert "PeriluneBackupOld")) }}
      {{- $kept = append $kept . }}
    {{- end }}
  {{- end }}
  {{- $_ := set . "rules" $kept }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: { name: {{ $name }}, labels: {{ toJson .Values.monitoring.labels }} }
spec:
  {{- toYaml $rules | nindent 2 }}
{{- end }}
