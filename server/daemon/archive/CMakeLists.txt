add_library(pl_daemon_archive STATIC
  replicas.c
  route.c)
target_link_libraries(pl_daemon_archive PUBLIC pl_node_archive pl_daemon_backup)
