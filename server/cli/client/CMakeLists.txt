add_library(pl_cli_client STATIC
  client.c
  connector.c
  flag.c
  json_member.c
  secret.c)
target_link_libraries(pl_cli_client PUBLIC pl_protocol_line)
