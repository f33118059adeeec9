add_library(pl_cli_repository STATIC
  aws_reply.c
  envelope.c
  folder.c
  read_ahead.c
  repository.c
  s3.c
  s3_client.c
  s3_credentials.c)
target_link_libraries(pl_cli_repository PUBLIC pl_node_task pl_protocol_http pl_protocol_net pl_cli_format)
