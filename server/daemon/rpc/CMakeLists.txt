add_library(pl_daemon_rpc STATIC
  link_pool.c
  long_poll.c
  named.c
  node_link.c
  port.c
  retry_queue.c
  rpc_client.c
  rpc_server.c)
target_link_libraries(pl_daemon_rpc PUBLIC pl_daemon_loop)
