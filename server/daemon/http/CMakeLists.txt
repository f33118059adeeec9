include(${PROJECT_SOURCE_DIR}/cmake/console_files.cmake)
pl_write_console_files(${CMAKE_CURRENT_BINARY_DIR}/console_files.c)

add_library(pl_daemon_http STATIC
  ${CMAKE_CURRENT_BINARY_DIR}/console_files.c
  api_call.c
  console.c
  dax_access.c
  dax_connection.c
  dax_shared.c
  endpoint.c
  exchange.c
  http_connection.c
  http_metrics.c
  http_shared.c
  json_call.c
  local_endpoint.c
  procedure_endpoint.c
  web_origin.c)
target_link_libraries(pl_daemon_http PUBLIC pl_protocol_http pl_protocol_dax pl_daemon_local pl_daemon_region
  pl_daemon_line)
