add_library(pl_cli_transfer STATIC
  backup.c
  backup_reader.c
  commands.c
  database.c
  directory.c
  directory_fill.c
  export.c
  export_order.c
  import.c
  import_sort.c
  import_state.c
  import_swaps.c
  loader.c
  preview.c
  progress.c
  restore.c
  restore_check.c
  restore_table.c
  restore_time.c
  seen_keys.c
  swaps.c)
target_link_libraries(pl_cli_transfer PUBLIC pl_daemon pl_cli_format pl_cli_client)
