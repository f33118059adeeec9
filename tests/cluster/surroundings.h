/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_CLUSTER_SURROUNDINGS_H
#define PL_TESTS_CLUSTER_SURROUNDINGS_H

#include <stdatomic.h>
#include <stdint.h>

/**
 * What a real server takes for the world: a library that is preloaded into it (surroundings.c) moves its wall clock, gives its
 * disk a speed, stalls its threads, and leads its connections to other nodes through cables of the test. Server and test share this, in the file that
 * PL_SURROUNDINGS names. Zeroes change nothing. tests/disturbed/surrounded.mjs has the same layout.
 */
enum { SURROUNDINGS_DETOURS = 4 };

struct surroundings {
    _Atomic int64_t clock_ahead_ms;
    _Atomic uint32_t sync_us;            /* each sync takes so much longer */
    _Atomic uint32_t disk_mb_per_second; /* and the time for what its thread has written since the last one */
    _Atomic uint32_t disk_hangs;         /* writes and syncs do not begin */
    /* Who dials the one port on this machine gets to the other. Set before the start. */
    struct detour {
        uint16_t from, to;
    } detours[SURROUNDINGS_DETOURS];
    _Atomic uint32_t disk_full;     /* it reports no free space. Writes still succeed */
    uint16_t drawn_number;          /* by a node that joins, the first time. Set before the start. */
    uint16_t core_count;            /* on which it believes that it may run. Set before the start. */
    _Atomic uint32_t suspended_s;   /* added to the wall clock and the boot clock */
    _Atomic uint32_t slow_groups;   /* bit N % 32 stands for group N */
    _Atomic uint32_t group_sync_us; /* each sync of their journals takes so much longer */
    _Atomic uint32_t
        stall_us; /* each shard and I/O thread stops for so long at random points, for up to half of its time */
    _Atomic uint32_t holds_fetches; /* a thread that asks for cold pages waits until this is 0 again */
    _Atomic uint32_t lacks_threads; /* no new thread can be started, and standard error says so */
    _Atomic uint32_t
        skipped_s; /* added to the coarse monotonic clock, by which commands measure their waits */
};

#endif
