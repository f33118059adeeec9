add_subdirectory(router)
add_subdirectory(procedure)
add_subdirectory(task)
add_subdirectory(stream)
add_subdirectory(replica)
add_subdirectory(worker)
add_subdirectory(backup)
add_subdirectory(embed)

add_library(pl_node STATIC
  clock_file.c
  cluster_api.c
  command.c
  digest.c
  discarded.c
  embedded.c
  exposition.c
  host.c
  loader.c
  metrics.c
  missing_modules.c
  node.c
  node_clock.c
  node_instance.c
  placement.c
  probe.c
  reload.c
  reload_report.c
  reload_warnings.c
  ring_api.c
  script_folder.c
  script_poller.c
  scripts.c
  settle.c
  stats.c
  stream_reader.c
  tokens.c)
target_link_libraries(pl_node PUBLIC pl_node_worker m)
