add_library(pl_catalog STATIC
  catalog.c
  schema.c
  schema_recovery.c
  schema_region.c
  schema_request.c sync.c)
target_link_libraries(pl_catalog PUBLIC pl_partition)
