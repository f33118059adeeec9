add_library(pl_codec STATIC
  line_authorize.c line_batch.c line_clauses.c line_parse.c line_recovery.c line_transact.c line_write.c verbs.c
  access_key.c encoding.c rpc_frames.c http.c http_chunks.c http_response.c http_usual.c http_write.c sigv4.c sigv4_read.c
  key_set.c permission.c
  dax/expression.c dax/frame.c dax/names.c dax/reply.c dax/request.c dax/token.c dax/translation.c dax/value.c
  dynamo/arn.c
  dynamo/authorize.c
  dynamo/backups.c
  dynamo/batch.c
  dynamo/batch_statements.c
  dynamo/call.c
  dynamo/constraint.c
  dynamo/consumed.c
  dynamo/continuous_backups.c
  dynamo/create_table.c
  dynamo/description.c
  dynamo/dynamo.c
  dynamo/echo.c
  dynamo/execute_statement.c
  dynamo/failure.c
  dynamo/index_input.c
  dynamo/index_updates.c
  dynamo/input.c
  dynamo/items.c
  dynamo/key_schema.c
  dynamo/legacy.c
  dynamo/limits.c
  dynamo/list_tables.c
  dynamo/listing.c
  dynamo/metadata.c
  dynamo/params.c
  dynamo/query.c
  dynamo/replicas.c
  dynamo/replies.c
  dynamo/restore.c
  dynamo/rules.c
  dynamo/settings.c
  dynamo/shape.c
  dynamo/statement.c
  dynamo/table_shapes.c
  dynamo/stream_names.c
  dynamo/streams.c
  dynamo/tables.c
  dynamo/tags.c
  dynamo/time_to_live.c
  dynamo/transact.c
  dynamo/transact_statements.c
  dynamo/unsupported.c
  dynamo/update_table.c
  dynamo/wording.c
  dynamo/wrong_value.c)
target_link_libraries(pl_codec PUBLIC pl_model m llhttp PkgConfig::CBOR PkgConfig::DEFLATE PkgConfig::NETTLE)
