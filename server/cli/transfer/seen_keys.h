/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_SEEN_KEYS_H
#define PL_CLI_TRANSFER_SEEN_KEYS_H

#include "model/table.h"

/**
 * The keys that an import has read, so that a later row cannot overwrite an earlier one unnoticed.
 *
 * It is a hash table with 12 bytes for each slot, of which 3/8 to 3/4 are used. A large table is mapped from a temporary file, so
 * that the system can page it out instead of ending the process.
 *
 * Only hashes are kept. Among ten million keys, two are taken for one in 1 of 300,000 imports, which rejects a row and loses nothing.
 * Two items of one key are taken for equal in 1 of 2^31 cases. Zeroed memory is an empty set.
 */
struct pl_seen_keys {
    struct pl_seen_key *slots;
    unsigned bits; /* there are 2^bits slots */
    size_t count;
    struct pl_buf key; /* scratch memory */
};

/** Remember an item. PL_EEXISTS: a different item with its key came first, and stays. PL_ENOMEM. An invalid key is ignored. */
int pl_seen_keys_put(struct pl_seen_keys *seen, const struct pl_key_schema *keys, struct pl_item item);

/** After a delete, any item may take the key. PL_ENOMEM. */
int pl_seen_keys_delete(struct pl_seen_keys *seen, const struct pl_key_schema *keys, struct pl_item key);

void pl_seen_keys_deinit(struct pl_seen_keys *seen);

#endif
