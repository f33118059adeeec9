/* SPDX-License-Identifier: MIT */
#ifndef PL_SHARD_BACKGROUND_WORK_H
#define PL_SHARD_BACKGROUND_WORK_H

#include "base/clock.h"
#include "base/logger.h"
#include "partition/collection.h"
#include "partition/left_out.h"
#include "partition/write_view.h"
#include "script/script.h"
#include "shard/catalog.h"

/**
 * Long work on a running shard, in small steps between its writes. It fills a new index, or the expiries of a
 * new TTL attribute, from the items, and it sweeps the keyspaces of what was dropped. Each step makes
 * ordinary changes through the journal. After an interruption it begins again, and skips what is done
 * already. In a cluster, where leaders may change at any time, a backfill goes on at its bookmark (bookmark.h).
 *
 *     BACKFILL   every item of the table ─▸ its entry, unless it is there ─▸ index ACTIVE, or TTL on
 *     SWEEP      every record of the keyspace ─▸ deleted                  ─▸ garbage forgotten
 *
 * A backfill may only start when all writes from before the index's creation are applied. Later writes update
 * the index themselves.
 */
enum pl_background_work_kind { PL_BACKGROUND_NONE, PL_BACKGROUND_BACKFILL, PL_BACKGROUND_SWEEP };

struct pl_background_work {
    enum pl_background_work_kind kind;
    uint32_t table_id;                   /* BACKFILL */
    uint32_t fill_id;                    /* BACKFILL: the index's, or the expiries' */
    struct pl_keyspace space;            /* that is walked */
    uint32_t partition;                  /* where the walk is */
    struct pl_buf position;              /* the last key seen there; empty: none yet */
    struct pl_collection_count counting; /* the collection that must be counted before the filling goes on */
    uint64_t done;                       /* items or records so far */
    uint64_t failed;                     /* items that the index could not take */
    uint64_t failed_before;              /* of them, in partitions before this one */
};

/**
 * What a step needs from its caller. `append` makes one change of a partition; a result that is not 0 ends
 * the step.
 */
struct pl_background_context {
    int (*append)(void *state, uint16_t partition, struct pl_buf *change);
    void *state;
    const struct pl_write_view *view;
    uint32_t partition_count;
    struct pl_clock clock; /* for the capacity of a provisioned index */
    struct pl_script *script;
    struct pl_left_out *left_out; /* the items that a new index could not take */
    const struct pl_logger *logger;
    bool keeps_bookmark;
};

/**
 * Choose the next work that the catalog asks for. With `sweeps`, only work that makes the store smaller.
 * False: there is none. An index whose function is not in `script` (may be NULL) waits.
 */
bool pl_background_work_choose(struct pl_background_work *job, const struct pl_catalog *catalog,
                               struct pl_script *script, uint32_t partition_count, bool sweeps);

void pl_background_work_deinit(struct pl_background_work *job);

/**
 * Do one step (some hundred records at most). 1: everything is walked, and the caller must record that in the
 * catalog. 0: there is more. Negative: a failure; the step may be tried again. PL_ETHROUGHPUT: the index that
 * is filled has no capacity left for now.
 */
int pl_background_work_step(struct pl_background_work *job, const struct pl_catalog *catalog,
                            const struct pl_background_context *context);

#endif
