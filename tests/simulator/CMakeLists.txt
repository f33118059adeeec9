# Clusters in one thread, with simulated clocks, disks and links: thousands of seeds, so they are built for speed.
set(server ${CMAKE_SOURCE_DIR}/server)
set(planted ${CMAKE_BINARY_DIR}/tests/mutants)

set(engine ${server}/storage/raft/consensus.c ${server}/storage/raft/consensus_status.c ${server}/storage/raft/election.c
           ${server}/storage/raft/fork.c ${server}/storage/raft/outline.c ${server}/storage/raft/quorum.c
           ${server}/storage/raft/ticket.c)

set(cluster consensus_test.c cluster.c rules.c ${server}/base/bytes.c ${server}/base/clock.c ${server}/base/error.c)
add_library(consensus_cluster OBJECT ${cluster})
target_include_directories(consensus_cluster PRIVATE ${CMAKE_SOURCE_DIR}/tests)
target_compile_options(consensus_cluster PRIVATE -O3 -fno-sanitize=all)

# What is behind the name is the engine, and the cluster that it runs in.
function(pl_consensus_simulator name)
  add_executable(${name} ${ARGN})
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR}/tests)
  target_compile_options(${name} PRIVATE -O3 -fno-sanitize=all)
  target_link_options(${name} PRIVATE -fno-sanitize=all)
endfunction()

pl_consensus_simulator(consensus_simulator ${engine} $<TARGET_OBJECTS:consensus_cluster>)
pl_test(simulator/consensus consensus_simulator)

# Rules of server/storage/raft/consensus.c, broken, are found within a thousand seeds.
function(pl_consensus_mutant name source)
  set_source_files_properties(${planted}/${name}.c PROPERTIES GENERATED TRUE)
  list(REMOVE_ITEM engine ${server}/storage/raft/${source}.c)
  pl_consensus_simulator(consensus_${name} EXCLUDE_FROM_ALL ${engine} ${planted}/${name}.c $<TARGET_OBJECTS:consensus_cluster>)
  add_dependencies(consensus_${name} planted_${name})
  pl_must_fail(${name} consensus_${name} 1000 1)
endfunction()

pl_consensus_mutant(vote_before_disk election)
pl_consensus_mutant(foreign_entries_answered_for consensus)
pl_consensus_mutant(old_term_by_counting consensus)
pl_consensus_mutant(change_too_early consensus)
pl_consensus_mutant(only_newest_members_stand election)
pl_consensus_mutant(vote_after_start consensus)
pl_consensus_mutant(no_quorum_check consensus)
pl_consensus_mutant(ticket_of_last_message ticket)
pl_consensus_mutant(answers_bring_messages consensus)
pl_consensus_mutant(committed_members_count consensus)
pl_consensus_mutant(held_entries_count consensus)

# Another engine as a control, where it is installed. Older versions lose entries, and a library of the same name has no
# raft_step().
pkg_check_modules(RAFT QUIET IMPORTED_TARGET raft>=0.22)
if(RAFT_FOUND)
  include(CheckSymbolExists)
  set(CMAKE_REQUIRED_LIBRARIES PkgConfig::RAFT)
  check_symbol_exists(raft_step raft.h HAS_RAFT_STEP)
  unset(CMAKE_REQUIRED_LIBRARIES)
endif()
if(HAS_RAFT_STEP)
  pl_consensus_simulator(libraft_simulator libraft_core.c ${cluster})
  target_compile_definitions(libraft_simulator PRIVATE PL_LIBRAFT)
  target_link_libraries(libraft_simulator PRIVATE PkgConfig::RAFT)
  pl_test(simulator/libraft libraft_simulator 500 1)
endif()

# Whole shards, with the libraries of the build: in a sanitized one, what they do is watched too.
set(machines machines.c speeds.c lossy_disk.c)
set(machines_link_options -Wl,--wrap=pl_group_confirmed)
add_executable(shard_simulator shard_test.c shards.c ${machines})
target_include_directories(shard_simulator PRIVATE ${CMAKE_SOURCE_DIR}/tests)
target_link_libraries(shard_simulator PRIVATE pl_node_replica)
target_link_options(shard_simulator PRIVATE ${machines_link_options})
pl_test(simulator/shards shard_simulator)

# A ring of them, with routers, rosters and the planner.
add_executable(ring_simulator ring_test.c ring_run.c ring_rest.c ring_truth.c ring_nodes.c ring_server.c ring_clients.c
                              ring_forward.c ring_tellers.c ring_reactions.c ring_calls.c ring_direct.c ring_history.c
                              ring_indexes.c ring_claims.c ring_schema.c ring_barrier.c ring_copies.c ring_archive.c
                              ring_restore.c ring_snapshots.c ring_schedule.c ${machines})
target_include_directories(ring_simulator PRIVATE ${CMAKE_SOURCE_DIR}/tests)
target_link_libraries(ring_simulator PRIVATE pl_daemon)
target_link_options(ring_simulator PRIVATE ${machines_link_options}
                    -Wl,--wrap=pl_definition_check_function,--wrap=pl_table_from_text)
pl_test(simulator/ring ring_simulator)
pl_test(simulator/ring_uneven ring_simulator --uneven)
pl_test(simulator/ring_large ring_simulator --large)
pl_test(simulator/ring_coverage ring_simulator --coverage 300 1)

# Unique global indexes, and errors in each round of their commit.
pl_test(simulator/ring_unique ring_simulator --unique)
pl_test(simulator/ring_scans ring_simulator --scans)
foreach(name claims_changed_twice claims_of_one_group claims_without_record claim_locks_ignored)
  pl_mutant_program(${name} ring_simulator $<TARGET_OBJECTS:planted_${name}>)
  pl_must_fail(${name} ${name} --unique 2000 1)
endforeach()

# A backfill stores an entry that a write has outdated since it was collected.
pl_mutant_program(sorted_fill_outdated ring_simulator $<TARGET_OBJECTS:planted_sorted_fill_outdated>)
pl_must_fail(sorted_fill_outdated sorted_fill_outdated --unique 2000 1)
# Scheduled calls that are lost, run twice or run early.
pl_test(simulator/ring_schedule ring_simulator --schedule)
foreach(name schedule_deletes_failed_call schedule_runs_changed_item schedule_runs_early)
  pl_mutant_program(${name} ring_simulator $<TARGET_OBJECTS:planted_${name}>)
  pl_must_fail(${name} ${name} --schedule 500 1)
endforeach()

# Links of limited rate, and transfers that do not fit them.
pl_test(simulator/ring_narrow ring_simulator --narrow 1 1)
foreach(name pages_of_fixed_size copies_not_paced)
  pl_mutant_program(${name} ring_simulator $<TARGET_OBJECTS:planted_${name}>)
  pl_must_fail(${name} ${name} --narrow 20 1)
endforeach()

# Errors in what clients are shown, which need uneven speeds or clients that react.
foreach(name follower_told_early reader_releases_early keyless_write_unseen start_forgets_writes start_reads_at_once
             reading_call_unvalidated parked_call_sleeps)
  pl_mutant_program(${name} ring_simulator $<TARGET_OBJECTS:planted_${name}>)
  pl_must_fail(${name} ${name} --uneven 2000 1)
endforeach()

# A leader that was paused with its clocks answers without a confirmation.
foreach(name read watermark absence transaction condition barrier)
  pl_mutant_program(${name}_unconfirmed ring_simulator $<TARGET_OBJECTS:planted_${name}_unconfirmed>)
  pl_must_fail(${name}_unconfirmed ${name}_unconfirmed 2000 1)
endforeach()
pl_test(simulator/ring_deposed ring_simulator --deposed 10)
pl_mutant_program(prepare_unconfirmed ring_simulator $<TARGET_OBJECTS:planted_prepare_unconfirmed>)
pl_must_fail(prepare_unconfirmed prepare_unconfirmed --deposed 200 1)
pl_mutant_program(planner_of_deposed ring_simulator $<TARGET_OBJECTS:planted_planner_of_deposed>)
pl_must_fail(planner_of_deposed planner_of_deposed 2000 1048) # a seed that has shown it, which only saves time

# Both safeguards of a consistent query. While writers wait for the query, the fault is too rare for a short search.
pl_mutant_program(query_unguarded ring_simulator $<TARGET_OBJECTS:planted_query_misses_write_lock>
                  $<TARGET_OBJECTS:planted_query_holds_nobody>)
pl_must_fail(query_unguarded query_unguarded --uneven 2000 1)

# An archiver in every seed, and errors that let an effect get an earlier time than its cause.
pl_test(simulator/ring_archive ring_simulator --archive 4 1)
foreach(name stamps_not_heard reports_without_stamps)
  pl_mutant_program(${name} ring_simulator $<TARGET_OBJECTS:planted_${name}>)
  pl_must_fail(${name} ${name} --archive 1000 1)
endforeach()

# Each directory that an older version wrote founds a cluster.
file(GLOB archives CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tests/formats/2/*.tar.gz)
foreach(archive ${archives})
  get_filename_component(name ${archive} NAME_WE)
  pl_test(simulator/founded_by_${name} sh -c "tar -C $TMPDIR -xzf $1 && $0 5 0 $TMPDIR/data"
          $<TARGET_FILE:shard_simulator> ${archive})
endforeach()

# Faults of the engine that need a whole cluster to show. Each starts at the seed that is given, or at 1.
function(pl_shard_simulator_mutant name)
  set(first_seed 1)
  if(ARGC GREATER 1)
    set(first_seed ${ARGV1})
  endif()
  pl_mutant_program(shards_${name} shard_simulator $<TARGET_OBJECTS:planted_${name}>)
  pl_must_fail(shards_${name} shards_${name} 1000 ${first_seed})
endfunction()
pl_shard_simulator_mutant(stored_is_committed)
pl_shard_simulator_mutant(cut_ignored)
pl_shard_simulator_mutant(end_is_applied 4) # an earlier seed stops at an assertion of the server
pl_shard_simulator_mutant(no_journal_sync)
pl_shard_simulator_mutant(read_before_whole)
pl_shard_simulator_mutant(vote_trimmed)
pl_shard_simulator_mutant(cut_is_undone)
pl_shard_simulator_mutant(follower_starts_ahead)
foreach(name reply_unconfirmed late_reader_shares_round)
  pl_mutant_program(${name} shard_simulator $<TARGET_OBJECTS:planted_${name}>)
  pl_must_fail(${name} ${name} 1000 1)
endforeach()

pl_wrapping_program(shards_late_counts shard_simulator mutant.c PL_MUTANT_LATE_COUNTS pl_shard_complete_copy pl_shard_take_copy)
pl_must_fail(shards_late_counts shards_late_counts 1000 1)

# Several such databases, which share a global table.
add_executable(region_simulator region_test.c region_run.c region_nodes.c region_truth.c ring_nodes.c ring_copies.c ${machines})
target_include_directories(region_simulator PRIVATE ${CMAKE_SOURCE_DIR}/tests)
target_link_libraries(region_simulator PRIVATE pl_daemon)
target_link_options(region_simulator PRIVATE ${machines_link_options})
pl_test(simulator/regions region_simulator)
pl_test(simulator/region_clocks region_simulator --clocks)
pl_test(simulator/region_founding region_simulator --founding)
pl_test(simulator/region_unseen_tombstone region_simulator --clocks 1 1798587429037483)
pl_test(simulator/region_refused_beside_accepted_add region_simulator --clocks 1 787)
pl_test(simulator/region_refused_after_joining region_simulator --clocks 1 1799093960868885)

pl_test(simulator/stages_of_shards shard_simulator 20 1 ENV PL_STAGES=1)
pl_test(simulator/stages_of_ring ring_simulator 8 1 ENV PL_STAGES=1)
pl_test(simulator/stages_of_archive ring_simulator --archive 4 1 ENV PL_STAGES=1)

pl_test_with_runs(simulator/shards 4096 shard_simulator 40 1)
pl_test_with_runs(simulator/ring 4096 ring_simulator 20 1)
pl_test_with_runs(simulator/regions 4096 region_simulator 100 1)

# Errors in the replication of global tables.
function(pl_region_simulator_mutant name)
  pl_mutant_program(regions_${name} region_simulator $<TARGET_OBJECTS:planted_${name}>)
  pl_must_fail(${name} regions_${name} 2000 1)
endfunction()
pl_region_simulator_mutant(wall_clock_only)
pl_region_simulator_mutant(no_tie_break)
pl_region_simulator_mutant(pulls_without_window)
pl_region_simulator_mutant(channels_never_idle)
pl_region_simulator_mutant(no_passing_on)
pl_region_simulator_mutant(no_clock_floor)
pl_mutant(unchanged_without_version version_test)
pl_mutant(expiry_with_new_time version_test)
pl_region_simulator_mutant(purge_by_age)
pl_region_simulator_mutant(absent_tombstone_dropped)
pl_region_simulator_mutant(seen_has_parent_only)
pl_region_simulator_mutant(restored_goes_on)
pl_mutant(clock_floor_not_sent version_test)
pl_mutant(writes_while_copying version_test)
pl_region_simulator_mutant(pull_unconfirmed)
pl_region_simulator_mutant(acknowledged_when_sent)
pl_region_simulator_mutant(copying_unknown)
pl_mutant(horizon_unchecked version_test)
pl_mutant(before_write_on_received version_test)
pl_region_simulator_mutant(trigger_on_received)
pl_region_simulator_mutant(position_without_page)
pl_region_simulator_mutant(pull_during_cleanup)
pl_mutant(page_passes_lock cross_group_test)
# The search begins at a seed that has shown the error, which only saves time.
function(pl_clock_simulator_mutant name seed)
  pl_mutant_program(regions_${name} region_simulator $<TARGET_OBJECTS:planted_${name}>)
  pl_must_fail(${name} regions_${name} --clocks 2000 ${seed})
endfunction()
pl_clock_simulator_mutant(clock_steps_unseen 204)
pl_clock_simulator_mutant(early_expiry_applied 70)
pl_clock_simulator_mutant(expiry_without_image 856)
pl_clock_simulator_mutant(kept_not_revived 178)
pl_mutant(expiry_before_comparison version_test)
pl_mutant(history_clock_not_loaded history_test)
pl_mutant(history_floor_ignored history_test)
pl_mutant(history_trimmed_under_restore history_test)
pl_mutant(restore_passes_lock cross_group_test)
pl_mutant(commit_time_forgotten cross_group_test)
pl_mutant(leaving_over_lock cross_group_test)
pl_region_simulator_mutant(leaving_at_once)
pl_region_simulator_mutant(mark_unchecked)
pl_region_simulator_mutant(run_never_ends)
pl_region_simulator_mutant(copy_believed)
pl_region_simulator_mutant(old_token_sent)
pl_region_simulator_mutant(settings_as_one)
pl_region_simulator_mutant(sequences_restart)
