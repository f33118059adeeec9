# docs/operate/kubernetes.md explains these values. Some defaults are in comments, so that the chart can tell a forgotten value from a chosen one.

# The image of the Containerfile, with its tag. It is required.
image: ""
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

# Restores archive.url if all volumes are empty.
restore:
  enabled: false
  at: latest
  timeline: ""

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

serviceAccountAnnotations: {}
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
nodeSelector: {}
tolerations: []
affinity: {}
clusterDomain: cluster.local
fullnameOverride: ""
