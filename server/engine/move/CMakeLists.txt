add_library(pl_engine_move STATIC
  move.c
  move_source.c
  move_target.c
  mover.c)
target_link_libraries(pl_engine_move PUBLIC pl_storage_ring pl_engine_catalog)
