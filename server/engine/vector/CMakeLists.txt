add_library(pl_engine_vector STATIC
  block.c
  blocks.c
  search.c)
target_link_libraries(pl_engine_vector PUBLIC pl_engine_execute)
