add_library(pl_protocol_line STATIC
  line_authorize.c
  line_batch.c
  line_clauses.c
  line_client.c
  line_parse.c
  line_public.c
  line_recovery.c
  line_reply.c
  line_simple_get.c
  line_transact.c
  line_write.c
  verbs.c
  verdict.c)
target_link_libraries(pl_protocol_line PUBLIC pl_protocol_net pl_protocol_access)
