/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MAINTENANCE_BACKFILL_H
#define PL_ENGINE_MAINTENANCE_BACKFILL_H

#include "base/logger.h"
#include "engine/execute/writer.h"
#include "engine/maintenance/duplicates.h"
#include "engine/maintenance/finished.h"
#include "engine/maintenance/sorted_fill.h"
#include "engine/maintenance/stopped_fills.h"
#include "engine/maintenance/walk.h"
#include "engine/records/change.h"
#include "engine/records/collection.h"
#include "engine/records/left_out.h"

/**
 * Adds a table's existing items to a new index, to the expiries of a new TTL attribute, or to the versions of a table that
 * has become global, and then activates that in the catalog. After an interruption it starts again and skips what is there. In a cluster, where the leader may
 * change at any time, it continues at its bookmark (bookmark.h).
 *
 * A rebuild is the same walk over a readable index whose function has changed. It replaces each item's entry as a write of
 * that item would, so the index never has two entries for an item, and an entry that stays the same is not written.
 * A refill (pl_index_is_refilling()) is a rebuild too.
 *
 * The entries of a global index lie anywhere, so its walk only collects them, and they are stored in their own order when the walk
 * is over or the sorter is full (sorted_fill.h). The bookmark then moves only after each such portion.
 *
 * A restore (restore.h) is run as a backfill too, and goes before the others.
 *
 * The first step must wait until all writes from before the index's creation are applied. Later writes update the
 * index themselves.
 */
struct pl_backfill_options {
    struct pl_left_out *left_out;     /* receives the items that the index cannot take */
    struct pl_stopped_fills *stopped; /* receives the item at which a backfill stops */
    const struct pl_logger *logger;
    struct pl_sorter_options sorting;
    bool keeps_bookmark;
};

struct pl_backfill {
    struct pl_backfill_options options;
    uint32_t fill_id; /* pl_index_fill_id(), or the id of the expiries, versions or restore */
    bool has_kept;    /* some of the failed items have kept their old entries */
    bool has_warned;  /* of an entry that the index does not get */
    bool is_restore;
    bool must_stop;                      /* `stopped` has the item, and the catalog may not know of it yet */
    uint32_t index_id;                   /* 0: no index is filled, or no step has run */
    struct pl_walk walk;                 /* over the table's items */
    struct pl_collection_count counting; /* the collection that must be counted before the walk continues */
    uint64_t failed;                     /* items that the index could not take */
    uint64_t failed_before;              /* those of them in earlier partitions */
    struct pl_duplicate_search duplicates; /* of a unique index, after `walk` */
    struct pl_sorted_fill *sorted;         /* the entries of this portion; NULL: there is none */
    uint64_t done_before_portion;          /* of `walk` */
};

/**
 * Start the first backfill that the catalog asks for. False: there is none. An index whose function is not loaded is
 * skipped, and so is what is `finished`. `job` must be zeroes, as pl_backfill_deinit() leaves it.
 */
bool pl_backfill_begin(struct pl_backfill *job, const struct pl_backfill_options *options,
                       const struct pl_finished *finished, const struct pl_writer *writer);

void pl_backfill_deinit(struct pl_backfill *job);

/**
 * Work for a few milliseconds, or less if clients are active (`is_busy`). The view must be renewed. Returns a result of step.h, and
 * PL_STEP_FINISHES when the backfill is over, or this group's part of it. After an error the step may be repeated. PL_ESCRIPT: its
 * function is no longer loaded.
 */
int pl_backfill_step(struct pl_backfill *job, struct pl_writer *writer, bool is_busy);

/** While this is true, call pl_backfill_note() for each effect, before it is shown in the view's overlay. */
static inline bool pl_backfill_listens(const struct pl_backfill *job)
{
    return job->counting.active || job->sorted != NULL;
}

void pl_backfill_note(struct pl_backfill *job, const struct pl_write_view *view,
                      const struct pl_effect *effect);

/** Delete the file of the collected entries, if the disk needs its space. They are then collected again. */
void pl_backfill_make_room(struct pl_backfill *job);

struct pl_fill_progress pl_backfill_progress(const struct pl_backfill *job);

#endif
