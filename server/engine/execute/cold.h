/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_COLD_H
#define PL_ENGINE_EXECUTE_COLD_H

#include "engine/records/front.h"
#include "model/operation.h"
#include "storage/store/cold_alert.h"
#include "storage/store/state.h"

/**
 * Finds and loads the pages that a prepared operation will read, if they are not in the page cache. Nothing here changes the operation's
 * reply, and a failure counts as cached, so that the real read finds it. All functions end the snapshot's walk.
 */

/** The single store key that `op` itself reads, such as its token's, not counting its children. Its data is NULL if there is none, or no memory. */
struct pl_bytes pl_cold_key(struct pl_operation *op, uint32_t partition_count);

/**
 * The progress of a *rehearsal* of a QUERY, SCAN or RECORDS. That walks over the same records as the real read, but gives no rows, and
 * stops before a page that is not cached. It can go on from there later, on any thread and with any snapshot of the same state.
 */
struct pl_rehearsal {
    struct pl_key from; /* where it goes on */
    bool has_passed_from;
    bool has_begun;
    bool has_started_reads;  /* at the place where it has stopped */
    uint32_t started_leaves; /* see struct pl_page_probe */
    uint64_t row_count, size_bytes;
    struct pl_fronts *fronts; /* see pl_cold_check() */
};

/** What a cold rehearsal counts for pl_cold_alert_note(). */
enum { PL_REHEARSAL_READS = 8 };

bool pl_rehearsal_is_needed(const struct pl_operation *op);

/** Begin a rehearsal in `out`. True: it has stopped before cold pages. It neither reads from the disk nor waits. */
bool pl_rehearsal_begin(struct pl_snapshot *snapshot, uint32_t partition_count, const struct pl_operation *op,
                        struct pl_rehearsal *out);

/**
 * Wait for the pages that the last call has started to read, go on to the next cold ones, and start to read those. False: it has ended.
 * A thread can so keep the reads of many rehearsals under way. Of two calls at least one makes progress, even if pages are evicted at once.
 */
bool pl_rehearsal_load(struct pl_snapshot *snapshot, uint32_t partition_count, const struct pl_operation *op,
                       struct pl_rehearsal *rehearsal);

/**
 * True if an operation without children is cold. It looks only when `alert` is due, which is always after it has found one.
 * `fronts` are those that the real read will use to skip a queue's deleted rows, or NULL.
 */
bool pl_cold_check(struct pl_cold_alert *alert, struct pl_snapshot *snapshot, struct pl_fronts *fronts,
                   uint32_t partition_count, struct pl_operation *op);

#endif
