/* SPDX-License-Identifier: MIT */
#include "storage/store/compression.h"

#include "storage/store/codec.h"
#include "storage/store/store_internal.h"
#include "storage/store/training.h"

#include <stdlib.h>

enum { RETRAIN_BYTES_DEFAULT = 64 << 20 };

struct pl_compression {
    struct pl_compression_options options;
    struct pl_dictionary_cache cache;
    _Atomic uint64_t plain_bytes, stored_bytes;

    /* During a flush. */
    struct pl_buf list; /* of the committed dictionaries */
    struct pl_encoder encoder;
    uint64_t span;                    /* of the last value */
    struct pl_dictionary *dictionary; /* a reference to the one for that span; may be NULL */
};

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
    return 0;
}

void pl_compression_close(struct pl_store *store)
{
    if (store->compression == NULL)
        return;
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

/* ---- a flush ---- */

int pl_compression_begin_flush(struct pl_store *store, const struct pl_memtable *table)
{
    struct pl_compression *compression = store->compression;

    if (compression == NULL)
        return 0;
    compression->span = PL_SPAN_NONE;
    return pl_training_run(store, &compression->options, table, &compression->list);
}

/* NULL: the key's keyspace has none, or it cannot be loaded. */
static struct pl_dictionary *take_newest_dictionary(struct pl_store *store, struct pl_bytes key)
{
    struct pl_dictionary_cache *cache = &store->compression->cache;
    struct pl_dictionary *dictionary = NULL;
    struct pl_reader *reader = NULL;
    struct pl_dictionary_id id;
    struct pl_txn *txn;

    if (pl_training_find(pl_buf_view(&store->compression->list), key, &id) == 0 ||
        pl_dictionary_cache_get(cache, NULL, id, &dictionary) == 0)
        return dictionary;
    if (pl_reader_open(store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0)
        (void)pl_dictionary_cache_get(cache, txn, id, &dictionary);
    pl_reader_close(reader);
    return dictionary;
}

struct pl_bytes pl_compress(struct pl_store *store, const struct pl_memtable_entry *entry)
{
    struct pl_compression *compression = store->compression;
    struct pl_bytes stored;

    if (compression == NULL || !compression->options.compresses || entry->tombstone ||
        !pl_codec_takes(entry->key))
        return entry->value;
    if (pl_span_of(entry->key) != compression->span) {
        compression->span = pl_span_of(entry->key);
        pl_dictionary_unref(compression->dictionary);
        compression->dictionary = take_newest_dictionary(store, entry->key);
    }
    stored = pl_encode(&compression->encoder, compression->dictionary, entry->key, entry->value);
    compression->plain_bytes += entry->value.len;
    compression->stored_bytes += stored.len;
    return stored;
}

void pl_compression_end_flush(struct pl_store *store)
{
    struct pl_compression *compression = store->compression;

    if (compression == NULL)
        return;
    pl_dictionary_unref(compression->dictionary);
    compression->dictionary = NULL;
    pl_dictionary_cache_free_encoders(&compression->cache);
    pl_encoder_deinit(&compression->encoder);
    pl_buf_deinit(&compression->list);
}
