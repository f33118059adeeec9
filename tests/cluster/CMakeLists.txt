# Three real nodes, killed and cut off under their clients' hands. tests/cluster/run starts these.
add_library(trio STATIC cables.c caller.c fault.c trio.c world.c)
target_include_directories(trio PUBLIC ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/tests/unit/support)
target_link_libraries(trio PUBLIC served Threads::Threads)

add_executable(kills_test kills_test.c load.c)
target_link_libraries(kills_test PRIVATE pl_base trio ledger)

add_executable(order_test order_test.c)
target_link_libraries(order_test PRIVATE trio)

# Preloaded into servers of any build, sanitized or not, so it has no sanitizer itself.
add_library(surroundings MODULE surroundings.c)
target_compile_options(surroundings PRIVATE -fno-sanitize=all)
target_link_options(surroundings PRIVATE -fno-sanitize=all)
set_target_properties(surroundings PROPERTIES PREFIX "")
add_dependencies(trio surroundings)

add_executable(histories_test histories_test.c customers.c parties.c)
target_link_libraries(histories_test PRIVATE trio bank recorded)

add_executable(moves_test moves_test.c auditor.c customers.c parties.c rivals.c shuffler.c witnesses.c)
target_compile_definitions(moves_test PRIVATE BANK_MODULES="${CMAKE_CURRENT_SOURCE_DIR}/bank")
target_link_libraries(moves_test PRIVATE trio bank recorded PkgConfig::CJSON)

# Short runs for the quick tier.
add_test(NAME cluster/kills COMMAND kills_test $<TARGET_FILE:perilune> $<TARGET_FILE:surroundings> leader)
add_test(NAME cluster/histories COMMAND histories_test $<TARGET_FILE:perilune> $<TARGET_FILE:surroundings> items)
set_tests_properties(cluster/kills cluster/histories PROPERTIES ENVIRONMENT "PL_KILLS=3;PL_REST_MS=200;PL_HISTORIES=24" COST 100)

add_custom_target(cluster_programs)
add_dependencies(cluster_programs kills_test order_test histories_test moves_test perilune_early_ack)

# The server with a planted fault, which tests/cluster/run lets these tests find (see tests/mutants.md).
foreach(name stored_is_committed consistent_ignored write_repeated last_sent_first own_write_unseen)
  pl_mutant_program(perilune_${name} perilune $<TARGET_OBJECTS:planted_${name}>)
  add_dependencies(cluster_programs perilune_${name})
endforeach()
