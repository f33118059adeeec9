add_library(pl_daemon_forward STATIC
  broadcast.c
  call_key.c
  filter_check.c
  key_predictor.c
  leg.c
  relayed.c
  remote_operation.c
  remote_tail.c
  request_keys.c
  ring_lookup.c
  ring_search.c
  ring_walk.c
  scatter.c
  stamped.c
  token_route.c)
target_link_libraries(pl_daemon_forward PUBLIC pl_daemon_rpc)
