/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_FLUSH_SPANS_H
#define PL_STORAGE_STORE_FLUSH_SPANS_H

#include "storage/store/memtable.h"
#include "storage/store/store.h"

/**
 * The values of a flush that can be compressed, by keyspace. The flush itself goes by partition, and so returns to each
 * keyspace once for each of its spans (discards.h).
 */
struct pl_flush_span {
    const struct pl_memtable_node *first;
    uint64_t bytes;
};

/** Append the table's spans that have such values to `out`, in the order of their keyspaces. PL_ENOMEM. */
int pl_flush_spans_find(const struct pl_store *store, const struct pl_memtable *table, struct pl_buf *out);

/** True if one of them belongs to `keyspace`, which has PL_KEYSPACE_BYTES. */
bool pl_flush_spans_have(struct pl_bytes spans, const uint8_t *keyspace);

struct pl_flush_keyspace {
    struct pl_bytes key; /* one of its keys */
    const struct pl_flush_span *spans;
    size_t span_count;
    uint64_t bytes;
};

/** Take the next keyspace from a view of the spans. False: none is left. */
bool pl_flush_spans_take(struct pl_bytes *spans, struct pl_flush_keyspace *out);

/** Read the span's next such value. `*node` begins as `span->first`. False: none is left. */
bool pl_flush_span_read(const struct pl_flush_span *span, const struct pl_memtable_node **node,
                        struct pl_memtable_entry *out);

#endif
