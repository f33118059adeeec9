# A ring of three nodes with the chat example. docs/operate/kubernetes.md shows how to make the file .env, which has the two secrets.
x-node: &node
  image: ${IMAGE:-perilune}
  restart: unless-stopped
  stop_grace_period: 2m
  # A mounted file would belong to your user, and the server refuses a secret that everybody can read.
  entrypoint: [sh, -ec, "umask 077; printenv CLUSTER_SECRET >/tmp/secret; exec perilune serve"]

x-settings: &settings
  CLUSTER_SECRET: ${CLUSTER_SECRET:?set it in the file .env}
  PERILUNE_ACCESS_KEYS: admin:${ADMIN_SECRET:?set it in the file .env}
  PERILUNE_CLUSTER_SECRET: /tmp/secret
  PERILUNE_PEER: 0.0.0.0:7891
  PERILUNE_JOIN: db1:7891,db2:7891,db3:7891
  PERILUNE_BOOTSTRAP_EXPECT: "3"
  PERILUNE_ELECTION_TIMEOUT_MS: "1000"
  PERILUNE_WATCH: "yes"

services:
  db1:
    <<: *node
    environment: { <<: *settings, PERILUNE_NAME: db1, PERILUNE_ADVERTISE: "db1:7890", PERILUNE_ADVERTISE_PEER: "db1:7891" }
    ports: ["127.0.0.1:8001:8000"]
    volumes: ["db1:/var/lib/perilune", "../chat:/etc/perilune/tables:ro"]
  db2:
    <<: *node
    environment: { <<: *settings, PERILUNE_NAME: db2, PERILUNE_ADVERTISE: "db2:7890", PERILUNE_ADVERTISE_PEER: "db2:7891" }
    ports: ["127.0.0.1:8002:8000"]
    volumes: ["db2:/var/lib/perilune", "../chat:/etc/perilune/tables:ro"]
  db3:
    <<: *node
    environment: { <<: *settings, PERILUNE_NAME: db3, PERILUNE_ADVERTISE: "db3:7890", PERILUNE_ADVERTISE_PEER: "db3:7891" }
    ports: ["127.0.0.1:8003:8000"]
    volumes: ["db3:/var/lib/perilune", "../chat:/etc/perilune/tables:ro"]

volumes:
  db1:
  db2:
  db3:
