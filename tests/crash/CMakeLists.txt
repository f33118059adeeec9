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
add_test(NAME crash/journal_powerloss COMMAND journal_powerloss_test $<TARGET_FILE:recorder> 4000)

set(CRASH_TABLES "PL_CRASH_TABLES=\"${CMAKE_CURRENT_SOURCE_DIR}/tables\"")
set(ENGINE_POWERLOSS engine_powerloss_test.c clients.c engine.c story.c tally.c witness.c)
add_executable(engine_powerloss_test ${ENGINE_POWERLOSS})
target_include_directories(engine_powerloss_test PRIVATE ${CMAKE_SOURCE_DIR}/tests/unit/support)
target_compile_definitions(engine_powerloss_test PRIVATE ${CRASH_TABLES})
target_link_libraries(engine_powerloss_test PRIVATE pl_node_backup powerloss_replay)
add_dependencies(engine_powerloss_test recorder)

# A few images with the sanitizers on. An optimised build tries many more, below.
add_test(NAME crash/engine_powerloss COMMAND engine_powerloss_test $<TARGET_FILE:recorder> birth 200 alone 60)
add_test(NAME crash/engine_powerloss_concurrent
         COMMAND engine_powerloss_test $<TARGET_FILE:recorder> together 3 schema 3 threads 2 triggers 3)
set_tests_properties(crash/engine_powerloss_concurrent PROPERTIES LABELS long COST 300)

if(PL_SANITIZE)
  return()
endif()

set(stories birth alone together schema threads triggers)
set(image_counts 400 500 400 400 200 200) # `./dev campaign power-loss` tries more, with fresh seeds
foreach(story images IN ZIP_LISTS stories image_counts)
  add_test(NAME crash/story_${story} COMMAND engine_powerloss_test $<TARGET_FILE:recorder> ${story} ${images})
  set_tests_properties(crash/story_${story} PROPERTIES LABELS crashes)
endforeach()

foreach(story alone together schema threads)
  pl_test_with_runs(crash/story_${story} 4096 crashes engine_powerloss_test $<TARGET_FILE:recorder> ${story} 150)
endforeach()

add_executable(migration_powerloss_test migration_powerloss_test.c)
target_include_directories(migration_powerloss_test PRIVATE ${CMAKE_SOURCE_DIR}/tests/unit/support)
target_link_libraries(migration_powerloss_test PRIVATE pl_storage_store powerloss_replay)
add_dependencies(migration_powerloss_test recorder)
file(GLOB archives CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tests/formats/[234]/*.tar.gz)
list(FILTER archives EXCLUDE REGEX "/backup[^/]*$")
add_test(NAME crash/migration_to_runs COMMAND migration_powerloss_test $<TARGET_FILE:recorder> 30 ${archives})
set_tests_properties(crash/migration_to_runs PROPERTIES LABELS crashes)

# The engine without one of its safeguards (see ../mutants.md). The test exits with 1 when it finds the bug, and with another
# status when the workload could not run.
function(pl_engine_must_fail name story images)
  add_test(NAME mutant/engine_${name} COMMAND sh -c "\"$0\" \"$@\" >/dev/null 2>&1; test $? = 1"
                                              $<TARGET_FILE:engine_${name}> $<TARGET_FILE:recorder> ${story} ${images})
  set_tests_properties(mutant/engine_${name} PROPERTIES LABELS crashes)
endfunction()

function(pl_engine_mutants story)
  foreach(name ${ARGN})
    pl_mutant_program(engine_${name} engine_powerloss_test $<TARGET_OBJECTS:planted_${name}>)
    pl_engine_must_fail(${name} ${story} 600)
  endforeach()
endfunction()
pl_engine_mutants(birth no_creation_sync)
pl_engine_mutants(alone no_pin skip_sync no_directory_sync no_meta_restore no_journal_sync torn_tail early_trim)
pl_engine_mutants(triggers checkpoint_first letter_apart)
pl_wrapping_program(engine_two_changes engine_powerloss_test ../unit/support/transact_mutant.c PL_MUTANT_TWO_CHANGES pl_shard_append)
pl_engine_must_fail(two_changes together 1200)
foreach(name runs_piece_unsynced runs_name_unsynced)
  pl_engine_mutants(alone ${name})
  set_tests_properties(mutant/engine_${name} PROPERTIES ENVIRONMENT PERILUNE_RUNS_AFTER_BYTES=4096)
endforeach()
