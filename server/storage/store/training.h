/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_TRAINING_H
#define PL_STORAGE_STORE_TRAINING_H

#include "storage/store/compression.h"
#include "storage/store/dictionaries.h"

/**
 * Decides before each flush which dictionaries the store has.
 *
 * A keyspace gets its first dictionary in the flush that brings it to 128 KiB of values that can be compressed. Data
 * changes, so another follows after about `retrain_bytes` of writes, and each further one after eight times as many. Those
 * moments are drawn by chance, so that no counter has to survive a restart. A keyspace's dictionaries are deleted when it
 * has no record left.
 */

enum { PL_TRAINING_SHORTFALLS = 4096 };

/**
 * How many bytes a keyspace without a dictionary must still get, before it is worth counting its values again. This is a
 * hash table that may forget. Zeroes are an empty one.
 */
struct pl_training_shortfalls {
    struct pl_training_shortfall {
        uint8_t keyspace[PL_KEYSPACE_BYTES];
        uint32_t bytes;
    } slots[PL_TRAINING_SHORTFALLS];
};

/** Commit the changes for a flush with these `spans` (flush_spans.h). Only PL_EIO is a failure. */
int pl_training_run(struct pl_store *store, const struct pl_compression_options *options,
                    struct pl_training_shortfalls *shortfalls, struct pl_bytes spans);

/** How many dictionaries the list has for the keyspace of `key`. If any, `newest` is set. */
size_t pl_training_find(struct pl_bytes list, struct pl_bytes key, struct pl_dictionary_id *newest);

#endif
