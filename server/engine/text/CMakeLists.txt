add_library(pl_engine_text STATIC
  classes.c
  copies.c
  copy.c
  inverted.c
  memory.c
  name_set.c
  neighbors.c
  postings.c
  ranking.c
  search.c
  vocabulary.c)
target_link_libraries(pl_engine_text PUBLIC pl_engine_execute)
# An index and model/text/score.c must round a score alike.
set_source_files_properties(ranking.c PROPERTIES COMPILE_OPTIONS -ffp-contract=off)
