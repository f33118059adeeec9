add_library(pl_daemon_http STATIC
  api_call.c
  dax_access.c
  dax_connection.c
  dax_shared.c
  endpoint.c
  exchange.c
  http_connection.c
  http_shared.c
  local_endpoint.c
  web_origin.c)
target_link_libraries(pl_daemon_http PUBLIC pl_protocol_http pl_protocol_dax pl_daemon_local pl_daemon_region)
