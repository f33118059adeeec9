# shellcheck shell=bash
# What the steps share. They run in the box, in a folder that looks like a checkout.
export IMAGE=localhost/perilune:latest AWS_REGION=us-east-1 AWS_EC2_METADATA_DISABLED=true
checkout=$PWD
service=perilune.default.svc.cluster.local

fail() {
  echo "FAILED: $*" >&2
  exit 1
}

eventually() {
  local deadline=$((SECONDS + 240))
  until "$@" >last-try 2>&1; do
    ((SECONDS < deadline)) || fail "$*: $(<last-try)"
    sleep 1
  done
}

# says PATTERN COMMAND...: whatever the command's status is.
says() {
  local said
  said=$("${@:2}" 2>&1) || true
  [[ $said =~ $1 ]] || { echo "expected $1 from ${*:2}, but got: $said" >&2 && return 1; }
}

# refused PATTERN COMMAND...
refused() {
  ! "${@:2}" >refusal 2>&1 || fail "this was not refused: ${*:2}"
  says "$1" cat refusal
}

# manual HEADING [N]: runs the first or Nth block of commands in a section of the page.
manual() {
  local commands
  commands=$(awk -v heading="## $1" -v n="${2:-1}" '/^## / { here = $0 == heading } /^```$/ { inside = 0 } inside
    here && /^```kubernetes/ && ++seen == n { inside = 1 }' "$checkout/docs/operate/kubernetes.md")
  [ -n "$commands" ] || fail "the page has no block $*"
  timeout 600 bash -exo pipefail -c "$commands"
  echo "$1 ${2:-1}" >>"$STATE/blocks"
}

# --- Kubernetes ---------------------------------------------------------------------------------------------------

admin() { kubectl exec perilune-0 -- /chart/admin "$@"; }
ask() { admin shell -c "$1"; }
upgrade() { helm upgrade perilune packaging/helm --reuse-values "$@"; }
secret_of() { kubectl get secret perilune-keys -o "jsonpath={.data.$1}" | base64 -d; }
address_of() { kubectl get service "$1" -o 'jsonpath={.spec.clusterIP}'; }
of_nodes() { kubectl get pods -l app.kubernetes.io/component=node -o "jsonpath={.items[*]$1}"; }
is_ready() { kubectl wait --for condition=Ready --timeout 20s "${@/#/pod/perilune-}"; }
evict() { kubectl create --raw "/api/v1/namespaces/default/pods/$1/eviction" -f - <<<'{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"'"$1"'"}}'; }

# Changes whenever one of the first three nodes restarts.
containers() { kubectl get pod perilune-{0,1,2} -o 'jsonpath={.items[*].status.containerStatuses[0].containerID}'; }

# dynamo ADDRESS ID:SECRET CALL BODY
dynamo() {
  curl -sS --max-time 30 --cacert ca.pem --resolve "$service:8000:$1" --aws-sigv4 aws:amz:us-east-1:dynamodb --user "$2" \
    -H 'Content-Type: application/x-amz-json-1.0' -H "X-Amz-Target: DynamoDB_20120810.$3" -d "$4" "https://$service:8000/"
}

need_kubernetes() {
  [ -d "$STATE/kube" ] || "$checkout/tests/kubernetes/up"
  [ ! -e ca.pem ] || return 0
  kubectl label node box topology.kubernetes.io/zone=the-box
  kubectl label namespace default pod-security.kubernetes.io/enforce=restricted
  openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -x509 -subj /CN=authority -addext keyUsage=keyCertSign -keyout ca.key -out ca.pem
  manual TLS
}

remove_release() {
  helm uninstall perilune --wait --ignore-not-found
  kubectl delete job -l app.kubernetes.io/instance=perilune
  manual Uninstall 2
  rm -f installed transfers.log
}

# need_release NODES: unless an earlier step has left one. All pods share one machine, so their numbers give their zones.
need_release() {
  need_kubernetes
  [ ! -e installed ] || return 0
  remove_release
  helm install perilune packaging/helm --wait --set "image=$IMAGE,nodes=$1,tls.secret=perilune-tls,zones.names={a,b,c}" \
    --set settings.election-timeout-ms=2000 \
    --set-literal 'modules.accounts=return { table = "Accounts", partition_key = "Id:S" }' \
    --set-literal 'modules.receipts=return { table = "Receipts", partition_key = "Id:S" }' \
    --set-literal 'modules.version=local v = require "lib.version" return { procedures = { version = function() return v end } }' \
    --set-literal 'modules.lib/version=return "first"'
  touch installed transfers.log
}

# offer_folder FOLDER ACCESS_MODE: as the claim "old".
offer_folder() {
  kubectl delete pvc/old pv/old --ignore-not-found
  kubectl create -f - <<END
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: old}, spec: {storageClassName: old, accessModes: [$2], capacity: {storage: 1Gi}, hostPath: {path: "$1"}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: old}, spec: {storageClassName: old, accessModes: [$2], resources: {requests: {storage: 1Gi}}}}
END
}

# --- transfers ----------------------------------------------------------------------------------------------------

# transfers run|verify: it replaces the shell.
transfers() {
  printf '127.0.0.1 localhost\n%s %s\n' "$(address_of perilune)" "$service" >/etc/hosts
  AWS_ACCESS_KEY_ID=app AWS_SECRET_ACCESS_KEY=$(secret_of app) NODE_EXTRA_CA_CERTS=ca.pem NODE_NO_WARNINGS=1 \
    exec node "$checkout/tests/kubernetes/transfers.mjs" "$1" "https://$service:8000" transfers.log
}

count() { grep -c "^$1 " transfers.log || true; }
has_acknowledged() { (($(count ok) >= $1)); }
transfers_go_on() { eventually has_acknowledged $(($(count ok) + 20)); }

start_transfers() {
  eventually says Accounts dynamo "$(address_of perilune)" "app:$(secret_of app)" ListTables '{}'
  ok_before=$(count ok) failed_before=$(count failed)
  transfers run &
  load=$!
  transfers_go_on
}

# stop_transfers [may-fail]: none is lost or applied twice, and unless that is allowed, none has failed.
stop_transfers() {
  local failed
  transfers_go_on
  kill "$load"
  wait "$load"
  failed=$(($(count failed) - failed_before))
  echo "transfers: $(($(count ok) - ok_before)) acknowledged, $failed failed"
  (transfers verify)
  [[ $failed == 0 || $# -gt 0 ]] || fail "$(grep '^failed ' transfers.log | tail -n "$failed")"
}
