add_library(pl_multiraft STATIC
  driver.c
  fetcher.c
  lag.c
  membership_change.c
  replica.c
  replica_set.c
  role.c
  state_sender.c
  watch.c)
target_link_libraries(pl_multiraft PUBLIC pl_shard Threads::Threads)
