# What fails underneath: memory, disk calls, the bytes on the disk, and the process itself.
add_library(fault_rig STATIC rig.c)
target_include_directories(fault_rig PUBLIC ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/tests/unit/support)
target_link_libraries(fault_rig PUBLIC pl_node_backup pl_protocol_line pl_protocol_dax)

# Lua modules: what allocation_test takes the memory of, and the table with a trigger of damage_test.
set(FAULT_FOLDERS "PL_MODULES=\"${CMAKE_CURRENT_SOURCE_DIR}/modules\"" "PL_TABLES=\"${CMAKE_CURRENT_SOURCE_DIR}/tables\"")

function(pl_fault_test name)
  add_executable(${name} ${name}.c)
  target_link_libraries(${name} PRIVATE fault_rig ${ARGN})
  target_compile_definitions(${name} PRIVATE ${FAULT_FOLDERS})
  pl_test(fault/${name} ${name})
endfunction()

# What may lack memory: our own calls, and the libraries' where we call them.
set(failing malloc calloc realloc mdb_env_create mdb_txn_begin mdb_cursor_open mdb_put mdb_del mdb_txn_commit
            pthread_create)
list(TRANSFORM failing PREPEND -Wl,--wrap= OUTPUT_VARIABLE failing_options)
pl_fault_test(allocation_test PkgConfig::LMDB PkgConfig::CJSON)
target_link_options(allocation_test PRIVATE ${failing_options})
pl_fault_test(triggers_test fault_disk PkgConfig::LMDB PkgConfig::CJSON)
target_compile_definitions(triggers_test PRIVATE PL_TRIGGER_MODULES="${CMAKE_CURRENT_SOURCE_DIR}/triggers")
target_link_options(triggers_test PRIVATE ${failing_options} -Wl,--wrap=pl_store_room)
pl_fault_test(procedures_test)
target_compile_definitions(procedures_test PRIVATE PL_PROCEDURE_MODULES="${CMAKE_CURRENT_SOURCE_DIR}/procedures")
target_link_options(procedures_test PRIVATE -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc)
pl_fault_test(baseline_faults_test)
target_link_options(baseline_faults_test PRIVATE -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc)
pl_fault_test(metafields_test)
target_link_options(metafields_test PRIVATE -Wl,--wrap=lua_pushstring)
pl_fault_test(restore_space_test)
target_link_options(restore_space_test PRIVATE -Wl,--wrap=pl_store_room)
pl_fault_test(disk_calls_test fault_disk)
pl_fault_test(member_faults_test fault_disk PkgConfig::LMDB PkgConfig::CJSON)
target_link_options(member_faults_test PRIVATE ${failing_options})
pl_fault_test(copy_faults_test fault_disk PkgConfig::LMDB PkgConfig::CJSON)
target_link_options(copy_faults_test PRIVATE ${failing_options})
pl_fault_test(modules_faults_test)
target_link_options(modules_faults_test PRIVATE
  -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=pl_script_load,--wrap=pl_script_clone,--wrap=pl_driver_thread)
pl_fault_test(cluster_faults_test pl_daemon_membership)
target_link_options(cluster_faults_test PRIVATE -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc)
pl_fault_test(damage_test pl_cli PkgConfig::CJSON)

add_library(ledger STATIC ledger.c)
target_include_directories(ledger PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})

add_executable(kill_test kill_test.c)
target_include_directories(kill_test PRIVATE ${CMAKE_SOURCE_DIR}/tests/unit/support)
target_link_libraries(kill_test PRIVATE ledger served Threads::Threads)
pl_test(fault/kill_test kill_test $<TARGET_FILE:perilune>)

pl_test_with_runs(fault/kill_test 4096 kill_test $<TARGET_FILE:perilune>)
pl_test_with_runs(fault/disk_calls_test 1024 disk_calls_test)
pl_test_with_runs(fault/damage_test 16384 damage_test)

add_executable(crowd_test crowd_test.c)
target_include_directories(crowd_test PRIVATE ${CMAKE_SOURCE_DIR}/tests/unit/support)
target_link_libraries(crowd_test PRIVATE pl_base served Threads::Threads)
pl_test(fault/crowd_test crowd_test $<TARGET_FILE:perilune>)

foreach(name kill_test crowd_test)
  pl_test(fault/${name}_without_uring ${name} $<TARGET_FILE:perilune> ENV PERILUNE_IO_URING=off)
endforeach()

# The engine with a planted fault, which the test must find out (see tests/mutants.md).
function(pl_fault_mutant name test flag)
  pl_wrapping_program(fault_${name} ${test} mutant.c ${flag} ${ARGN})
  pl_must_fail(${name} fault_${name})
endfunction()
pl_fault_mutant(no_audit damage_test PL_MUTANT_NO_AUDIT pl_store_verifier_step)
pl_fault_mutant(forgotten_checkpoint damage_test PL_MUTANT_FORGOTTEN_CHECKPOINT pl_progress_get pl_progress_update_check)
pl_fault_mutant(skip_effect allocation_test PL_MUTANT_SKIP_EFFECT pl_state_set_many)
pl_fault_mutant(unchecked allocation_test PL_MUTANT_UNCHECKED pl_state_set_many)
pl_fault_mutant(write_on disk_calls_test PL_MUTANT_WRITE_ON pl_shard_end_sync)
pl_fault_mutant(unstarved triggers_test PL_MUTANT_UNSTARVED pl_sandbox_fail_memory)

pl_wrapping_program(perilune_early_ack perilune mutant.c PL_MUTANT_EARLY_ACK pl_shard_finish_when_durable)
pl_must_fail(early_ack kill_test $<TARGET_FILE:perilune_early_ack>)
