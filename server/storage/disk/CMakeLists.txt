add_library(pl_storage_disk STATIC
  backup_block.c
  datadir.c
  datadir_format.c
  disk.c
  disk_fork.c
  disk_memory.c
  disk_read_only.c
  quarantine.c
  xxh3_avx2.c)
target_link_libraries(pl_storage_disk PUBLIC pl_base PkgConfig::XXHASH Threads::Threads)
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  set_source_files_properties(xxh3_avx2.c PROPERTIES COMPILE_OPTIONS -mavx2)
endif()
