add_library(pl_cli_repository STATIC
  envelope.c
  folder.c
  read_ahead.c
  repository.c
  s3.c)
target_link_libraries(pl_cli_repository PUBLIC pl_node_task pl_protocol_http pl_protocol_net pl_cli_format)
