add_library(pl_daemon_cache STATIC
  cache.c
  entry.c
  leases.c
  stripe.c
  thread.c
  watch.c)
target_link_libraries(pl_daemon_cache PUBLIC pl_model Threads::Threads)
