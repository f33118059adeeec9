{{- /* What the schema cannot check, or cannot explain. */}}
{{- $name := include "perilune.name" . }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,46}[a-z0-9])?$" $name) }}
  {{- fail (printf "the name %s must be a DNS label of at most 48 characters: set fullnameOverride" $name) }}
{{- end }}

{{- $owned := "admin advertise advertise-peer bootstrap-expect cluster-secret config data found gateway http in-memory join keys-file listen name origin origin-ca origin-line origin-user peer rejoin ring scripts tls-cert tls-key voters watch watch-secrets zone" }}
{{- range keys (.Values.settings | default dict) (.Values.cache.settings | default dict) }}
  {{- if has . (splitList " " $owned) }}
    {{- fail (printf "settings: the chart decides %s" .) }}
  {{- end }}
{{- end }}

{{- $taken := splitList " " "ARCHIVE ARCHIVE_ARGUMENTS AT COMMIT DOMAIN HAS_ARCHIVE HAS_CACHE HAS_GATEWAY HAS_MODULES KEYS MACHINE MODE MODULES NAME NAMESPACE NODES POD POD_IP SERVICE TEMPLATE TIMELINE UNENCRYPTED ZONE_LABEL ZONE_NAMES" }}
{{- range .Values.extraEnv }}
  {{- if hasPrefix "PERILUNE_" .name }}
    {{- fail (printf "extraEnv: %s is a setting, so put it into settings or cache.settings" .name) }}
  {{- else if has .name $taken }}
    {{- fail (printf "extraEnv: the chart or an earlier entry already sets %s" .name) }}
  {{- end }}
  {{- $taken = append $taken .name }}
{{- end }}

{{- range $label, $_ := .Values.podLabels }}
  {{- if regexMatch "^(app\\.kubernetes\\.io/(name|instance|component)$|perilune/)" $label }}
    {{- fail (printf "podLabels: the chart decides %s" $label) }}
  {{- end }}
{{- end }}

{{- if and (.Values.gateway).enabled (not .Values.tls.secret) (not (get (.Values.settings | default dict) "gateway-proxies")) }}
  {{- fail "the gateway needs tls.secret, or the addresses of an ingress with TLS in settings.gateway-proxies" }}
{{- end }}

{{- if and .Values.imageTag (contains "@" .Values.image) }}
  {{- fail "imageTag has no effect on an image with a digest: remove one of them" }}
{{- end }}

{{- if and .Values.restore.enabled (eq (empty .Values.restore.claim) (hasPrefix "/" (.Values.restore.url | default ""))) }}
  {{- fail "a restore from a folder needs both restore.claim, and the folder's path on that volume in restore.url, such as /shop" }}
{{- end }}
{{- $source := include "perilune.restoreSource" . | fromJson }}
{{- range list "url" "keySecret" "storageSecret" }}
  {{- $isNeedless := get (dict "keySecret" $.Values.restore.unencrypted "storageSecret" $.Values.restore.claim) . }}
  {{- $isRestored := and $.Values.restore.enabled (not $isNeedless) }}
  {{- if or (and $.Values.archive.enabled (not (get $.Values.archive .))) (and $isRestored (not (get $source .))) }}
    {{- fail (printf "the archive and a restore need archive.%s" .) }}
  {{- end }}
{{- end }}
{{- if and .Values.restore.commit (ne .Values.restore.at "latest") }}
  {{- fail "use either restore.at or restore.commit" }}
{{- end }}

{{- range $id, $permissions := .Values.keys }}
  {{- if and $.Values.keysSecret (kindIs "string" $permissions) (ne (print $id " " $permissions) "app read=* write=* call=*") }}
    {{- fail (printf "keys.%s has no effect with keysSecret: remove the value, and edit the Secret %s" $id $.Values.keysSecret) }}
  {{- end }}
{{- end }}

{{- /* A pod would wait for a missing Secret forever. Every namespace has this ConfigMap, but `helm template` can look nothing up. */}}
{{- if lookup "v1" "ConfigMap" .Release.Namespace "kube-root-ca.crt" }}
  {{- $needed := list (list .Values.keysSecret "keys") (list .Values.clusterSecret "secret") (list .Values.tls.secret "tls.crt" "tls.key" "ca.crt") }}
  {{- if .Values.restore.enabled }}
    {{- $needed = concat $needed (list (list $source.keySecret "key") (list $source.storageSecret)) }}
  {{- end }}
  {{- range .Values.extraEnv }}
    {{- with (.valueFrom).secretKeyRef }}
      {{- $needed = append $needed (list (empty .optional | ternary .name "") .key) }}
    {{- end }}
  {{- end }}
  {{- if .Values.archive.enabled }}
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
  {{- with and .Values.restore.enabled .Values.restore.claim }}
    {{- $modes := ((lookup "v1" "PersistentVolumeClaim" $.Release.Namespace .).spec).accessModes }}
    {{- if not $modes }}
      {{- fail (printf "the namespace %s has no PersistentVolumeClaim %s" $.Release.Namespace .) }}
    {{- else if not (or (eq (include "perilune.mode" $) "single") (has "ReadOnlyMany" $modes) (has "ReadWriteMany" $modes)) }}
      {{- fail (printf "all pods mount the claim %s, but only one machine can: restore with nodes=1, and turn restore.enabled off before you grow" .) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $volume := (first .spec.volumeClaimTemplates).spec }}
  {{- $size := $volume.resources.requests.storage }}
  {{- if ne (include "perilune.bytes" $size) (include "perilune.bytes" $.Values.storage.size) }}
    {{- fail (printf "Kubernetes cannot change storage.size: keep it at %s, and enlarge each volume's claim instead" $size) }}
  {{- end }}
  {{- if ne ($volume.storageClassName | default "") ($.Values.storage.class | default "") }}
    {{- fail (printf "Kubernetes cannot change storage.class: keep it at %q" ($volume.storageClassName | default "")) }}
  {{- end }}
{{- end }}

{{- with .Values.rocks }}
  {{- if not (regexMatch "^H4sI[A-Za-z0-9+/=\\s]+$" .) }}
    {{- fail "rocks must be the output of: tar -czh lua_modules/share | base64" }}
  {{- end }}
  {{- if gt (len .) 280000 }}
    {{- fail (printf "rocks has %d bytes, and Helm can store about 280000: leave out the files that you do not use" (len .)) }}
  {{- end }}
{{- end }}

{{- $last := lookup "v1" "ConfigMap" .Release.Namespace (print $name "-modules") }}
{{- if and $last (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name)) }}
  {{- if and (gt (len (omit $last.data "rocks.base64")) 1) (not .Values.modules) }}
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
