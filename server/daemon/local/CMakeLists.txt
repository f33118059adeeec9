add_library(pl_daemon_local STATIC
  database.c
  controls.c
  faults.c
  local.c pair_directory.c
  seed.c
  session.c)
target_link_libraries(pl_daemon_local PUBLIC pl_node pl_protocol_dynamo)
