# The engine inside another program, without threads: what lua/perilune binds.
add_library(pl_embed STATIC given_clock.c perilune.c)
target_link_libraries(pl_embed PUBLIC pl_node)
