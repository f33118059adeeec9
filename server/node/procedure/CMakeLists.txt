add_library(pl_node_procedure STATIC
  call.c
  call_errands.c
  callers.c
  due_item.c
  fetch.c
  guesses.c
  live_read.c
  lookup.c
  migrated.c
  one_state.c
  own_writes.c
  page.c
  page_count.c
  page_hits.c
  page_rows.c
  profile.c
  read_ahead.c
  run_lock.c
  runner.c
  shared_runs.c
  write_buffer.c
  write_chains.c)
target_link_libraries(pl_node_procedure PUBLIC pl_engine_execute)
