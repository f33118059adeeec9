/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_TRAINING_H
#define PL_STORAGE_STORE_TRAINING_H

#include "storage/store/compression.h"
#include "storage/store/dictionaries.h"

/**
 * Decides before each flush which dictionaries the store has.
 *
 * A keyspace gets its first dictionary once there are enough samples, in the flush or in the partitions that it writes to. Data changes,
 * so another follows after about `retrain_bytes` of writes, and each further one after eight times as many. Those moments are drawn by
 * chance, so that no counter has to survive a restart. A keyspace's dictionaries are deleted when it has no record left.
 */

/**
 * Commit the changes, and put the list of dictionaries into `list`, which must be empty. The list may lack some, but has none that
 * is not committed. Without `table`, nothing is changed. Only PL_EIO is a failure.
 */
int pl_training_run(struct pl_store *store, const struct pl_compression_options *options,
                    const struct pl_memtable *table, struct pl_buf *list);

/** How many dictionaries the list has for the keyspace of `key`. If any, `newest` is set. */
size_t pl_training_find(struct pl_bytes list, struct pl_bytes key, struct pl_dictionary_id *newest);

#endif
