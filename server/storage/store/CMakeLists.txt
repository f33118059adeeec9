add_library(pl_storage_store STATIC
  checkpoint.c
  memtable.c
  recovery.c
  state.c
  store.c
  store_cursor.c
  store_fetch.c
  store_lock.c
  store_prefetch.c
  store_reader.c
  store_room.c
  store_verifier.c
  write_behind.c)
target_link_libraries(pl_storage_store PUBLIC pl_storage_journal PkgConfig::LMDB)
if(PL_XXHASH_DISPATCHES)
  set_source_files_properties(store.c PROPERTIES COMPILE_DEFINITIONS PL_XXHASH_DISPATCHES)
endif()
