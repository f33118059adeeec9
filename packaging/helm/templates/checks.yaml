{{- /* What the schema cannot check, or cannot explain. */}}
{{- $name := include "perilune.name" . }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,46}[a-z0-9])?$" $name) }}
  {{- fail (printf "the name %s must be a DNS label of at most 48 characters: set fullnameOverride" $name) }}
{{- end }}

{{- $owned := "admin advertise advertise-peer bootstrap-expect cluster-secret config data found http in-memory join keys-file listen name origin origin-ca origin-line origin-user peer rejoin ring scripts tls-cert tls-key voters watch watch-secrets zone" }}
{{- range keys (.Values.settings | default dict) (.Values.cache.settings | default dict) }}
  {{- if has . (splitList " " $owned) }}
    {{- fail (printf "settings: the chart decides %s" .) }}
  {{- end }}
{{- end }}

{{- if or .Values.archive.enabled .Values.restore.enabled }}
  {{- range list "url" "keySecret" "storageSecret" }}
    {{- if not (get $.Values.archive .) }}
      {{- fail (printf "the archive and a restore need archive.%s" .) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- $last := lookup "v1" "ConfigMap" .Release.Namespace (print $name "-modules") }}
{{- if and $last (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name)) }}
  {{- if and (gt (len $last.data) 1) (not .Values.modules) }}
    {{- fail "the database has Lua modules, but the values have none: pass them or --reuse-values, or set a module to \"\" to remove it" }}
  {{- end }}
  {{- $nodes := get $last.metadata.annotations "perilune/nodes" | int }}
  {{- if and .Release.IsInstall (lt (int .Values.nodes) $nodes) }}
    {{- fail (printf "the kept volumes belong to %d nodes: install with nodes=%d" $nodes $nodes) }}
  {{- end }}
{{- end }}
