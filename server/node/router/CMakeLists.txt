add_library(pl_node_router STATIC
  describe.c
  gather.c
  hot_keys.c
  measure.c
  metrics_sum.c
  cold_queue.c
  read_locks.c
  reads.c
  records.c
  router.c
  sketch.c
  still_there.c
  table_stats.c)
target_link_libraries(pl_node_router PUBLIC pl_storage_raft pl_engine_execute)
