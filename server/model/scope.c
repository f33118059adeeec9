/* SPDX-License-Identifier: MIT */
#include "model/scope.h"

enum { KIND_AT = 2, ID_AT = 3, HASH_AT = 7 };

struct pl_scope pl_scope_of_store_key(struct pl_bytes key)
{
    struct pl_scope scope = { .pk_hash = pl_get_be64(key.data + HASH_AT),
                              .id = pl_get_be32(key.data + ID_AT) };
    struct pl_bytes rest = pl_bytes(key.data + PL_KEY_PREFIX_BYTES, key.len - PL_KEY_PREFIX_BYTES);

    if (key.data[KIND_AT] == PL_KIND_ITEM)
        scope.key_hash = (uint32_t)pl_key_hash(rest) | 1;
    return scope;
}

struct pl_scope pl_scope_of_item(uint32_t table_id, struct pl_bytes pk, struct pl_bytes tail)
{
    struct pl_keyspace space = { .kind = PL_KIND_ITEM, .id = table_id, .partition_count = 1 };
    struct pl_key key;

    pl_key_build(&key, &space, pk, tail);
    return pl_scope_of_store_key(pl_key_view(&key));
}
