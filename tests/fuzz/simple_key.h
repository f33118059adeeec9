/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_FUZZ_SIMPLE_KEY_H
#define PL_TESTS_FUZZ_SIMPLE_KEY_H

#include "model/json/simple_key.h"
#include "model/operation.h"

#include <stdlib.h>

static inline void compare_simple_key(const struct pl_simple_key *key, struct pl_item item,
                                      const struct pl_key_schema *schema)
{
    struct pl_encoded_key encoded;
    struct pl_buf general = { 0 };
    struct pl_bytes rest = item.bytes, name;
    struct pl_value value;
    uint32_t count = 0;
    size_t pk_len;

    if (!pl_simple_key_encode(key, schema, &encoded))
        return;
    while (pl_attribute_take(&rest, &name, &value))
        count++;
    if (count != key->count || pl_key_schema_append(schema, item, &general, &pk_len, NULL) != PL_KEY_WHOLE ||
        pk_len != encoded.pk_len ||
        !pl_bytes_equal(pl_buf_view(&general), pl_bytes(encoded.bytes + PL_KEY_HEAD_BYTES,
                                                        (size_t)encoded.pk_len + encoded.tail_len)) ||
        !pl_key_complete(encoded.bytes, &(struct pl_keyspace){ PL_KIND_ITEM, 1, 64 }, encoded.pk_len,
                         encoded.tail_len))
        abort();
    pl_buf_deinit(&general);
}

/**
 * The short path has accepted a request, and the general parser has read it into `op`, with the result `rc`. Aborts
 * unless they agree for every table whose key could have these attributes.
 */
static inline void compare_simple_get(struct pl_bytes table, const struct pl_simple_key *key, int rc,
                                      const struct pl_operation *op)
{
    const struct pl_simple_attribute *attributes = key->attributes;

    /* No table has such a name or key, so these go to the general path after all. */
    if (!pl_table_name_is_valid(table) ||
        (key->count == 2 && pl_bytes_equal(attributes[0].name, attributes[1].name)))
        return;
    for (uint32_t i = 0; i < key->count; i++)
        if (attributes[i].name.len > PL_KEY_ATTRIBUTE_NAME_MAX)
            return;
    if (rc != 0 || op->name != PL_OP_GET || !pl_bytes_equal(op->asked.table_name, table) ||
        op->asked.consistent || op->asked.is_fill || op->asked.report != PL_CAPACITY_NONE ||
        op->asked.projection_text.len > 0)
        abort();
    for (uint32_t choice = 0; choice < 16; choice++) {
        uint32_t first = key->count == 2 ? choice & 1 : 0;
        struct pl_key_schema schema = {
            .partition = { { attributes[first].name, (choice & 2) != 0 ? PL_TYPE_S : PL_TYPE_N } },
            .sort = { { key->count == 2 ? attributes[1 - first].name : pl_str("other"),
                        (choice & 4) != 0 ? PL_TYPE_S : PL_TYPE_N } },
            .partition_count = 1,
            .sort_count = (choice & 8) != 0,
        };

        compare_simple_key(key, op->asked.item, &schema);
    }
}

#endif
