add_library(pl_engine_maintenance STATIC
  backfill.c
  bookmark.c
  cleanup.c
  duplicates.c
  expiry.c
  expiry_cursors.c
  finished.c
  history_trim.c
  migration.c
  purge.c
  restore.c
  scheduler.c
  sorted_fill.c
  stopped_fills.c
  tokens.c
  trim.c
  walk.c)
target_link_libraries(pl_engine_maintenance PUBLIC pl_engine_catalog)
