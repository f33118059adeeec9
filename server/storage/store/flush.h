/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_FLUSH_H
#define PL_STORAGE_STORE_FLUSH_H

#include "storage/store/memtable.h"
#include "storage/store/state.h"

/** How far a flush in stages has come. Zeroes are its beginning. */
struct pl_flush_progress {
    enum { PL_FLUSH_UNDECIDED, PL_FLUSH_AT_ONCE, PL_FLUSH_STAGES, PL_FLUSH_LAST_KINDS } phase;
    const struct pl_memtable_node
        *next; /* the first that is not committed; NULL: the flush is complete, or has no stages */
};

/**
 * Put a table that is no longer written into the store, in the order of its keys. Keys that belong in runs become one new run, which is
 * written first and committed last. The others go into the tree, in transactions of about `dirty_bytes_max`. `done_count` follows the
 * number of keys that are done. See pl_state_flush() for the failures. With `stages` it may return early, as `progress` then shows.
 */
int pl_flush(struct pl_store *store, const struct pl_memtable *table, uint64_t dirty_bytes_max,
             const struct pl_flush_stages *stages, struct pl_flush_progress *progress,
             atomic_size_t *done_count);

/** Between flushes: the span (discards.h) of the last key whose write needed a damaged page, or PL_SPAN_NONE. */
uint64_t pl_flush_refused_span(const struct pl_store *store);

#endif
