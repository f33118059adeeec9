add_library(pl_engine_outbox STATIC
  receiver.c
  sender.c)
target_link_libraries(pl_engine_outbox PUBLIC pl_storage_ring pl_engine_catalog)
