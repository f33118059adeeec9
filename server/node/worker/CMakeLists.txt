add_library(pl_node_worker STATIC
  call_errand.c
  call_scheduler.c
  direct.c
  direct_executor.c
  due_calls.c
  eager.c
  extra_workers.c
  jobs.c
  letter_request.c
  limited_run.c
  prefetch.c
  procedures.c
  relay.c
  reload_gate.c
  run_slots.c
  scout.c
  task_pool.c
  tasks.c
  trigger_stats.c
  triggers.c
  worker.c
  worker_relay.c)
target_link_libraries(pl_node_worker PUBLIC pl_node_replica)
