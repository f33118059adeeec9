add_library(pl_transaction STATIC attempt.c coordinator.c holds.c messages.c participant.c)
target_link_libraries(pl_transaction PUBLIC pl_outbox)
