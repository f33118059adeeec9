add_library(pl_engine_upgrade STATIC
  base.c
  terms.c)
target_link_libraries(pl_engine_upgrade PUBLIC pl_engine_catalog)
