/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_RUN_SLOTS_H
#define PL_NODE_WORKER_RUN_SLOTS_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

/**
 * Limits how many runs of a pool compute at once. There are --trigger-threads *ordinary* slots, and one more for a short run
 * (limited_run.h). A run that waits for the disk *lends* its slot, so that another thread can begin a run meanwhile:
 *
 *     take ─▸ running ─▸ release
 *              │   ▴
 *           lend   take back
 *              ▾   │
 *             waiting
 *
 * A run takes its slot back even if that is in use, so for a while there can be more runs than slots. Short runs end soon. But many long
 * ones would slow each other down until they exceed their time limit. So only one ordinary run more than there are such slots may
 * continue. The others wait, and go before new runs.
 *
 * The pool's lock must be held for all calls except init and deinit.
 */
enum pl_slot_kind { PL_SLOT_ORDINARY, PL_SLOT_SHORT, PL_SLOT_KINDS };
enum { PL_LENT_SLOTS_MAX = 32 };

struct pl_run_slots {
    pthread_mutex_t *lock;
    void (*lent)(struct pl_run_slots *slots); /* a slot has become free, but its thread has not */
    uint32_t ordinary_count;

    uint32_t running[PL_SLOT_KINDS], waiting[PL_SLOT_KINDS];
    uint32_t resuming; /* of the waiting ordinary runs, those that only wait for a slot */
    pthread_cond_t may_resume;
};

void pl_run_slots_init(struct pl_run_slots *slots, uint32_t ordinary_count, pthread_mutex_t *lock,
                       void (*lent)(struct pl_run_slots *slots));
void pl_run_slots_deinit(struct pl_run_slots *slots);

/** How many more runs of this kind may begin now. A short run may also use a free ordinary slot. */
uint32_t pl_run_slots_free(const struct pl_run_slots *slots, enum pl_slot_kind kind);

/** True if each free ordinary slot is only lent. A short call that takes one should give it back soon. */
bool pl_run_slots_are_borrowed(const struct pl_run_slots *slots);

static inline uint32_t pl_run_slots_waiting(const struct pl_run_slots *slots)
{
    return slots->waiting[PL_SLOT_ORDINARY] + slots->waiting[PL_SLOT_SHORT];
}

/** The runs that have begun and not ended. Each has a thread. */
static inline uint32_t pl_run_slots_under_way(const struct pl_run_slots *slots)
{
    return slots->running[PL_SLOT_ORDINARY] + slots->running[PL_SLOT_SHORT] + pl_run_slots_waiting(slots);
}

void pl_run_slots_take(struct pl_run_slots *slots, enum pl_slot_kind kind);
void pl_run_slots_release(struct pl_run_slots *slots, enum pl_slot_kind kind);

/** False: PL_LENT_SLOTS_MAX are lent already, so the run keeps its slot. */
bool pl_run_slots_lend(struct pl_run_slots *slots, enum pl_slot_kind kind);

/** An ordinary run may wait here, without the lock, until other runs end or lend their slots. Their time limits bound that. */
void pl_run_slots_take_back(struct pl_run_slots *slots, enum pl_slot_kind kind);

#endif
