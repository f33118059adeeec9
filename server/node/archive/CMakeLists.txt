add_library(pl_node_archive STATIC
  call.c
  replay.c)
target_link_libraries(pl_node_archive PUBLIC pl_node_backup)
