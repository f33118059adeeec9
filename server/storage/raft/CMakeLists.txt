add_library(pl_storage_raft STATIC
  consensus.c
  consensus_status.c
  election.c
  entries.c
  entry.c
  followers.c
  fork.c
  group.c
  group_salvage.c
  group_start.c
  group_status.c
  leader_clock.c
  members.c
  message.c
  outline.c
  quorum.c
  receipts.c
  state_transfer.c
  ticket.c)
target_link_libraries(pl_storage_raft PUBLIC pl_storage_store)
