add_library(pl_engine_archive STATIC
  chunk.c
  lag.c
  progress.c
  request.c
  stamp.c)
target_link_libraries(pl_engine_archive PUBLIC pl_engine_records)
