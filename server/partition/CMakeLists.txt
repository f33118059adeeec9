add_library(pl_partition STATIC
  admission.c
  change.c
  collection.c
  commit.c
  counters.c
  evaluate.c
  expiry.c
  index.c
  inflight.c
  dead_letter.c
  job_record.c
  left_out.c
  ownership.c place.c
  prepare.c
  prepare_request.c
  prepare_transaction.c
  prepare_walk.c
  progress.c
  read.c
  read_set.c
  sequence.c
  stream.c
  token.c
  transact.c
  write_view.c)
target_link_libraries(pl_partition PUBLIC pl_store pl_script)
