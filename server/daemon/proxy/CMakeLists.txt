add_library(pl_daemon_proxy STATIC
  call.c
  credentials.c
  fill.c
  health.c
  identity.c
  leaders.c
  line_origin.c
  line_read.c
  line_request.c
  origin.c
  origin_reply.c
  origin_slots.c
  origin_watcher.c
  proxy.c
  reads.c
  tables.c
  urls.c
  writes.c)
target_link_libraries(pl_daemon_proxy PUBLIC pl_daemon_line pl_daemon_http pl_daemon_cache)
