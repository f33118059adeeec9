add_library(pl_storage_ring STATIC
  board.c
  lead_record.c
  local.c
  metadata.c
  plan.c
  planner.c
  planner_disks.c
  planner_groups.c
  planner_members.c
  planner_moves.c
  planner_nodes.c
  planner_orders.c
  planner_replicas.c
  planner_usage.c
  routing_table.c
  rpc.c
  usage.c)
target_link_libraries(pl_storage_ring PUBLIC pl_storage_raft)
