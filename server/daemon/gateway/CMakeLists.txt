include(${PROJECT_SOURCE_DIR}/cmake/client_files.cmake)
pl_write_client_files(${CMAKE_CURRENT_BINARY_DIR}/client_files.c)

add_library(pl_daemon_gateway STATIC
  ${CMAKE_CURRENT_BINARY_DIR}/client_files.c
  address.c
  call.c
  connection.c
  files.c
  gateway.c
  limits.c
  message.c
  request.c
  response.c
  socket.c)
target_link_libraries(pl_daemon_gateway PUBLIC pl_daemon_http PRIVATE ${WSLAY_LIBRARY})
