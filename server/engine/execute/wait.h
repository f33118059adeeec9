/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_WAIT_H
#define PL_ENGINE_EXECUTE_WAIT_H

#include "base/clock.h"
#include "base/list.h"
#include "model/call_wait.h"

#include <stdatomic.h>

/** A call whose runs have left more in its arena is interrupted instead of running again, which frees that memory. */
enum { PL_WAIT_USED_BYTES_MAX = 16 << 10 };

/** Of a node, which outlives its calls. */
struct pl_wait_counts {
    atomic_uint_fast64_t parked, wakeups, reloads;
};

/**
 * The state of a call that may wait (model/call_wait.h), from run to run. db:wait() fails the run with PL_EINPROGRESS, so the shard
 * checks its token and validates its reads as for any failure. Then the shard parks it (engine/shard/calls/parked_calls.h).
 */
struct pl_wait {
    struct pl_operation *call;
    struct pl_wait_counts *counts;
    struct pl_clock clock;
    uint64_t began_ns, deadline_ns;
    uint64_t reloads;  /* of `counts`, before the first run */
    size_t used_bytes; /* about what its runs have left in the call's arena */
    atomic_bool
        is_withdrawn; /* it is interrupted, instead of being parked or woken. Any thread may set this */
    bool (*_Atomic has_hung_up)(int socket); /* NULL: the client is not connected to this node */
    int client_socket;

    /* Of the last run. */
    uint64_t run_began_ns;
    int64_t began_ms; /* by the wall clock */
    int64_t until_ms; /* the argument of db:wait(); 0: none */
    bool is_wanted;   /* db:wait() has ended it */
    bool must_poll;   /* it has read something whose changes this shard does not notice */

    /* The shard's. */
    bool is_woken; /* it has not run since, so its PL_ECONFLICT is no conflict */
    bool was_woken;
    struct pl_list link, token_link; /* in its cohort, and among the calls with similar token hashes */
    uint64_t token_hash;
    uint64_t parked_ns;            /* when it was last parked */
    uint64_t total_parked_ns;      /* for how long it was parked so far */
    struct pl_digest cohort;       /* from which a watch has woken it */
    uint64_t watch_hash, watch_id; /* that has woken it, and awaits its outcome. An id of 0: none */
    uint64_t waker_hash;           /* of the partition key of that watch. 0: a time has woken it */

    uint32_t flow; /* among the woken ones of the queue that it is in (call_queue.h) */
};

/** Ask before a call runs again. The client's own thread may be too busy to have withdrawn it yet. This can take a system call. */
static inline bool pl_wait_has_lost_client(const struct pl_wait *wait)
{
    bool (*has_hung_up)(int socket) = wait->has_hung_up;

    return (has_hung_up != NULL && has_hung_up(wait->client_socket)) || atomic_load(&wait->is_withdrawn);
}

#endif
