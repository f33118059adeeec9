add_library(pl_node_replica STATIC
  attachment.c
  driver.c
  cold_loader.c
  lag.c
  membership_change.c
  replica.c
  replica_set.c
  role.c
  round.c
  search_pool.c
  state_sender.c
  stream_watch.c
  utilization.c
  watch.c)
target_link_libraries(pl_node_replica PUBLIC pl_engine_shard pl_node_router pl_node_stream)
