add_library(pl_storage_disk STATIC
  backup_block.c
  datadir.c
  datadir_format.c
  disk.c
  disk_fork.c
  disk_memory.c
  disk_read_only.c
  quarantine.c)
target_link_libraries(pl_storage_disk PUBLIC pl_base PkgConfig::XXHASH Threads::Threads)
