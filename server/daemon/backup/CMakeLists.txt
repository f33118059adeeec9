add_library(pl_daemon_backup STATIC
  barrier.c
  remote_backup.c
  remote_part.c
  remote_rows.c
  ring_snapshot.c)
target_link_libraries(pl_daemon_backup PUBLIC pl_node_backup pl_daemon_rpc)
