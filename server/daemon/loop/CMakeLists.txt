add_library(pl_daemon_loop STATIC
  audit.c
  auth_delay.c
  balance.c
  budget.c
  census.c
  client.c
  client_tls.c
  listener.c
  loop.c
  request_log.c
  request_metrics.c
  tally.c
  tally_meter.c
  tally_report.c)
target_link_libraries(pl_daemon_loop PUBLIC pl_node pl_protocol_peer pl_protocol_line pl_protocol_dynamo)
