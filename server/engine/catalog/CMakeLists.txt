add_library(pl_engine_catalog STATIC
  catalog.c
  schema.c
  schema_attach.c
  schema_migration.c
  schema_recovery.c
  schema_region.c
  schema_request.c
  schema_triggers.c
  sync.c)
target_link_libraries(pl_engine_catalog PUBLIC pl_engine_execute)
