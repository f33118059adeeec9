/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_CAPACITY_H
#define PL_MODEL_CAPACITY_H

#include "base/arena.h"

/**
 * Capacity as DynamoDB counts it, in half units so that an
 * eventually consistent read (0.5 for 4 KB) is a whole number.
 */
enum { PL_READ_UNIT_BYTES = 4096, PL_WRITE_UNIT_BYTES = 1024, PL_VECTOR_REQUEST_BYTES_MIN = 1024 };

/* Of the indexes that cost units, and of those together with vector indexes. */
enum { PL_CAPACITY_CHARGED_MAX = 25, PL_CAPACITY_INDEXES_MAX = 30 };

enum pl_capacity_report { PL_CAPACITY_NONE, PL_CAPACITY_TOTAL, PL_CAPACITY_INDEXES };

struct pl_index_capacity {
    struct pl_bytes name; /* the table's; good while the operation holds its table */
    bool global;
    uint32_t
        vector_bytes; /* written to a vector index, which has no `halves`. Only DynamoDB's API gets these */
    uint64_t halves;
};

struct pl_capacity {
    uint64_t table_halves;
    struct pl_index_capacity
        *indexes; /* somebody else's memory; a sum has PL_CAPACITY_INDEXES_MAX of them, or NULL */
    uint32_t index_count;
    bool writes; /* half units of writes, not of reads */
};

/** Half units for reading `size_bytes` in one piece: at least those of one unit. */
uint64_t pl_capacity_read(uint64_t size_bytes, bool consistent);

/** Half units for writing: the larger of the item before and after (0 when there was none). */
uint64_t pl_capacity_write(uint64_t before_bytes, uint64_t after_bytes);

/**
 * Add `halves` for the index `name` to a sum. Without a place in its list they count as the table's, so the total
 * is right in any case.
 */
void pl_capacity_add_index(struct pl_capacity *sum, struct pl_bytes name, bool global, uint64_t halves);

/** Add bytes that were written to a vector index. Without a place in the list they are dropped. */
void pl_capacity_add_vector(struct pl_capacity *sum, struct pl_bytes name, uint32_t bytes);

/** Add what `part` holds, for whichever table. */
void pl_capacity_add(struct pl_capacity *sum, const struct pl_capacity *part);

/** Copy the list of indexes into `arena`, where it has only as many places as it needs. PL_ENOMEM. */
int pl_capacity_keep(struct pl_capacity *capacity, struct pl_arena *arena);

/** Table and indexes together. */
uint64_t pl_capacity_total(const struct pl_capacity *capacity);

#endif
