/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_PEEK_H
#define PL_ENGINE_EXECUTE_PEEK_H

#include "engine/execute/read.h"
#include "storage/store/cold_alert.h"

/**
 * Reads for calls that may never use the result (remote_reads.h). They see only applied writes, wait for no lock or disk, and are
 * neither throttled nor charged. Zeroes are ready for pl_peek_begin(). It must not move, and belongs to one thread.
 */
struct pl_peek {
    struct pl_read_context context;
    struct pl_read_overlay overlay; /* only for its budget */
    struct pl_inflight *no_writes;
    struct pl_cold_alert alert;
};

void pl_peek_deinit(struct pl_peek *peek);

/** The following reads use this renewed snapshot, and spend from `budget`. PL_ENOMEM. */
int pl_peek_begin(struct pl_peek *peek, struct pl_snapshot *snapshot, uint32_t partition_count,
                  struct pl_clock clock, struct pl_run_budget *budget);

/** `*out` is a view into the snapshot, with NULL bytes if the item is absent. PL_EOVERLOAD: it is cold, or the budget is spent. */
int pl_peek_item(struct pl_peek *peek, const struct pl_place *place, struct pl_item *out);

/** Run a prepared QUERY, which may fail after some of its rows. Errors as pl_peek_item(). */
int pl_peek_query(struct pl_peek *peek, struct pl_operation *query);

#endif
