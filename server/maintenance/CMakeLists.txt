add_library(pl_maintenance STATIC
  backfill.c
  bookmark.c
  cleanup.c
  expiry.c
  expiry_cursors.c
  finished.c
  history_trim.c
  purge.c
  restore.c
  scheduler.c
  tokens.c
  trim.c
  verify.c
  verify_groups.c
  verify_history.c
  verify_stream.c
  verify_trigger.c
  verify_versions.c
  walk.c)
target_link_libraries(pl_maintenance PUBLIC pl_catalog)
