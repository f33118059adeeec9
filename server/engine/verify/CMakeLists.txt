add_library(pl_engine_verify STATIC
  passing_check.c
  verify.c
  verify_counts.c
  verify_sums.c
  verify_claims.c
  verify_groups.c
  verify_history.c
  verify_ranks.c
  verify_stream.c
  verify_trigger.c
  verify_unique.c
  verify_versions.c)
target_link_libraries(pl_engine_verify PUBLIC pl_engine_catalog)
