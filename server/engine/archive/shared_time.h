/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_ARCHIVE_SHARED_TIME_H
#define PL_ENGINE_ARCHIVE_SHARED_TIME_H

#include <stdatomic.h>
#include <stdint.h>

/**
 * A group's time for the archive (engine/shard/archive/stamps.h), which its leader shares with the threads that carry the requests of
 * workers. None of the group's stamps is later, and its next change is not earlier. Any thread may use it.
 */
struct pl_shared_time {
    _Atomic int64_t ms; /* 0: the group does not stamp. Only its shard changes this to or from 0 */
};

static inline int64_t pl_shared_time_ms(const struct pl_shared_time *time)
{
    return atomic_load(&time->ms);
}

/** Advance the time to `ms`, unless it is later already, or 0. */
static inline void pl_shared_time_raise(struct pl_shared_time *time, int64_t ms)
{
    int64_t known_ms = atomic_load(&time->ms);

    while (known_ms != 0 && known_ms < ms && !atomic_compare_exchange_weak(&time->ms, &known_ms, ms))
        continue;
}

#endif
