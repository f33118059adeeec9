add_library(pl_protocol_net STATIC
  address.c
  certificate.c
  link.c
  link_batch.c
  openssl.c
  secret.c
  tls.c)
target_link_libraries(pl_protocol_net PUBLIC pl_base ${CMAKE_DL_LIBS} PkgConfig::UV Threads::Threads PRIVATE PkgConfig::URING)
target_include_directories(pl_protocol_net PRIVATE ${TLS_INCLUDE_DIRS}) # loaded when it is needed: see openssl.h
