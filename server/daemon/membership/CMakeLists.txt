add_library(pl_daemon_membership STATIC
  clock_call.c
  clocks.c
  cluster.c
  command.c
  compare.c
  digest_service.c
  discovery.c
  disk_watch.c
  gate.c
  gossip.c
  groups.c
  health.c
  module_watch.c
  neighbours.c
  reach.c
  readiness.c
  rebuild.c
  rejoin.c
  report.c
  ring_view.c
  roll_call.c
  roster.c
  status.c
  status_pace.c
  vote_guard.c
  waiting.c)
target_link_libraries(pl_daemon_membership PUBLIC pl_node pl_daemon_peers)
