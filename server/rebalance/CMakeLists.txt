add_library(pl_rebalance STATIC move.c move_source.c move_target.c mover.c)
target_link_libraries(pl_rebalance PUBLIC pl_catalog pl_ring)
