# When each test runs, and what it needs of the machine. A name that ends in / stands for a directory, and the longest name wins.
#
# GROUPS     core        ./dev test               at its quick size, optimized
#            quick       ./dev test --ci          at its quick size, with AddressSanitizer and UndefinedBehaviorSanitizer
#            ci          ./dev test --ci          at its quick size, optimized
#            slow        ./dev test --long        as `quick`, for tests that CI has no time for
#            long        ./dev test --long        at its full size, optimized
#            threads     ./dev test --long        at its quick size, with ThreadSanitizer
#            extended    ./dev campaign extended  at its full size, optimized
#            planted     ./dev release            a planted bug, optimized
#            upgrades    ./dev test --group upgrades: only the tests that start the previous release
#            A test's source changes its groups:
#            - With a larger size, a test of `core`, `quick` or `slow` is also in `long`, unless it is in `extended`.
#            - With a larger size or PL_PREVIOUS, a test of `ci` moves to `long`, unless its row names both.
#            - If it uses Python, Node.js or lua-cjson, a test of `core` moves to `quick`.
#            - The mark #threads adds `threads`, and PL_PREVIOUS adds `upgrades`.
# RELEASE    sanitized   ./dev release            at its full size, with the sanitizers of `quick`
#            optimized   ./dev release            at its full size, optimized
#            none                                 neither of them
#            By its times in tests/times.tsv, a slow test of `sanitized` moves to `optimized`, and to `shortened` for its quick size with sanitizers.
# WEIGHT     the tenths of a core that the queue reserves for it
# SECONDS    about how long it takes. The longest tests start first, by their times in tests/times.tsv, or else by this
# DEADLINE   the seconds after which it has failed. Slower builds multiply them by PL_TIME_FACTOR
# ALONE      no other test runs beside it
# IN_MEMORY  its files are in memory, because a disk that other tests keep busy can stall for longer than an election takes
# NICE       it only computes, so it runs at the lowest priority

pl_schedule(/ GROUPS quick RELEASE sanitized WEIGHT 4 SECONDS 1 DEADLINE 900)

# The core tier has only the packages in core_test_packages of ./dev. The rows for crash/ and cluster/ add to it.
pl_schedule(unit/base/ unit/model/ lua/server/serve_spec lua/server/restart_spec lua/server/curl_spec GROUPS core quick)
pl_schedule(lua/data/ lua/scripts/ GROUPS core slow)

# Each allocation and each disk call fails in turn.
pl_schedule(fault/ GROUPS slow SECONDS 10)

# Histories of a server that is killed again and again.
pl_schedule(consistency/ GROUPS slow)

# Lint starts first, because its results are wanted early.
pl_schedule(lint/ SECONDS 1000)
pl_schedule(lint/clang-tidy-changed GROUPS long NICE WEIGHT 1 DEADLINE 3600)
pl_schedule(lint/clang-tidy GROUPS extended NICE WEIGHT 1 DEADLINE 3600)

# One process or one server, but too slow for CI.
pl_schedule(unit/engine/history_test unit/storage/planner_spread_test dynamo/dax/
            lua/cli/backup_spec lua/cli/export_spec lua/cli/import_spec lua/cli/offline_backup_spec lua/cli/terminal_spec
            lua/data/recovery_life_spec lua/repository/examples_spec
            lua/scripts/rebuild_spec lua/scripts/trigger_kill_spec lua/server/cache_line_spec lua/server/clients_spec
            lua/server/sorted_runs_spec lua/server/tls_spec dynamo/local/runners
            GROUPS long SECONDS 30)
pl_schedule(lua/cli/import_sort_spec lua/cli/direct_fill_spec GROUPS long SECONDS 60)
pl_schedule(lua/server/cold_spec GROUPS long SECONDS 60)
pl_schedule(unit/node/cold_reads_test GROUPS long SECONDS 10)
pl_schedule(lua/server/clients_spec_without_uring lua/server/tls_spec_without_uring GROUPS long SECONDS 30)
pl_schedule(dynamo/equivalence/ lua/client/client_values_spec GROUPS quick long)
pl_schedule(lua/cli/bucket_servers_spec GROUPS long SECONDS 40)
pl_schedule(lua/repository/chart_spec GROUPS long SECONDS 40) # too long for CI, which has no Helm
pl_schedule(lua/repository/site_spec GROUPS long SECONDS 40) # too long for CI, which has no MkDocs
pl_schedule(lua/server/webhooks_spec GROUPS long SECONDS 20)
pl_schedule(lua/server/webhook_connections_spec GROUPS long SECONDS 40) # too long for CI, which has no nginx
pl_schedule(lua/scripts/task_spec_with_newest_libcurl lua/server/webhooks_spec_with_newest_libcurl
            lua/server/webhook_connections_spec_with_newest_libcurl dynamo/copy/client_with_newest_libcurl
            dynamo/copy/copy_with_newest_libcurl dynamo/copy/evidence_with_newest_libcurl GROUPS long SECONDS 40)
pl_schedule(lua/cli/bucket_spec SECONDS 30)
pl_schedule(lua/cli/top_spec lua/ring/ring_lagging_group_spec lua/scripts/slow_function_spec SECONDS 10)
pl_schedule(lua/cli/archive_s3_spec GROUPS long SECONDS 40)
pl_schedule(dynamo/copy/ dynamo/lambda/ GROUPS long WEIGHT 2 SECONDS 50 IN_MEMORY)
pl_schedule(dynamo/copy/copy GROUPS slow)
pl_schedule(dynamo/copy/kills dynamo/copy/faults SECONDS 100)
pl_schedule(lua/cli/archive_spec GROUPS slow SECONDS 30)
pl_schedule(lua/cli/archive_faults_spec SECONDS 30)
pl_schedule(lua/cli/archive_evidence_spec SECONDS 30)
pl_schedule(lua/server/damaged_store_spec lua/server/client_memory_spec GROUPS slow SECONDS 30)
pl_schedule(lua/server/space_spec GROUPS slow SECONDS 30)
pl_schedule(lua/server/compression_spec GROUPS slow SECONDS 20)
pl_schedule(lua/repository/docs_spec SECONDS 60)
pl_schedule(lua/repository/release_run_spec GROUPS long SECONDS 40)
pl_schedule(lua/repository/formats_spec GROUPS ci long SECONDS 30)
pl_schedule(lua/repository/frozen_spec GROUPS ci long SECONDS 60 IN_MEMORY)
pl_schedule(lua/cluster/upgrade_outdated_spec WEIGHT 10 SECONDS 200 DEADLINE 1800) # it may have to build its old server
pl_schedule(lua/repository/rocks_spec GROUPS quick extended)

# Tests in C that start threads.
pl_schedule(unit/base/sleeper_test unit/base/sorter_test unit/model/allowance_test GROUPS core quick threads)
pl_schedule(unit/storage/store_test unit/storage/journal_threads_test unit/storage/state_threads_test
            unit/node/hot_keys_test unit/node/node_member_test unit/node/node_test unit/node/node_threads_test
            unit/node/replica_set_test unit/daemon/node_peers_test unit/daemon/peers_test unit/daemon/peers_strangers_test
            protocol/http_connection_test protocol/migration_test protocol/forwarding_test protocol/rpc_server_test
            GROUPS quick threads)

# Several nodes, which mostly wait.
pl_schedule(lua/cluster/ lua/ring/ lua/regions/ lua/repository/cluster_docs_spec dynamo/cluster/ dynamo/permissions/matrix
            GROUPS long WEIGHT 2 SECONDS 20 IN_MEMORY)
pl_schedule(lua/cluster/ lua/ring/ lua/regions/ GROUPS ci)
pl_schedule(dynamo/cluster/browser dynamo/cluster/browser_proxy dynamo/cluster/cache_histories dynamo/cluster/follower
            dynamo/cluster/groups dynamo/cluster/regions dynamo/cluster/spare dynamo/permissions/matrix lua/ring/ring_space_spec
            WEIGHT 4 SECONDS 120)
pl_schedule(lua/scripts/large_transaction_spec GROUPS ci slow WEIGHT 4 SECONDS 40 IN_MEMORY)
pl_schedule(lua/scripts/trigger_order_spec GROUPS ci long slow WEIGHT 4 SECONDS 40 IN_MEMORY)
pl_schedule(lua/scripts/trigger_once_spec lua/ring/ring_acknowledged_spec GROUPS ci slow WEIGHT 4 SECONDS 40 IN_MEMORY)
pl_schedule(lua/data/unique_lookup_spec lua/data/unique_waits_spec GROUPS ci slow SECONDS 25 IN_MEMORY)
pl_schedule(lua/cluster/cluster_first_start_spec lua/cluster/cluster_one_command_spec SECONDS 270)
pl_schedule(lua/server/platform_spec GROUPS long SECONDS 15)
pl_schedule(dynamo/cluster/browser_arena dynamo/cluster/browser_chat dynamo/cluster/browser_site SECONDS 40) # too long for CI, which has no browser
pl_schedule(dynamo/packages/install GROUPS long SECONDS 40) # too long for CI, which has no pip
pl_schedule(dynamo/packages/balancers dynamo/packages/gunicorn dynamo/packages/runtimes GROUPS long SECONDS 70) # CI has none of these servers
pl_schedule(dynamo/packages/held dynamo/packages/upgrade GROUPS long WEIGHT 6 SECONDS 200 DEADLINE 1800 IN_MEMORY)
pl_schedule(lua/client/client_deadline_spec SECONDS 12)
pl_schedule(dynamo/packages/ring GROUPS long WEIGHT 10 SECONDS 90 IN_MEMORY)
pl_schedule(dynamo/cluster/own_writes WEIGHT 4 SECONDS 60)
pl_schedule(dynamo/cluster/waiting_workers WEIGHT 8 SECONDS 90)
pl_schedule(lua/server/wait_spec lua/scripts/generated_writes_spec SECONDS 30 IN_MEMORY)
pl_schedule(lua/scripts/lua_faults_spec SECONDS 10)
pl_schedule(lua/scripts/failing_project_spec SECONDS 20)
pl_schedule(lua/server/guest_spec SECONDS 30)
pl_schedule(lua/server/sockets_spec SECONDS 10)
pl_schedule(lua/server/diagnosis_spec SECONDS 15 IN_MEMORY)
pl_schedule(lua/ring/ring_job_results_spec GROUPS long SECONDS 90)
pl_schedule(lua/ring/ring_tokens_spec lua/ring/fill_progress_spec GROUPS long SECONDS 60)
pl_schedule(lua/ring/ring_migration_upgrade_spec lua/ring/trigger_upgrade_spec SECONDS 40)
pl_schedule(lua/ring/ring_texts_spec SECONDS 40)
pl_schedule(lua/ring/ring_unique_spec lua/ring/ring_unique_values_spec GROUPS long WEIGHT 4 SECONDS 60)
pl_schedule(compatibility/ GROUPS long WEIGHT 6 SECONDS 300 DEADLINE 1800)
pl_schedule(compatibility/server GROUPS ci)

# Generated programs need the sanitizers to find a read of freed memory.
pl_schedule(lua/generated/server_spec SECONDS 15 IN_MEMORY)
pl_schedule(lua/generated/embedded_spec GROUPS slow SECONDS 10 IN_MEMORY)
pl_schedule(lua/generated/ring_spec GROUPS slow WEIGHT 8 SECONDS 60 IN_MEMORY)

# Every promise with every operation. Each column, and each probe's own test, starts two servers.
pl_schedule(lua/promises/promises_spec GROUPS ci long WEIGHT 6 SECONDS 60 DEADLINE 1800 IN_MEMORY)
pl_schedule(lua/promises/probes_spec GROUPS long WEIGHT 4 SECONDS 300 DEADLINE 1800 IN_MEMORY)
pl_schedule(lua/promises/upgrade_spec GROUPS long SECONDS 10 IN_MEMORY)

# It demands progress of eight processes whose TLS handshakes come in bursts. Without spare CPU time, those delay their heartbeats.
pl_schedule(everything GROUPS long WEIGHT 14 SECONDS 200)

# Real nodes under faults. Those that run alone allow no election but the ones that they cause.
pl_schedule(cluster/ GROUPS long WEIGHT 8 SECONDS 60 IN_MEMORY)
pl_schedule(cluster/few_kills cluster/few_histories GROUPS quick WEIGHT 4)
pl_schedule(cluster/few_kills GROUPS core quick)
pl_schedule(cluster/kills cluster/order cluster/moves disturbed GROUPS long ALONE)

# Simulated clusters and power losses. Their campaigns try many more seeds.
pl_schedule(simulator/ crash/ GROUPS long WEIGHT 5 SECONDS 10 DEADLINE 1800)
pl_schedule(simulator/consensus simulator/shards simulator/ring simulator/ring_uneven simulator/ring_large simulator/ring_unique simulator/ring_scans simulator/ring_deposed simulator/ring_schedule simulator/regions simulator/region_clocks GROUPS slow extended)
pl_schedule(crash/stages crash/stages_compressed SECONDS 25)
pl_schedule(crash/journal_powerloss GROUPS core quick extended)
pl_schedule(crash/engine_powerloss GROUPS quick extended)
pl_schedule(simulator/ring_archive simulator/region_unseen_tombstone simulator/region_refused_beside_accepted_add
            simulator/region_refused_after_joining GROUPS slow)
pl_schedule(crash/engine_powerloss_concurrent GROUPS sanitized) # in no tier

# Some of the planted bugs are races, which show sooner when each test has a core.
pl_schedule(mutant/ GROUPS planted WEIGHT 10 DEADLINE 1800)

# ./dev release runs these without sanitizers too, because some of their checks need that: limits of memory, or the system's Lua.
pl_schedule(lua/server/client_memory_spec lua/server/compression_spec lua/server/guest_spec lua/repository/install_spec
            lua/scripts/lua_faults_spec lua/scripts/generated_lua_spec unit/storage/store_test unit/daemon/cache_test
            RELEASE sanitized optimized)
# A race that shows only at full speed gets fewer tries with sanitizers.
pl_schedule(cluster/order cluster/moves RELEASE sanitized optimized)
# These need spare CPU time, which sanitizers do not leave on two cores. cluster/few_kills runs the program of the first with them.
pl_schedule(cluster/kills disturbed everything RELEASE optimized)
# Their hundreds of seeds would take ten minutes with sanitizers. Other tests run the same programs with them, with fewer seeds.
pl_schedule(simulator/shards simulator/regions simulator/region_clocks simulator/ring_coverage RELEASE optimized)
# It takes minutes with sanitizers. The other stories have threads or runs with them.
pl_schedule(crash/story_threads_with_runs RELEASE optimized)
# It checks the probes, and promises_spec sends their requests to a server with sanitizers.
pl_schedule(lua/promises/probes_spec RELEASE optimized)
# These repeat a test with another libcurl, whose leaks are not ours.
pl_schedule(lua/scripts/task_spec_with_newest_libcurl lua/server/webhooks_spec_with_newest_libcurl
            lua/server/webhook_connections_spec_with_newest_libcurl dynamo/copy/client_with_newest_libcurl
            dynamo/copy/copy_with_newest_libcurl dynamo/copy/evidence_with_newest_libcurl RELEASE optimized)
# They check packages as users get them, without the sanitizers' libraries.
pl_schedule(lua/repository/package_spec lua/repository/rocks_spec RELEASE optimized)
# It plants its crashes by replacing a function of the C library, which the sanitizers replace too.
pl_schedule(lua/cluster/crash_spec RELEASE optimized)
# Other steps of a release contain these.
pl_schedule(mutant/ compatibility/ lint/clang-tidy-submitted RELEASE none)
# A release checks the files that it has changed, and the campaign `extended` all of them.
pl_schedule(lint/clang-tidy RELEASE none)
# With sanitizers, their full sizes can take half an hour.
pl_schedule(lua/generated/ lua/scripts/generated_programs_spec DEADLINE 1800)
