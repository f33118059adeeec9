/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_SEEN_KEYS_H
#define PL_CLI_TRANSFER_SEEN_KEYS_H

#include "model/table.h"

struct __attribute__((packed)) pl_seen_key {
    uint64_t key_hash;
    uint32_t item_hash; /* 0: the row is not compared with others */
};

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
    bool
        has_only_neighbours_left; /* from now on, rows with equal keys follow each other, so the set need not grow */

    struct pl_seen_key *slots, last;
    unsigned bits; /* there are 2^bits slots */
    size_t count;
    struct pl_buf key; /* scratch memory */
};

/** The hashes of a row that puts `item`, or deletes it. An invalid key gives zeroes. PL_ENOMEM. */
int pl_seen_keys_hash(struct pl_seen_keys *seen, const struct pl_key_schema *keys, struct pl_item item,
                      bool is_delete, struct pl_seen_key *out);

/** Remember a row. PL_EEXISTS: a different item with its key came first, and stays. After a delete, any may take the key. PL_ENOMEM. */
int pl_seen_keys_add(struct pl_seen_keys *seen, struct pl_seen_key row);

void pl_seen_keys_deinit(struct pl_seen_keys *seen);

#endif
