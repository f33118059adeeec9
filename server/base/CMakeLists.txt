add_library(pl_base STATIC arena.c block.c bytes.c clock.c clock_leaps.c config_file.c crash.c timed_wait.c descriptors.c error.c feature.c folder.c hash_table.c histogram.c invariant.c logger.c machine.c owner.c pace.c process.c prometheus.c settings.c sleeper.c sorter.c text.c timestamp.c trusted_clock.c)
target_link_libraries(pl_base PRIVATE PkgConfig::XXHASH Threads::Threads)
