/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_COMPRESSION_H
#define PL_STORAGE_STORE_COMPRESSION_H

#include "storage/store/memtable.h"
#include "storage/store/store.h"

/**
 * A flush compresses values, and a snapshot (state.h) decompresses them. Transactions, cursors and merges see only the stored form
 * (codec.h). Journals, messages and backups have only the plain form, so each store decides alone.
 */
struct pl_compression_options {
    bool compresses; /* false: only read what was compressed earlier */
    uint32_t partition_count;
    uint64_t retrain_bytes; /* see training.h; 0: 64 MiB */
};

/**
 * Call it once, before the first flush or snapshot, on each store that may have compressed values. It verifies the
 * dictionaries, and writes the files that they lack. Damage only shows in pl_store_is_corrupt(). PL_ENOMEM.
 */
int pl_compression_open(struct pl_store *store, const struct pl_compression_options *options);

/* ---- within the store. All of these allow a store without compression ---- */

void pl_compression_close(struct pl_store *store);

/** NULL without compression. */
struct pl_dictionary_cache *pl_compression_cache(const struct pl_store *store);

/** Any thread: as pl_dictionaries_verify(). A file that is damaged or missing is no failure: the next flush replaces it. */
int pl_compression_verify(struct pl_txn *txn);

/** Before a flush's first transaction. It may commit some of its own. Only PL_EIO is a failure: other trouble just costs space. */
int pl_compression_begin_flush(struct pl_store *store, const struct pl_memtable *table);
/** After its last stage. A flush that is given up may leave this out. */
void pl_compression_end_flush(struct pl_store *store);

/** Between those two: the value to store, as a view that lasts until the next call. */
struct pl_bytes pl_compress(struct pl_store *store, const struct pl_memtable_entry *entry);

#endif
