add_library(pl_daemon_local STATIC
  database.c)
target_link_libraries(pl_daemon_local PUBLIC pl_node)
