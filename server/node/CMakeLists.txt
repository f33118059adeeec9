add_library(pl_node STATIC
  attachment.c
  backup.c
  backup_pace.c
  check.c
  cluster_api.c
  command.c
  discarded.c
  embedded.c
  exposition.c
  host.c
  jobs.c
  loader.c
  metrics.c
  missing_modules.c
  node.c
  offline_backup.c
  placement.c
  procedures.c
  relay.c
  reload.c
  reload_report.c
  ring_api.c script_folder.c
  scripts.c
  snapshot_part.c
  snapshot_sum.c
  stats.c
  stream_reader.c
  task_pool.c
  tasks.c
  triggers.c
  verification.c
  worker.c
  worker_relay.c)
target_link_libraries(pl_node PUBLIC pl_multiraft pl_route pl_stream)
