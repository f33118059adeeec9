add_library(pl_cli_local STATIC
  command_line.c
  seed_files.c
  seed_tables.c)
target_link_libraries(pl_cli_local PUBLIC pl_cli_format pl_cli_client pl_daemon)
