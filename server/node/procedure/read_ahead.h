/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_READ_AHEAD_H
#define PL_NODE_PROCEDURE_READ_AHEAD_H

#include "engine/execute/read_set.h"

/**
 * A loop over a validated query reads pages, and may end in the middle of one. Its newest page is validated like all others, but
 * counts against the function's limits only when the loop asks for the next one.
 *
 * Pages begin small and then double, so that little is read in vain. Once a run has read as much ahead as its limits allow, further
 * loops begin with a single row. That bounds the work of a validation by a multiple of the limits.
 */
struct pl_read_ahead {
    uint32_t item_count; /* the part of the read set that does not count */
    uint64_t size_bytes;

    /* The read set before the current page. */
    uint32_t items_before;
    uint64_t bytes_before;
};

/** Call these around each page of a query that has `asked.iteration` and `plan.read_set`. The first sets the page's limit. */
void pl_read_ahead_begin(struct pl_read_ahead *ahead, struct pl_operation *query);
void pl_read_ahead_end(struct pl_read_ahead *ahead, const struct pl_operation *query);

/** Lower the page's limit to `first` rows, or to as many as the loop has read so far. Does nothing without `asked.iteration`. */
void pl_read_ahead_shorten(struct pl_operation *walk, uint32_t first);

#endif
