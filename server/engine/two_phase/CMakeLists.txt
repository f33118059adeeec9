add_library(pl_engine_two_phase STATIC
  attempt.c
  coordinator.c
  holds.c
  messages.c
  participant.c)
target_link_libraries(pl_engine_two_phase PUBLIC pl_engine_outbox)
