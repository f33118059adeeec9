add_library(pl_engine_execute STATIC
  admission.c
  call_queue.c
  commit.c
  computed_entries.c
  computed_index.c
  dead_letter.c
  evaluate.c
  expiry.c
  index.c
  index_preview.c
  invalidations.c
  item_mistakes.c
  kept.c
  lock.c
  lock_table.c
  migrate.c
  migration_record.c
  prepare.c
  prepare_request.c
  prepare_transaction.c
  prepare_walk.c
  read.c
  read_set.c
  region_plan.c
  region_read.c
  transact.c)
target_link_libraries(pl_engine_execute PUBLIC pl_engine_script pl_engine_records)
