add_library(pl_cli_copy STATIC
  command.c
  compare.c
  copy.c
  endpoint.c
  follow.c
  items.c
  progress_file.c
  report.c
  schema.c
  workers.c)
target_link_libraries(pl_cli_copy PUBLIC pl_cli_aws pl_cli_transfer)
