# Three real nodes, killed and cut off under their clients' hands.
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

set(surroundings $<TARGET_FILE:surroundings>)
set(nodes $<TARGET_FILE:perilune> ${surroundings})
pl_test(cluster/few_kills kills_test ${nodes} leader ENV PL_KILLS=3 PL_REST_MS=200)
pl_test(cluster/few_histories histories_test ${nodes} items ENV PL_HISTORIES=24)
pl_test(cluster/kills kills_test ${nodes} ENV PL_KILLS=6)
pl_test(cluster/order order_test ${nodes})
pl_test(cluster/moves moves_test ${nodes})
pl_test(cluster/histories_items histories_test ${nodes} items)
pl_test(cluster/histories_transactions histories_test ${nodes} transactions)

# The server with a planted fault (see tests/mutants.md).
foreach(name stored_is_committed consistent_ignored write_repeated last_sent_first own_write_unseen)
  pl_mutant_program(perilune_${name} perilune $<TARGET_OBJECTS:planted_${name}>)
endforeach()
pl_test(mutant/cluster_stored_is_committed histories_test $<TARGET_FILE:perilune_stored_is_committed> ${surroundings} items refuses
        ENV "PL_FAULT=cut off")
pl_test(mutant/cluster_consistent_ignored histories_test $<TARGET_FILE:perilune_consistent_ignored> ${surroundings} items refuses)
foreach(name early_ack write_repeated)
  pl_must_fail(cluster_${name} kills_test $<TARGET_FILE:perilune_${name}> ${surroundings} leader)
endforeach()
foreach(name last_sent_first own_write_unseen)
  pl_must_fail(cluster_${name} order_test $<TARGET_FILE:perilune_${name}> ${surroundings})
endforeach()
