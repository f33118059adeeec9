add_library(pl_daemon_peers STATIC
  contact.c
  lookup.c
  node.c
  peers.c
  request_link.c
  seeds.c
  slack.c)
target_link_libraries(pl_daemon_peers PUBLIC pl_storage_raft pl_protocol_peer)
