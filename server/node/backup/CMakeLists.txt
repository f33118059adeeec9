add_library(pl_node_backup STATIC
  backup.c
  backup_pace.c
  check.c
  offline_backup.c
  scrub.c
  snapshot_part.c
  snapshot_sum.c
  verification.c)
target_link_libraries(pl_node_backup PUBLIC pl_node)
