# A node of a cluster: joins the engine and its links to others.
add_library(pl_cluster STATIC clocks.c cluster.c command.c discovery.c gossip.c groups.c health.c neighbours.c rebuild.c report.c ring_view.c roster.c
            status.c waiting.c)
target_link_libraries(pl_cluster PUBLIC pl_node pl_peers)
