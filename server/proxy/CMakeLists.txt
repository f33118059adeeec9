add_library(pl_proxy STATIC
  call.c
  credentials.c
  fetch.c
  health.c
  line_origin.c
  line_read.c
  line_request.c
  origin.c
  origin_watcher.c
  proxy.c
  reads.c
  tables.c
  urls.c
  writes.c)
target_link_libraries(pl_proxy PUBLIC pl_cache pl_front)
