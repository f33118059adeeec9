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

struct pl_expiry_table_cursors {
    uint32_t id; /* the table's expiry id */
    const struct pl_table *table;
    uint64_t next;               /* no partition has anything to do before this second */
    struct pl_expiry_cursor *at; /* for each partition; NULL until the table's first visit */
};

struct pl_expiry_cursors {
    uint32_t partition_count;
    struct pl_tables *tables;                 /* one reference; may be NULL */
    struct pl_expiry_table_cursors *by_table; /* of those that have a TTL, sorted by `id` */
    uint32_t count;
};

void pl_expiry_cursors_deinit(struct pl_expiry_cursors *cursors);

/** Add the new tables, and remove those that were dropped or have other expiries now. PL_ENOMEM changes nothing. */
int pl_expiry_cursors_follow(struct pl_expiry_cursors *cursors, struct pl_tables *tables);

/** The first table from the expiry id `id` on in which something may be due, or NULL. It is valid until the tables change. */
struct pl_expiry_table_cursors *pl_expiry_cursors_find_due(struct pl_expiry_cursors *cursors, uint32_t id,
                                                           uint64_t now_s);

static inline uint64_t pl_expiry_cursor_due_s(const struct pl_expiry_cursor *cursor)
{
    return cursor->walking ? 0 : cursor->next;
}

/** An entry was put, and the put is applied. */
void pl_expiry_cursors_note(struct pl_expiry_cursors *cursors, struct pl_bytes key);

/** Remove all: the wall clock was set back. */
void pl_expiry_cursors_reset(struct pl_expiry_cursors *cursors);

#endif
