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

{{- range $id, $permissions := .Values.keys }}
  {{- if and $.Values.keysSecret (kindIs "string" $permissions) (ne (print $id " " $permissions) "app read=* write=* call=*") }}
    {{- fail (printf "keys.%s has no effect with keysSecret: remove the value, and edit the Secret %s" $id $.Values.keysSecret) }}
  {{- end }}
{{- end }}

{{- /* A pod would wait for a missing Secret forever. Every namespace has this ConfigMap, but `helm template` can look nothing up. */}}
{{- if lookup "v1" "ConfigMap" .Release.Namespace "kube-root-ca.crt" }}
  {{- $needed := list (list .Values.keysSecret "keys") (list .Values.clusterSecret "secret") (list .Values.tls.secret "tls.crt" "tls.key" "ca.crt") }}
  {{- if or .Values.archive.enabled .Values.restore.enabled }}
    {{- $needed = concat $needed (list (list .Values.archive.keySecret "key") (list .Values.archive.storageSecret)) }}
  {{- end }}
  {{- range .Values.secrets }}
    {{- $needed = append $needed (list .) }}
  {{- end }}
  {{- range $need := $needed }}
    {{- if first $need }}
      {{- $secret := lookup "v1" "Secret" $.Release.Namespace (first $need) }}
      {{- if not $secret }}
        {{- fail (printf "the namespace %s has no Secret %s" $.Release.Namespace (first $need)) }}
      {{- end }}
      {{- range rest $need }}
        {{- if not (get ($secret.data | default dict) .) }}
          {{- fail (printf "the Secret %s lacks the file %q" (first $need) .) }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}

{{- $last := lookup "v1" "ConfigMap" .Release.Namespace (print $name "-modules") }}
{{- if and $last (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name)) }}
  {{- if and (gt (len $last.data) 1) (not .Values.modules) }}
    {{- fail "the database has Lua modules, but the values have none: pass them or --reuse-values, or set a module to \"\" to remove it" }}
  {{- end }}
  {{- $nodes := get $last.metadata.annotations "perilune/nodes" | int }}
  {{- if and .Release.IsInstall (lt (include "perilune.nodes" . | int) $nodes) }}
    {{- fail (printf "the kept volumes belong to %d nodes: install with nodes=%d" $nodes $nodes) }}
  {{- end }}
  {{- $given := include "perilune.guarded" . | fromJson }}
  {{- $forgotten := list }}
  {{- range $path, $value := get $last.metadata.annotations "perilune/guarded" | default "{}" | fromJson }}
    {{- if and $value (kindIs "invalid" (index $given $path)) (not (and $.Values.keysSecret (hasPrefix "keys." $path))) }}
      {{- $forgotten = append $forgotten (printf "%s=%v" $path $value) }}
    {{- end }}
  {{- end }}
  {{- with without $forgotten "nodes=3" }}
    {{- fail (printf "the new values lack %s: pass them or --reuse-values, or turn a value off with \"\" or false" (join ", " .)) }}
  {{- end }}
{{- end }}
