/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_SCOPE_H
#define PL_MODEL_SCOPE_H

#include "model/key.h"

/**
 * The data that a cached reply depends on, and that a write invalidates. A database and its caches derive the same scope from
 * an item or an entry of a global index. WATCH sends scopes as they are in memory: 16 bytes, little-endian.
 */
struct pl_scope {
    uint64_t pk_hash;  /* pl_key_hash() */
    uint32_t id;       /* of the table or the global index */
    uint32_t key_hash; /* of one item, never 0; 0: all that shares the partition key */
};

_Static_assert(sizeof(struct pl_scope) == 16, "scopes are sent as they are");

/** Of a store key of kind PL_KIND_ITEM or PL_KIND_GLOBAL_INDEX. The number of partitions makes no difference. */
struct pl_scope pl_scope_of_store_key(struct pl_bytes key);

/** `pk` and `tail` are encoded. */
struct pl_scope pl_scope_of_item(uint32_t table_id, struct pl_bytes pk, struct pl_bytes tail);

#endif
