add_library(pl_outbox STATIC receiver.c sender.c)
target_link_libraries(pl_outbox PUBLIC pl_catalog pl_ring)
