add_library(pl_protocol_access STATIC
  access_key.c
  key_set.c
  permission.c)
target_link_libraries(pl_protocol_access PUBLIC pl_model PkgConfig::NETTLE)
