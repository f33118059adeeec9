add_library(pl_protocol_dax STATIC
  expression.c
  frame.c
  names.c
  reply.c
  request.c
  token.c
  translation.c
  value.c)
target_link_libraries(pl_protocol_dax PUBLIC pl_protocol_access PkgConfig::CBOR Threads::Threads)
