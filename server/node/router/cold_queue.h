/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_ROUTER_COLD_QUEUE_H
#define PL_NODE_ROUTER_COLD_QUEUE_H

#include "engine/execute/cold.h"

/**
 * An operation is *cold* if the pages of its items are not in the page cache. It would stop its I/O thread or its shard, and
 * all other requests there, until the disk has answered. So the router sets it aside, while a loader reads those pages
 * (node/replica/cold_loader.h), and then runs it again:
 *
 *     prepare ─▸ cold? ─ no ─▸ run
 *                  └ yes ┄▸ the loader reads ┄▸ `op->resume` ─▸ run
 *
 * If pages are evicted again before it runs, it waits for them where it is. Operations behind a cold one in its sequence are set aside too, and all of them resume in order.
 *
 * A consistent read in a cluster is set aside in the same way, until a majority has confirmed the lead. If it is cold too, it is
 * loaded first.
 */

enum { PL_COLD_WAIT_S = 30 };

/** Of a cold operation, in its arena. */
struct pl_cold_state {
    struct pl_operation *next; /* in its sequence */
    uint32_t generation;       /* of the router's replica */
    bool is_loading;
    bool is_unconfirmed;
    uint64_t reply_term; /* not 0: it has its reply from this term, and only waits for the confirmation */
    int rc;              /* if not 0, it fails with this instead of running */
    struct pl_rehearsal *rehearsal; /* that the loader must finish; may be NULL */
    uint64_t deadline_ms; /* for that, as pl_machine_uptime_ms() counts. Then `rc` is PL_EOVERLOAD */
    uint32_t range_count; /* at most PL_STORE_LOAD_MAX */
    struct pl_store_range ranges[];
};

/** What one router has set aside. Zeroes are a new one. */
struct pl_cold_queue {
    struct pl_cold_alert alert;
    uint32_t loading_weight; /* this bounds the replies that become due at once */
};

/** True if `op` has to be given to pl_cold_queue_add(). That is rare while the store is cached. */
static inline bool pl_cold_queue_is_due(struct pl_cold_queue *cold_queue, const struct pl_operation *op)
{
    return op->resume != NULL && (pl_cold_alert_is_due(&cold_queue->alert) ||
                                  (op->sequence != NULL && op->sequence->first != NULL));
}

/**
 * Set aside a prepared operation if it is cold, or behind a cold one: then `op->cold` is set. If that is loading, the caller
 * must hand the operation to the loader. `snapshot` may be NULL. PL_ENOMEM: it can neither run now nor be set aside.
 */
int pl_cold_queue_add(struct pl_cold_queue *cold_queue, struct pl_snapshot *snapshot,
                      uint32_t partition_count, struct pl_operation *op);

/** The same, but it is set aside in any case, with `is_unconfirmed`. */
int pl_cold_queue_add_unconfirmed(struct pl_cold_queue *cold_queue, struct pl_snapshot *snapshot,
                                  uint32_t partition_count, struct pl_operation *op);

/** Would a prepared operation without children be set aside, if it had `resume`? After true, the next ones are all looked at. */
bool pl_cold_queue_is_cold(struct pl_cold_queue *cold_queue, struct pl_snapshot *snapshot,
                           uint32_t partition_count, struct pl_operation *op);

/** Set aside an operation without a sequence, whose cold ranges the caller has found. False: no memory, so it must run now. */
bool pl_cold_queue_add_ranges(struct pl_cold_queue *cold_queue, struct pl_operation *op,
                              const struct pl_store_range *ranges, uint32_t count);

/** `op` is back from the loader. */
void pl_cold_queue_loaded(struct pl_cold_queue *cold_queue, struct pl_operation *op);

/** `op` waits for nothing of its own any more. Calls `resume` of the operations that may run now. */
void pl_cold_queue_resume(struct pl_operation *op);

/** For a thread that may wait for the disk itself. `note` is called before and after each wait, and can refuse it by returning false before. */
struct pl_disk_wait {
    bool (*note)(void *context, bool begins);
    void *context;
};

/**
 * Instead of setting a prepared operation aside, read its cold pages and those of its children here. Call it if the alert is due.
 * PL_EOVERLOAD: the wait was refused.
 */
int pl_cold_queue_wait(struct pl_cold_queue *cold_queue, struct pl_snapshot *snapshot,
                       uint32_t partition_count, struct pl_operation *op, const struct pl_disk_wait *wait);

#endif
