# The recorder is preloaded into whatever is to be watched, so it carries no sanitizer of its own.
add_library(recorder MODULE recorder.c)
set_target_properties(recorder PROPERTIES PREFIX "")
target_compile_options(recorder PRIVATE -fno-sanitize=all)
target_link_options(recorder PRIVATE -fno-sanitize=all)
target_link_libraries(recorder PRIVATE ${CMAKE_DL_LIBS} Threads::Threads)

add_library(powerloss_replay STATIC disk_model.c powerloss.c)
target_include_directories(powerloss_replay PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})

add_executable(powerloss powerloss_main.c)
target_link_libraries(powerloss PRIVATE powerloss_replay)

add_executable(journal_powerloss_test journal_powerloss_test.c)
target_include_directories(journal_powerloss_test PRIVATE ${CMAKE_SOURCE_DIR}/tests/unit/support)
target_link_libraries(journal_powerloss_test PRIVATE pl_storage_store powerloss_replay)
add_dependencies(journal_powerloss_test recorder)
pl_test(crash/journal_powerloss journal_powerloss_test $<TARGET_FILE:recorder> 4000)

set(CRASH_TABLES "PL_CRASH_TABLES=\"${CMAKE_CURRENT_SOURCE_DIR}/tables\"")
set(ENGINE_POWERLOSS engine_powerloss_test.c clients.c engine.c story.c tally.c witness.c)
add_executable(engine_powerloss_test ${ENGINE_POWERLOSS})
target_include_directories(engine_powerloss_test PRIVATE ${CMAKE_SOURCE_DIR}/tests/unit/support)
target_compile_definitions(engine_powerloss_test PRIVATE ${CRASH_TABLES})
target_link_libraries(engine_powerloss_test PRIVATE pl_node_backup powerloss_replay)
add_dependencies(engine_powerloss_test recorder)

# A few images with the sanitizers on. An optimised build tries many more, below.
pl_test(crash/engine_powerloss engine_powerloss_test $<TARGET_FILE:recorder> birth 200 alone 60)
pl_test(crash/engine_powerloss_concurrent engine_powerloss_test $<TARGET_FILE:recorder> together 3 schema 3 threads 2 triggers 3)

set(stories birth alone together schema threads triggers)
set(image_counts 200 150 100 100 60 60) # `./dev campaign power-loss` tries more, with fresh seeds
foreach(story images IN ZIP_LISTS stories image_counts)
  pl_test(crash/story_${story} engine_powerloss_test $<TARGET_FILE:recorder> ${story} ${images})
endforeach()

foreach(story alone together schema threads)
  pl_test_with_runs(crash/story_${story} 4096 engine_powerloss_test $<TARGET_FILE:recorder> ${story} 50)
endforeach()

add_executable(migration_powerloss_test migration_powerloss_test.c)
target_include_directories(migration_powerloss_test PRIVATE ${CMAKE_SOURCE_DIR}/tests/unit/support)
target_link_libraries(migration_powerloss_test PRIVATE pl_storage_store powerloss_replay)
add_dependencies(migration_powerloss_test recorder)
file(GLOB archives CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tests/formats/[234]/*.tar.gz)
list(FILTER archives EXCLUDE REGEX "/backup[^/]*$")
pl_test(crash/migration_to_runs migration_powerloss_test $<TARGET_FILE:recorder> 30 ${archives})

add_executable(stages_powerloss_test stages_powerloss_test.c)
target_include_directories(stages_powerloss_test PRIVATE ${CMAKE_SOURCE_DIR}/tests/unit/support)
target_link_libraries(stages_powerloss_test PRIVATE pl_node_archive pl_protocol_line powerloss_replay)
add_dependencies(stages_powerloss_test recorder perilune)
pl_test(crash/stages stages_powerloss_test $<TARGET_FILE:recorder> 300)
pl_test(crash/stages_compressed stages_powerloss_test $<TARGET_FILE:recorder> 100 ENV PERILUNE_COMPRESS=on)

add_executable(compression_powerloss_test compression_powerloss_test.c)
target_include_directories(compression_powerloss_test PRIVATE ${CMAKE_SOURCE_DIR}/tests/unit/support)
target_link_libraries(compression_powerloss_test PRIVATE pl_storage_store powerloss_replay)
add_dependencies(compression_powerloss_test recorder)
pl_test(crash/compression compression_powerloss_test $<TARGET_FILE:recorder> 300)
pl_test(crash/stories_compressed engine_powerloss_test $<TARGET_FILE:recorder> birth 50 alone 50 together 30 ENV PERILUNE_COMPRESS=on)

# The engine without one of its safeguards (see ../mutants.md).
function(pl_engine_mutants story)
  cmake_parse_arguments(mutants "" "" ENV ${ARGN})
  foreach(name ${mutants_UNPARSED_ARGUMENTS})
    pl_mutant_program(engine_${name} engine_powerloss_test $<TARGET_OBJECTS:planted_${name}>)
    pl_must_fail(engine_${name} engine_${name} $<TARGET_FILE:recorder> ${story} 600 ENV ${mutants_ENV})
  endforeach()
endfunction()
pl_engine_mutants(birth no_creation_sync)
pl_engine_mutants(alone no_pin skip_sync no_directory_sync no_meta_restore no_journal_sync torn_tail early_trim)
pl_engine_mutants(triggers checkpoint_first letter_apart)
pl_wrapping_program(engine_two_changes engine_powerloss_test ../unit/support/transact_mutant.c PL_MUTANT_TWO_CHANGES pl_shard_append)
pl_must_fail(engine_two_changes engine_two_changes $<TARGET_FILE:recorder> together 1200)
pl_engine_mutants(alone runs_piece_unsynced runs_name_unsynced ENV PERILUNE_RUNS_AFTER_BYTES=4096)
