add_library(pl_node_stream STATIC
  dead_letters.c
  failure_streak.c
  feed.c
  lag.c
  lane.c
  overtaken.c
  position.c
  record_json.c
  schedule.c
  trigger.c
  trigger_checkpoint.c
  trigger_dead_letter.c
  trigger_deliver.c
  trigger_failure.c
  trigger_lambda.c
  trigger_marks.c
  trigger_read.c
  trigger_retry.c
  trigger_run.c
  trigger_window.c)
target_link_libraries(pl_node_stream PUBLIC pl_node_task)
