/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_PROFILE_H
#define PL_NODE_PROCEDURE_PROFILE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/**
 * What a procedure's recent calls say about where its next one should run. A direct run (engine/execute/direct.h) avoids
 * conflicts and round trips to the shard, but it takes the shard's time, while workers can use other cores.
 *
 *     credit   rises with each run that gains from being direct, or would have. A call runs directly while there is any
 *     debt     rises with each direct run that is abandoned. With too much of it, calls run on workers whatever the credit
 *
 * A short run that writes, or has a session, gains a little, because it spares the way through a worker. That does not outweigh an
 * abandoned run, which resets the module's variables. So the procedure runs directly only after a streak of such runs,
 * and each abandoned run makes the next streak longer.
 *
 * Every call lowers credit and debt, so the choice follows the load. Zeroes are a new profile. Any thread may use it.
 */
struct pl_profile {
    atomic_int credit, debt;
    atomic_int streak;   /* of such short runs */
    atomic_int setbacks; /* each doubles the streak that is needed */
};

enum pl_run_event {
    PL_RUN_GAINS,        /* it conflicted, read a write in flight, or needed a dry run */
    PL_RUN_IS_SHORT,     /* it was short, and wrote or had a session */
    PL_RUN_SUITS_WORKER, /* it was not short, or made a request that only a worker can make */
    PL_RUN_FITS,         /* a direct run came to its end */
    PL_RUN_NEEDS_WORKER, /* abandoned for a request that only a worker can make */
    PL_RUN_IS_LATE,      /* abandoned for lack of time or memory, which may not be its own fault */
    PL_RUN_IS_LONG,      /* abandoned for too much work */
};

void pl_profile_note(struct pl_profile *profile, enum pl_run_event event);

/** An abandoned run needs a rollback of so many Lua values. Keep the procedure on workers for enough calls to outweigh that. */
void pl_profile_note_rollback(struct pl_profile *profile, uint32_t values);

/** Count a new call. True if the procedure has credit for it. */
bool pl_profile_take_credit(struct pl_profile *profile);

/** True if enough such short runs have followed each other. */
bool pl_profile_has_streak(const struct pl_profile *profile);

/** Whether a direct run is likely to come to its end. A call that has conflicted takes a greater risk. */
bool pl_profile_may_fit(const struct pl_profile *profile, bool has_conflicted);

void pl_profile_reset(struct pl_profile *profile);

#endif
