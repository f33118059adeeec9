add_library(pl_cli_repository STATIC
  envelope.c
  folder.c
  read_ahead.c
  repository.c
  s3.c
  s3_client.c)
target_link_libraries(pl_cli_repository PUBLIC pl_cli_aws pl_protocol_net)
