add_library(pl_engine_text STATIC
  inverted.c
  memory.c
  name_set.c
  postings.c
  ranking.c
  vocabulary.c)
target_link_libraries(pl_engine_text PUBLIC pl_model)
# An index and model/text/score.c must round a score alike.
set_source_files_properties(ranking.c PROPERTIES COMPILE_OPTIONS -ffp-contract=off)
