/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MAINTENANCE_DUPLICATES_H
#define PL_ENGINE_MAINTENANCE_DUPLICATES_H

#include "engine/execute/writer.h"
#include "engine/maintenance/step.h"
#include "engine/maintenance/walk.h"
#include "engine/records/left_out.h"

/**
 * The end of a unique index's backfill or rebuild: a walk over its entries, which logs and marks the shared values (engine/execute/unique.h).
 *
 * Once all items have their entries, no new write can add a duplicate. A transaction across groups that is already prepared still can.
 * If it is older than the index, it has not even locked its values, so another may be prepared with the same ones until it is
 * resolved. Therefore the walk first waits twice for the transactions that hold locks.
 *
 * A global index needs no walk, because its shared values are counted (engine/records/claim.h). Its fill ends when those transactions
 * are resolved, and all entries have arrived that they, the backfill and other writes have queued.
 */
struct pl_duplicate_search {
    uint32_t waits_done;
    bool is_waiting, has_awaited_queues;
    bool marks;                 /* the database has PL_FEATURE_RELEASE_8 */
    struct pl_priority awaited; /* the youngest transaction of the present wait */
    struct pl_walk walk;
    uint64_t found; /* entries */
    uint64_t next_report_ns;
};

/**
 * `search` begins as zeroes; free its `walk` in the end. Returns as pl_backfill_step(). If it finds duplicates and cannot mark them,
 * it lists them, and asks for the end of the backfill (`stop_fill` of the writer), which may free `table`.
 */
int pl_duplicate_search_step(struct pl_duplicate_search *search, struct pl_writer *writer,
                             const struct pl_table *table, const struct pl_index *index,
                             struct pl_left_out *list);

#endif
