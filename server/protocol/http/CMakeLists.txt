add_library(pl_protocol_http STATIC
  aws_key.c
  encoding.c
  http.c
  http_chunks.c
  http_response.c
  http_usual.c
  http_write.c
  sigv4.c
  sigv4_read.c)
target_link_libraries(pl_protocol_http PUBLIC pl_protocol_access PkgConfig::DEFLATE llhttp)
