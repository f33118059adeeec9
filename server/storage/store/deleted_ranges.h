/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_DELETED_RANGES_H
#define PL_STORAGE_STORE_DELETED_RANGES_H

#include "storage/store/memtable.h"

#include <pthread.h>
#include <stdatomic.h>

/**
 * Remembers long ranges of deleted keys, so that a walk can jump over them. Without this, the first row of a queue would cost a step
 * for each row that was deleted since the last flush.
 *
 * A range lies within one collection, and its ends are nodes of the memtables. Walks add ranges, and the writer splits one
 * when it puts a key into it. A walk uses only ranges that are no newer than its own version. A freeze forgets them all, and so does the end of a flush.
 */
enum {
    PL_DELETED_PREFIX_BYTES = 15, /* that the keys of a collection share */
    PL_DELETED_BUCKETS = 256,
    PL_DELETED_RANGES_IN_A_BUCKET = 16,
};

struct pl_deleted_ranges {
    pthread_mutex_t lock;                      /* of the next four, and the ranges */
    const struct pl_memtable *active, *frozen; /* `frozen` may be NULL */
    bool is_on;                                /* these have enough tombstones */
    uint64_t use_count;
    size_t tombstone_count;           /* of the active table; the writer's */
    _Atomic uint64_t written_version; /* the writer sets it before the first value of that version */

    struct pl_deleted_bucket {
        atomic_uint is_used;
        struct pl_deleted_range {
            const struct pl_memtable_node *low, *high; /* both are included; NULL: this place is free */
            uint64_t version;                          /* from which on it holds */
            uint64_t last_use;
        } ranges[PL_DELETED_RANGES_IN_A_BUCKET];
        struct pl_deleted_range
            hull; /* encloses them all. A queue's new rows lie outside, and split nothing */
    } buckets[PL_DELETED_BUCKETS];
};

/** `deleted` must be zeroed. */
void pl_deleted_ranges_init(struct pl_deleted_ranges *deleted);
void pl_deleted_ranges_deinit(struct pl_deleted_ranges *deleted);

/** Writer: the state has these tables now. Call it before a former one is released. */
void pl_deleted_ranges_reset(struct pl_deleted_ranges *deleted, const struct pl_memtable *active,
                             const struct pl_memtable *frozen);

/** Writer: call it after these entries were set in the active table, even in part, and before their version is published. */
void pl_deleted_ranges_note(struct pl_deleted_ranges *deleted, const struct pl_memtable_entry *entries,
                            size_t count);

/* Any thread. `tables` are the walk's active and frozen table, of which it holds references. */

/** The far end of a range that has `key`, for a walk that goes `by` 1 or -1. NULL: no range reaches beyond the key. */
const struct pl_memtable_node *pl_deleted_ranges_find(struct pl_deleted_ranges *deleted,
                                                      struct pl_memtable *const tables[2], uint64_t version,
                                                      struct pl_bytes key, int by);

/** A walk has found no value from `low` to `high`, which are tombstones of one collection. */
void pl_deleted_ranges_add(struct pl_deleted_ranges *deleted, struct pl_memtable *const tables[2],
                           const struct pl_memtable_node *low, const struct pl_memtable_node *high);

#endif
