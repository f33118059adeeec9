add_library(pl_storage_store STATIC
  checkpoint.c
  compaction.c
  filter.c
  flush.c
  leaf_filler.c
  memtable.c
  merge.c
  merge_plan.c
  pacer.c
  piece.c
  piece_cursor.c
  piece_writer.c
  recovery.c
  run_cursor.c
  run_list.c
  run_lookup.c
  run_walk.c
  run_writer.c
  runs.c
  salvage.c
  state.c
  store.c
  store_cursor.c
  store_fetch.c
  store_holes.c
  store_lock.c
  store_prefetch.c
  store_reader.c
  store_room.c
  store_verifier.c
  write_behind.c)
target_link_libraries(pl_storage_store PUBLIC pl_storage_journal PkgConfig::LMDB)
if(PL_XXHASH_DISPATCHES)
  set_source_files_properties(piece.c store.c PROPERTIES COMPILE_DEFINITIONS PL_XXHASH_DISPATCHES)
endif()
