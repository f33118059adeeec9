/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_ROUTER_PARKING_H
#define PL_NODE_ROUTER_PARKING_H

#include "engine/execute/cold.h"

/**
 * An operation is *cold* if the pages of its items are not in the page cache. It would stop its I/O thread or its shard, and
 * all other requests there, until the disk has answered. So the router *parks* it, while a fetcher reads those pages
 * (node/replica/fetcher.h), and then runs it again:
 *
 *     prepare ─▸ cold? ─ no ─▸ run
 *                  └ yes ┄▸ the fetcher reads ┄▸ `op->resume` ─▸ run
 *
 * If pages are evicted again before it runs, it waits for them where it is. Operations behind a parked one in its sequence are parked too, and all of them resume in order.
 */

enum { PL_PARKING_WAIT_S = 30 };

/** Of a parked operation, in its arena. */
struct pl_parked {
    struct pl_operation *next; /* in its sequence */
    uint32_t generation;       /* of the router's replica */
    bool is_fetching;
    int rc;                         /* if not 0, it fails with this instead of running */
    struct pl_rehearsal *rehearsal; /* that the fetcher must finish; may be NULL */
    uint64_t deadline_ms; /* for that, as pl_machine_uptime_ms() counts. Then `rc` is PL_EOVERLOAD */
    uint32_t range_count; /* at most PL_STORE_FETCH_MAX */
    struct pl_store_range ranges[];
};

/** What one router has parked. Zeroes are a new one. */
struct pl_parking {
    struct pl_cold_alert alert;
    uint32_t fetching_weight; /* this bounds the replies that become due at once */
};

/** True if `op` has to be given to pl_parking_add(). That is rare while the store is cached. */
static inline bool pl_parking_is_due(struct pl_parking *parking, const struct pl_operation *op)
{
    return op->resume != NULL &&
           (pl_cold_alert_is_due(&parking->alert) || (op->sequence != NULL && op->sequence->first != NULL));
}

/**
 * Park a prepared operation if it is cold, or behind a parked one: then `op->parked` is set. If that is fetching, the caller
 * must hand the operation to the fetcher. `snapshot` may be NULL. PL_ENOMEM: it can neither run now nor be parked.
 */
int pl_parking_add(struct pl_parking *parking, struct pl_snapshot *snapshot, uint32_t partition_count,
                   struct pl_operation *op);

/** Would a prepared operation without children be parked, if it had `resume`? After true, the next ones are all looked at. */
bool pl_parking_is_cold(struct pl_parking *parking, struct pl_snapshot *snapshot, uint32_t partition_count,
                        struct pl_operation *op);

/** Park an operation without a sequence, whose cold ranges the caller has found. False: no memory, so it must run now. */
bool pl_parking_add_ranges(struct pl_parking *parking, struct pl_operation *op,
                           const struct pl_store_range *ranges, uint32_t count);

/** `op` is back from the fetcher. Calls `resume` of the operations that may run now. */
void pl_parking_fetched(struct pl_parking *parking, struct pl_operation *op);

/** For a thread that may wait for the disk itself. `note` is called before and after each wait, and can refuse it by returning false before. */
struct pl_disk_wait {
    bool (*note)(void *context, bool begins);
    void *context;
};

/**
 * Instead of parking a prepared operation, read its cold pages and those of its children here. Call it if the alert is due.
 * PL_EOVERLOAD: the wait was refused.
 */
int pl_parking_wait(struct pl_parking *parking, struct pl_snapshot *snapshot, uint32_t partition_count,
                    struct pl_operation *op, const struct pl_disk_wait *wait);

#endif
