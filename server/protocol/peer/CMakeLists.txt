add_library(pl_protocol_peer STATIC
  frame.c
  handshaker.c
  hello.c
  peer_link.c
  rpc_frames.c)
target_link_libraries(pl_protocol_peer PUBLIC pl_model pl_protocol_net)
