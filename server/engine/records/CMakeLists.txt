add_library(pl_engine_records STATIC
  addition_mark.c
  backlog.c
  bucket.c
  change.c
  claim.c
  collection.c
  counters.c
  early_expiry.c
  fresh_letter.c
  front.c
  history.c
  inflight.c
  job_record.c
  left_out.c
  outbox.c
  ownership.c
  place.c
  progress.c
  rank.c
  region_record.c
  sequence.c
  stream.c
  token.c
  transit.c
  version.c
  write_view.c)
target_link_libraries(pl_engine_records PUBLIC pl_model pl_storage_store)
