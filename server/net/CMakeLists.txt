add_library(pl_net STATIC address.c certificate.c frame.c hello.c line_client.c link.c openssl.c peer_link.c secret.c tls.c)
target_link_libraries(pl_net PUBLIC pl_base PkgConfig::UV ${CMAKE_DL_LIBS})
target_include_directories(pl_net PRIVATE ${TLS_INCLUDE_DIRS}) # loaded when it is needed: see openssl.h
