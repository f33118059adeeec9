/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_FOOTPRINT_H
#define PL_STORAGE_STORE_FOOTPRINT_H

#include "storage/store/discards.h"
#include "storage/store/state.h"

/**
 * Estimates the disk space of a range of keys, without reading any value. In the tree it reads the leaves at both
 * ends of the range, and a sample of those between. In a sorted run it asks the pieces' indexes.
 *
 * Records count as they are stored: compressed, with their share of half-empty pages, branches and filters, and also
 * while they are replaced or discarded but still take space. Ranges that do not overlap count nothing twice.
 */
struct pl_footprint {
    double stored_bytes; /* in the tree and the runs */
    double recent_bytes; /* of the writes that only the journal has on disk */

    /* The part of `stored_bytes` in the tree's long values, and its variance as far as the sample shows it. */
    double overflow_bytes, overflow_variance;

    /* No key from the range's end on is in an earlier span (discards.h). PL_SPAN_NONE: there is no such key. */
    uint64_t next_span;
};

struct pl_footprint_range {
    struct pl_bytes from, to; /* `to` is excluded */
    uint64_t sample_size;     /* the leaves to read of the whole tree. The range gets its share */
};

/**
 * Measure a range. It may wait for the disk. The snapshot must be renewed. PL_ECORRUPT: a page is damaged.
 * PL_EOVERLOAD: renew the snapshot, and try again. With an unknown version of LMDB, it always fails in that way.
 */
int pl_snapshot_footprint(struct pl_snapshot *snapshot, struct pl_footprint_range range,
                          struct pl_footprint *out);

/** Exact numbers for the whole store. */
struct pl_footprint_totals {
    uint64_t used_bytes; /* of all pages and pieces. The rest of the store's files is free */
    uint64_t overflow_bytes;
    uint64_t leaf_count;
};

/** The snapshot must be renewed. */
struct pl_footprint_totals pl_snapshot_footprint_totals(struct pl_snapshot *snapshot);

/* For state.c, which knows what a snapshot consists of. A table may be NULL. */
int pl_txn_footprint(struct pl_txn *txn, struct pl_memtable *const *tables, size_t table_count,
                     struct pl_footprint_range range, struct pl_footprint *out);
struct pl_footprint_totals pl_txn_footprint_totals(struct pl_txn *txn);

#endif
