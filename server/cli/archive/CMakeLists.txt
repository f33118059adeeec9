add_library(pl_cli_archive STATIC
  archiver.c
  collector.c
  commands.c
  commit.c
  inspect.c
  log_scan.c
  maintainer.c
  prune.c
  restore.c
  source.c
  timeline.c
  trial_restore.c)
target_link_libraries(pl_cli_archive PUBLIC pl_node_archive pl_cli_repository pl_cli_transfer)
