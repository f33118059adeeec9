add_library(pl_cli_aws STATIC
  client.c
  credentials.c
  endpoint.c
  reply.c)
target_link_libraries(pl_cli_aws PUBLIC pl_node_task pl_protocol_http pl_cli_format)
