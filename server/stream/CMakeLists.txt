add_library(pl_stream STATIC feed.c lag.c lane.c position.c record_json.c dead_letters.c schedule.c trigger.c trigger_deliver.c trigger_read.c trigger_run.c)
target_link_libraries(pl_stream PUBLIC pl_procedure pl_task)
