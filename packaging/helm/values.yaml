# docs/operate/kubernetes.md explains these values. Some defaults are in comments, so that the chart can tell a forgotten value from a chosen one.

# The image of the Containerfile. It is required.
image: ""
# A tag that takes the place of the one in `image`, if that has any.
imageTag: ""
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# 1 is a single server, and 3 or more are a ring. A ring cannot become a single server again.
# nodes: 3

# Each node's volume. Kubernetes does not let these values change after the installation.
storage:
  size: 10Gi
  class: ""

resources:
  requests: { cpu: 100m, memory: 512Mi }
  limits: { memory: 2Gi }

zones:
  # The label of a machine that names its zone. Reading it takes a ClusterRole. With "", each pod is a zone of its own.
  label: topology.kubernetes.io/zone
  # Instead of the label: zones that the pods take in turn, for volumes that you have placed yourself.
  names: []

# The source of each Lua module, by its path without ".lua", such as "orders" or "lib/money".
modules: {}

# Libraries from LuaRocks: the output of `tar -czh lua_modules/share | base64`.
rocks: ""

# The permissions of each access key, by its ID. "" revokes a key. The key "admin" always exists.
keys:
  app: read=* write=* call=*

# Your own Secrets, instead of generated ones.
# keysSecret: "" # has the file "keys", in which the key "admin" has admin=*
# clusterSecret: "" # has the file "secret"

tls: {}
  # secret: "" # has tls.crt, tls.key and ca.crt

# Flags of `perilune serve`, without their dashes.
settings:
  election-timeout-ms: 1000

# Further Secrets, for settings and flags that name a file. Each is mounted at /secrets/NAME.
secrets: []

archive:
  # enabled: false
  url: "" # s3://BUCKET/PREFIX
  keySecret: "" # has the file "key"
  storageSecret: "" # has variables such as AWS_ENDPOINT_URL
  storageFlags: [] # for the archiver and a restore, such as --s3-virtual-host
  flags: [] # for the archiver, such as [--keep-days, "30"]
  resources: {}

# Restores an archive if all volumes are empty.
restore:
  enabled: false
  at: latest
  commit: 0 # instead of `at`: the state as of this commit
  timeline: ""
  # The archive to restore. Each of these four defaults to the value of the same name under `archive`.
  url: ""
  keySecret: ""
  storageSecret: ""
  # storageFlags: []
  unencrypted: false # that archive has no key
  claim: "" # a PersistentVolumeClaim that holds an archive or a backup. Then `url` is the folder on that volume, such as /shop

cache:
  replicas: 0
  settings: {} # flags of `perilune cache`
  resources: {}

# A PodMonitor and a PrometheusRule, for the Prometheus Operator.
monitoring:
  enabled: false
  labels: {}

service:
  type: ClusterIP
  annotations: {}

# The public port 8080, with a Service of its own. It needs tls.secret, or an ingress that settings.gateway-proxies names.
gateway:
  enabled: false
  type: ClusterIP
  annotations: {}

# Limits who can connect to the pods. The lists hold peers of a NetworkPolicy, and an empty list admits nobody.
networkPolicy:
  enabled: false
  # clients: [{ podSelector: {} }] # reach the ports 7890 and 8000; by default, the pods of this namespace
  # monitors: [{ namespaceSelector: {} }] # reach the admin port 9890; by default, the pods of all namespaces

serviceAccountAnnotations: {}

# These apply to all pods, including those of the hooks and of `helm test`.
podLabels: {}
podAnnotations: {}
priorityClassName: ""
extraEnv: [] # variables for each container, such as [{ name: TZ, value: UTC }]
podSecurityContext:
  runAsNonRoot: true
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
nodeSelector: {}
tolerations: []

# Only for the nodes' pods.
affinity: {}

clusterDomain: cluster.local
fullnameOverride: ""
