add_library(pl_daemon_line STATIC
  auth.c
  backup.c
  clients.c
  connection.c
  handlers.c
  line_call.c
  line_metrics.c
  live_settings.c
  order.c
  problem_list.c
  problems.c
  reload.c
  request.c
  simple_gets.c
  status.c
  sync.c
  tail.c
  waiting_call.c
  watch.c
  watch_reply.c)
target_link_libraries(pl_daemon_line PUBLIC pl_daemon_archive pl_daemon_backup pl_daemon_region)
