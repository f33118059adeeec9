/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MAINTENANCE_EXPIRY_CURSORS_H
#define PL_ENGINE_MAINTENANCE_EXPIRY_CURSORS_H

#include "model/tables.h"

/**
 * Where entries that are due may stand (expiry.h), for each table's expiries in each partition. So a
 * partition in which nothing is due costs nothing. Where a million entries were deleted, the walk does not
 * begin at the start again.
 *
 *     ─ nothing ─┬─ deleted by this pass ─┬─ still to come in this pass ─┬─ not due
 *                next                     position                      now
 *
 * The cursors are only in memory; without them every entry may be due. On the shard's thread.
 */
struct pl_expiry_cursor {
    uint64_t next;          /* except in the current pass, no due entry stands before this second */
    bool walking;           /* a pass goes on */
    struct pl_buf position; /* the last key that it has seen; empty: none yet */
};

struct pl_expiry_cursors {
    uint32_t partition_count;
    struct pl_expiry_table_cursors {
        uint32_t id; /* the table's expiry id */
        struct pl_expiry_cursor *at;
    } * by_table;
    uint32_t count;
};

void pl_expiry_cursors_deinit(struct pl_expiry_cursors *cursors);

/** All partitions' cursors of `id`, which are made when there are none. NULL: no memory. */
struct pl_expiry_cursor *pl_expiry_cursors_of(struct pl_expiry_cursors *cursors, uint32_t id);

/** An entry was put, and the put is applied. */
void pl_expiry_cursors_note(struct pl_expiry_cursors *cursors, struct pl_bytes key);

/** Remove the cursors of tables that were dropped or have other expiries now. */
void pl_expiry_cursors_tidy(struct pl_expiry_cursors *cursors, const struct pl_tables *tables);

/** Remove all: the wall clock was set back. */
void pl_expiry_cursors_reset(struct pl_expiry_cursors *cursors);

#endif
