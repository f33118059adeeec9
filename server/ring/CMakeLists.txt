add_library(pl_ring STATIC board.c local.c metadata.c plan.c planner.c planner_groups.c planner_members.c
            planner_moves.c planner_nodes.c planner_orders.c planner_replicas.c routing_table.c)
target_link_libraries(pl_ring PUBLIC pl_replica)
