/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_DICTIONARIES_H
#define PL_STORAGE_STORE_DICTIONARIES_H

#include "storage/store/store.h"

#include <lz4.h>
#include <pthread.h>
#include <stdatomic.h>
#include <zstd.h>

/**
 * The dictionaries of compressed values (codec.h). They are among the store's own records, so each transaction sees those that its
 * values need. A lost dictionary would cost a table, so it also has a file (dictionary_files.h), and all these records exist twice:
 *
 *     FF FF "dictionary" ▸ copy u8 ▸ 00 ▸ u8        padding of more than a page, so that no leaf has records of both copies
 *                                  ▸ 01             the list of all ids, in ascending order
 *                                  ▸ 02 ▸ id        a dictionary in zstd's format, which never changes
 *     id = kind u8 ▸ keyspace id u32 ▸ number u32   (big-endian)
 *
 * The number is derived from the commit that has stored the dictionary. So an id is never used for another one.
 */
enum { PL_KEYSPACE_BYTES = 5, PL_DICTIONARIES_CACHED = 64 };

struct pl_dictionary_id {
    uint8_t keyspace[PL_KEYSPACE_BYTES];
    uint8_t number[4];
};

/** `key` has a span (discards.h). */
struct pl_dictionary_id pl_dictionary_id_of(struct pl_bytes key, uint32_t number);

/** Of a list of ids. */
struct pl_dictionary_id pl_dictionaries_id_at(struct pl_bytes list, size_t i);
bool pl_dictionaries_have(struct pl_bytes list, struct pl_dictionary_id id);
int pl_dictionary_compare_ids(const void *a, const void *b);

/** True for the keys of all these records. */
bool pl_dictionaries_own_key(struct pl_bytes key);

/* ---- in the tree. Reads give views, and fail only if both copies do. Writes fail as pl_txn_put() ---- */

/** PL_ENOTFOUND, PL_ECORRUPT. */
int pl_dictionary_read(struct pl_txn *txn, struct pl_dictionary_id id, struct pl_bytes *out);
int pl_dictionary_write(struct pl_txn *txn, struct pl_dictionary_id id, struct pl_bytes content);
int pl_dictionary_delete(struct pl_txn *txn, struct pl_dictionary_id id);

/** An array of ids, which is empty in a store without a list. PL_ECORRUPT. */
int pl_dictionaries_read_list(struct pl_txn *txn, struct pl_bytes *out);
int pl_dictionaries_write_list(struct pl_txn *txn, struct pl_bytes list);

/** PL_ECORRUPT if either copy of the list, or of a listed dictionary, is damaged or missing. */
int pl_dictionaries_verify(struct pl_txn *txn);

/** If this record of another tree is a copy of a dictionary, write both copies. */
int pl_dictionary_rescue(struct pl_txn *txn, struct pl_bytes key, struct pl_bytes value);

/* ---- in memory ---- */

struct pl_dictionary {
    atomic_uint references;
    struct pl_dictionary_id id;
    ZSTD_DDict *zstd_decoder; /* only those of the cache have one */
    /* A flush makes these two when it first needs them. */
    ZSTD_CDict *zstd_encoder;
    LZ4_stream_t *lz4_encoder;
    size_t len;
    char content[];
};

/** Copy it from the tree, or else from its file. The caller gets one reference. PL_ENOTFOUND, PL_ECORRUPT, PL_ENOMEM. */
int pl_dictionary_load(struct pl_txn *txn, struct pl_dictionary_id id, struct pl_dictionary **out);

/** The dictionaries that reads have loaded last. Any thread. */
struct pl_dictionary_cache {
    pthread_mutex_t lock;
    struct pl_dictionary *slots[PL_DICTIONARIES_CACHED];
    uint32_t next_slot;
};

void pl_dictionary_cache_init(struct pl_dictionary_cache *cache);
void pl_dictionary_cache_deinit(struct pl_dictionary_cache *cache);

/** Take a reference. One that is not cached is loaded from `txn`, unless that is NULL. PL_ENOTFOUND, PL_ECORRUPT, PL_ENOMEM. */
int pl_dictionary_cache_get(struct pl_dictionary_cache *cache, struct pl_txn *txn, struct pl_dictionary_id id,
                            struct pl_dictionary **out);
void pl_dictionary_unref(struct pl_dictionary *dictionary); /* NULL is allowed */

static inline bool pl_dictionary_has_id(const struct pl_dictionary *dictionary, struct pl_dictionary_id id)
{
    return dictionary != NULL && memcmp(&dictionary->id, &id, sizeof id) == 0;
}

#endif
