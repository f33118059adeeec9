add_library(pl_store STATIC
  store_verifier.c
  backup_block.c
  checkpoint.c
  datadir.c
  disk.c
  disk_memory.c
  disk_read_only.c
  journal.c
  journal_cursor.c
  journal_cut.c
  journal_reader.c
  journal_record.c
  journal_contents.c
  journal_segment.c
  journal_pool.c
  memtable.c
  quarantine.c
  recovery.c
  state.c
  store.c
  store_cursor.c
  store_fetch.c
  store_lock.c
  store_prefetch.c
  store_reader.c
  store_room.c
  write_behind.c)
target_link_libraries(pl_store PUBLIC pl_base PkgConfig::LMDB PkgConfig::XXHASH Threads::Threads)

# Where libxxhash can choose the widest instructions that the processor has, all that is stored is verified with those.
include(CheckSymbolExists)
set(CMAKE_REQUIRED_LIBRARIES PkgConfig::XXHASH)
check_symbol_exists(XXH3_64bits_dispatch xxh_x86dispatch.h PL_XXHASH_DISPATCHES)
unset(CMAKE_REQUIRED_LIBRARIES)
if(PL_XXHASH_DISPATCHES)
  set_source_files_properties(journal_record.c store.c PROPERTIES COMPILE_DEFINITIONS PL_XXHASH_DISPATCHES)
endif()
