/* SPDX-License-Identifier: MIT */
#include "storage/store/flush_spans.h"

#include "storage/store/codec.h"
#include "storage/store/store_internal.h"

#include <stdlib.h>

static struct pl_bytes key_of(const struct pl_flush_span *span)
{
    return pl_memtable_key(span->first);
}

static int compare_with_keyspace(const void *keyspace, const void *span)
{
    return memcmp(keyspace, key_of(span).data + PL_STORE_KIND_AT, PL_KEYSPACE_BYTES);
}

static int compare_spans(const void *a, const void *b)
{
    return compare_with_keyspace(key_of(a).data + PL_STORE_KIND_AT, b);
}

static bool is_compressible(const struct pl_memtable_entry *entry)
{
    return !entry->tombstone && pl_codec_takes(entry->key) && pl_codec_takes_value(entry->key, entry->value);
}

int pl_flush_spans_find(const struct pl_store *store, const struct pl_memtable *table, struct pl_buf *out)
{
    struct pl_flush_span *span = NULL;
    struct pl_memtable_entry entry;

    for (const struct pl_memtable_node *node = pl_memtable_first(table); node != NULL;
         node = pl_memtable_next(node)) {
        pl_memtable_read(node, &entry);
        if (!is_compressible(&entry) || pl_discards_have(&store->discards, pl_span_of(entry.key)))
            continue;
        if (span == NULL || pl_span_of(entry.key) != pl_span_of(key_of(span))) {
            span = (void *)pl_buf_reserve(out, sizeof *span);
            if (span == NULL)
                return PL_ENOMEM;
            *span = (struct pl_flush_span){ node, 0 };
            out->len += sizeof *span;
        }
        span->bytes += entry.value.len;
    }
    if (span != NULL)
        qsort(out->data, out->len / sizeof *span, sizeof *span, compare_spans);
    return 0;
}

bool pl_flush_spans_have(struct pl_bytes spans, const uint8_t *keyspace)
{
    const size_t size = sizeof(struct pl_flush_span);

    return spans.len > 0 &&
           bsearch(keyspace, spans.data, spans.len / size, size, compare_with_keyspace) != NULL;
}

bool pl_flush_spans_take(struct pl_bytes *spans, struct pl_flush_keyspace *out)
{
    const struct pl_flush_span *first = (const void *)spans->data;

    if (spans->len == 0)
        return false;
    *out = (struct pl_flush_keyspace){ .key = key_of(first), .spans = first };
    while (spans->len > 0 && compare_spans(first, spans->data) == 0) {
        out->bytes += first[out->span_count++].bytes;
        *spans = pl_bytes(spans->data + sizeof *first, spans->len - sizeof *first);
    }
    return true;
}

bool pl_flush_span_read(const struct pl_flush_span *span, const struct pl_memtable_node **node,
                        struct pl_memtable_entry *out)
{
    while (*node != NULL && pl_span_of(pl_memtable_key(*node)) == pl_span_of(key_of(span))) {
        pl_memtable_read(*node, out);
        *node = pl_memtable_next(*node);
        if (is_compressible(out))
            return true;
    }
    return false;
}
