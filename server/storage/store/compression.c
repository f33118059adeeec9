/* SPDX-License-Identifier: MIT */
#include "storage/store/compression.h"

#include "storage/store/codec.h"
#include "storage/store/dictionary_files.h"
#include "storage/store/flush_spans.h"
#include "storage/store/store_internal.h"
#include "storage/store/training.h"

#include <stdlib.h>

/*
 * A flush alternates between keyspaces, and a dictionary takes about 100 KiB and 100 µs to prepare. So each is prepared
 * only once in a flush. A keyspace with many values holds its dictionary until the end. One with few has them compressed
 * ahead, which needs less memory.
 */
enum { AHEAD_BYTES_MAX = 128 << 10, RETRAIN_BYTES_DEFAULT = 64 << 20 };

/* A value that was compressed ahead. */
struct ahead {
    uintptr_t plain; /* its address in the memtable */
    size_t at, len;  /* in `ahead_values`. The length is 0 if the value stays plain */
};

struct pl_compression {
    struct pl_compression_options options;
    struct pl_dictionary_cache cache;
    _Atomic uint64_t plain_bytes, stored_bytes;
    atomic_bool has_wrong_files;
    struct pl_training_shortfalls shortfalls;

    /* During a flush. */
    struct pl_encoder encoder;
    struct pl_buf held;                /* references to dictionaries, by keyspace */
    struct pl_buf ahead, ahead_values; /* the first is sorted by address */
    uint64_t span;                     /* of the last value */
    struct pl_dictionary *dictionary;  /* the one of `held` for that span; may be NULL */
};

static void repair_files(struct pl_store *store)
{
    struct pl_reader *reader = NULL;
    struct pl_txn *txn;
    bool is_done = false;

    if (pl_reader_open(store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0) {
        (void)pl_dictionaries_verify(txn);
        is_done = pl_dictionary_files_repair(txn);
    }
    pl_reader_close(reader);
    atomic_store(&store->compression->has_wrong_files, !is_done);
}

int pl_compression_open(struct pl_store *store, const struct pl_compression_options *options)
{
    struct pl_compression *compression = calloc(1, sizeof *compression);

    if (compression == NULL)
        return PL_ENOMEM;
    compression->options = *options;
    if (options->retrain_bytes == 0)
        compression->options.retrain_bytes = RETRAIN_BYTES_DEFAULT;
    pl_dictionary_cache_init(&compression->cache);
    store->compression = compression;
    repair_files(store);
    return 0;
}

void pl_compression_close(struct pl_store *store)
{
    if (store->compression == NULL)
        return;
    pl_compression_end_flush(store);
    pl_dictionary_cache_deinit(&store->compression->cache);
    free(store->compression);
}

struct pl_compression_totals pl_compression_totals(const struct pl_store *store)
{
    if (store->compression == NULL)
        return (struct pl_compression_totals){ 0 };
    return (struct pl_compression_totals){ store->compression->plain_bytes,
                                           store->compression->stored_bytes };
}

struct pl_dictionary_cache *pl_compression_cache(const struct pl_store *store)
{
    return store->compression == NULL ? NULL : &store->compression->cache;
}

int pl_compression_verify(struct pl_txn *txn)
{
    if (txn->store->compression == NULL)
        return 0;
    if (!pl_dictionary_files_match(txn))
        atomic_store(&txn->store->compression->has_wrong_files, true);
    return pl_dictionaries_verify(txn);
}

/* ---- the beginning of a flush ---- */

static void compress_ahead(struct pl_compression *compression, const struct pl_flush_span *span,
                           struct pl_dictionary *dictionary)
{
    struct pl_memtable_entry entry;

    for (const struct pl_memtable_node *node = span->first; pl_flush_span_read(span, &node, &entry);) {
        struct pl_bytes stored = pl_encode(&compression->encoder, dictionary, entry.key, entry.value);
        struct ahead ahead = { (uintptr_t)entry.value.data, compression->ahead_values.len,
                               stored.data == entry.value.data ? 0 : stored.len };

        pl_buf_append(&compression->ahead_values, stored.data, ahead.len);
        if (!compression->ahead_values.failed)
            pl_buf_append(&compression->ahead, &ahead, sizeof ahead);
    }
}

static void prepare_keyspace(struct pl_compression *compression, const struct pl_flush_keyspace *keyspace,
                             struct pl_dictionary *dictionary)
{
    if (keyspace->bytes > AHEAD_BYTES_MAX) {
        pl_buf_append(&compression->held, &dictionary, sizeof(struct pl_dictionary *));
        if (!compression->held.failed)
            return;
    }
    for (size_t i = 0; i < keyspace->span_count; i++)
        compress_ahead(compression, &keyspace->spans[i], dictionary);
    pl_dictionary_unref(dictionary);
}

static int compare_ahead(const void *a, const void *b)
{
    uintptr_t x = ((const struct ahead *)a)->plain, y = ((const struct ahead *)b)->plain;

    return x < y ? -1 : x > y;
}

/* A reader sees only dictionaries that are committed. A keyspace whose dictionary cannot be loaded does without. */
static void prepare_keyspaces(struct pl_store *store, struct pl_bytes spans)
{
    struct pl_compression *compression = store->compression;
    struct pl_flush_keyspace keyspace;
    struct pl_dictionary *dictionary;
    struct pl_reader *reader = NULL;
    struct pl_dictionary_id id;
    struct pl_bytes list;
    struct pl_txn *txn;

    if (pl_reader_open(store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0 &&
        pl_dictionaries_read_list(txn, &list) == 0)
        while (pl_flush_spans_take(&spans, &keyspace))
            if (pl_training_find(list, keyspace.key, &id) > 0 &&
                pl_dictionary_load(txn, id, &dictionary) == 0)
                prepare_keyspace(compression, &keyspace, dictionary);
    pl_reader_close(reader);
    if (compression->ahead.len > 0)
        qsort(compression->ahead.data, compression->ahead.len / sizeof(struct ahead), sizeof(struct ahead),
              compare_ahead);
}

int pl_compression_begin_flush(struct pl_store *store, const struct pl_memtable *table)
{
    struct pl_compression *compression = store->compression;
    struct pl_buf spans = { 0 };
    int rc = 0;

    if (compression == NULL)
        return 0;
    pl_compression_end_flush(store);
    if (atomic_load(&compression->has_wrong_files))
        repair_files(store);
    if (!compression->options.compresses || pl_flush_spans_find(store, table, &spans) == 0) {
        rc = pl_training_run(store, &compression->options, &compression->shortfalls, pl_buf_view(&spans));
        if (rc == 0)
            prepare_keyspaces(store, pl_buf_view(&spans));
    }
    pl_buf_deinit(&spans);
    return rc;
}

/* ---- its values ---- */

static int compare_with_held(const void *keyspace, const void *held)
{
    return memcmp(keyspace, (*(struct pl_dictionary *const *)held)->id.keyspace, PL_KEYSPACE_BYTES);
}

static const void *search(const struct pl_buf *array, size_t size, const void *wanted,
                          int (*compare)(const void *, const void *))
{
    return array->len == 0 ? NULL : bsearch(wanted, array->data, array->len / size, size, compare);
}

static struct pl_bytes encode(struct pl_compression *compression, const struct pl_memtable_entry *entry)
{
    const struct ahead *ahead = NULL;

    if (pl_span_of(entry->key) != compression->span) {
        struct pl_dictionary *const *held = search(&compression->held, sizeof(struct pl_dictionary *),
                                                   entry->key.data + PL_STORE_KIND_AT, compare_with_held);

        compression->span = pl_span_of(entry->key);
        compression->dictionary = held == NULL ? NULL : *held;
    }
    if (compression->dictionary == NULL && pl_codec_takes_value(entry->key, entry->value))
        ahead = search(&compression->ahead, sizeof *ahead,
                       &(struct ahead){ .plain = (uintptr_t)entry->value.data }, compare_ahead);
    if (ahead == NULL)
        return pl_encode(&compression->encoder, compression->dictionary, entry->key, entry->value);
    return ahead->len == 0 ? entry->value : pl_bytes(compression->ahead_values.data + ahead->at, ahead->len);
}

struct pl_bytes pl_compress(struct pl_store *store, const struct pl_memtable_entry *entry)
{
    struct pl_compression *compression = store->compression;
    struct pl_bytes stored;

    if (compression == NULL || !compression->options.compresses || entry->tombstone ||
        !pl_codec_takes(entry->key))
        return entry->value;
    stored = encode(compression, entry);
    compression->plain_bytes += entry->value.len;
    compression->stored_bytes += stored.len;
    return stored;
}

void pl_compression_end_flush(struct pl_store *store)
{
    struct pl_compression *compression = store->compression;

    if (compression == NULL)
        return;
    for (size_t i = 0; i < compression->held.len / sizeof(struct pl_dictionary *); i++)
        pl_dictionary_unref(((struct pl_dictionary **)(void *)compression->held.data)[i]);
    compression->span = PL_SPAN_NONE;
    compression->dictionary = NULL;
    pl_encoder_deinit(&compression->encoder);
    pl_buf_deinit(&compression->held);
    pl_buf_deinit(&compression->ahead);
    pl_buf_deinit(&compression->ahead_values);
}
