add_library(pl_shard STATIC
  applier.c
  backup.c
  backup_overlay.c
  backup_survey.c
  barrier.c
  batch.c
  catalog_state.c
  catalog_sync.c
  checkpoint.c
  commit.c
  cross_group.c
  dispatch.c
  features.c
  heads.c
  health.c
  leadership.c
  maintain.c
  meter.c modules.c
  pipeline.c
  progress.c
  rebalance.c
  replay.c
  ring.c
  shard.c
  state_receiver.c
  state_source.c
  transaction.c
  turn.c)
target_link_libraries(pl_shard PUBLIC pl_maintenance pl_rebalance pl_transaction)
