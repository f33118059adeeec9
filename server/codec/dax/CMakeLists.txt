add_library(pl_dax STATIC expression.c frame.c names.c reply.c request.c token.c translation.c value.c)
target_link_libraries(pl_dax PUBLIC pl_codec PRIVATE PkgConfig::CBOR)
