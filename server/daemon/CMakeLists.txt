add_subdirectory(peers)
add_subdirectory(membership)
add_subdirectory(local)
add_subdirectory(loop)
add_subdirectory(rpc)
add_subdirectory(forward)
add_subdirectory(backup)
add_subdirectory(archive)
add_subdirectory(region)
add_subdirectory(line)
add_subdirectory(http)
add_subdirectory(gateway)
add_subdirectory(cache)
add_subdirectory(proxy)
add_subdirectory(admin)

add_library(pl_daemon STATIC
  banner.c
  cache_server.c
  config.c
  config_ports.c
  file_watch.c
  frontend.c
  heap.c
  input_watch.c
  io_thread.c
  keyring.c
  public_port.c
  regions.c
  rpc_handlers.c
  rpc_operation.c
  server.c)
target_link_libraries(pl_daemon PUBLIC pl_daemon_local pl_daemon_membership pl_daemon_proxy pl_daemon_admin)
