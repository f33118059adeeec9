add_library(pl_cli_copy STATIC
  advice.c
  command.c
  compare.c
  conclusion.c
  copy.c
  definition.c
  duplicates.c
  endpoint.c
  follow.c
  items.c
  migrations.c
  progress_file.c
  rejections.c
  report.c
  sample.c
  scan.c
  schema.c
  workers.c
  write.c)
target_link_libraries(pl_cli_copy PUBLIC pl_cli_aws pl_cli_transfer)
