add_library(pl_node_embed STATIC
  blocking_call.c
  disk.c
  given_clock.c
  perilune.c)
target_link_libraries(pl_node_embed PUBLIC pl_node_backup)
