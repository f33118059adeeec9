add_library(pl_route STATIC describe.c gather.c hot_keys.c metrics_sum.c parking.c records.c router.c sketch.c table_stats.c watch_reply.c)
target_link_libraries(pl_route PUBLIC pl_partition pl_replica)
