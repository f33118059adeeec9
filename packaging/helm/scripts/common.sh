# shellcheck shell=bash
# What the chart's scripts share. They are mounted at /chart. NAME is the StatefulSet, and DOMAIN the DNS name of its headless Service.
set -euo pipefail
shopt -s nullglob

# shellcheck disable=SC2034
pods=api/v1/namespaces/${NAMESPACE:-}/pods

fail() {
  echo "$*" >&2
  exit 1
}

# api PATH [CURL_OPTION...]: a request to Kubernetes. The reply has one field on each line.
api() {
  local host=$KUBERNETES_SERVICE_HOST
  [[ $host != *:* ]] || host=[$host]
  curl --silent --show-error --fail --noproxy '*' --max-time 20 --retry 5 --retry-connrefused --cacert /api/ca.crt \
    --header "Authorization: Bearer $(</api/token)" "${@:2}" "https://$host:$KUBERNETES_SERVICE_PORT/$1?pretty=true${QUERY:+&$QUERY}"
}

# field NAME: the first value of this name in such a reply.
field() {
  sed -n "s|^ *\"$1\": \"\?\([^\",]*\).*|\1|p" | sed -n 1p
}

# pod_numbers [SELECTOR]: of the nodes' pods that exist.
# shellcheck disable=SC2120
pod_numbers() {
  QUERY="labelSelector=app.kubernetes.io/component=node${1:+,$1}" api "$pods" |
    sed -n "s|^ *\"statefulset.kubernetes.io/pod-name\": \"$NAME-\([0-9]*\)\".*|\1|p"
}

# patch_pod NUMBER METADATA
patch_pod() {
  api "$pods/$NAME-$1" --request PATCH --header 'Content-Type: application/merge-patch+json' --data "{\"metadata\":$2}" >/dev/null
}

# admin_page HOST PAGE [CURL_OPTION...]
admin_page() {
  curl --silent --noproxy '*' --max-time 10 "${@:3}" "http://$1:9890/$2"
}

is_ready() {
  admin_page "$1" 'readyz?own-replicas' --fail >/dev/null
}

# Sets any_address to the wildcard of the pod's own address family, and makes a server or cache listen there.
listen_everywhere() {
  any_address=0.0.0.0
  [[ ${POD_IP:-} != *:* ]] || any_address='[::]'
  export PERILUNE_LISTEN=$any_address:7890 PERILUNE_HTTP=$any_address:8000 PERILUNE_ADMIN=$any_address:9890
}

# unpack_modules FROM TO: a ConfigMap has no folders, so its file lib.money.lua stands for lib/money.lua.
unpack_modules() {
  local file path
  for file in "$1"/*.lua; do
    path=${file##*/} && path=${path%.lua}
    install -D -m 644 "$file" "$2/${path//./\/}.lua" || return
  done
  [ ! -e "$1/rocks.base64" ] || base64 -d "$1/rocks.base64" | tar -xz --no-same-owner -C "$2" --no-anchored lua_modules/share/lua/5.4
}
