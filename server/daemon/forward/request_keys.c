/* SPDX-License-Identifier: MIT */
#include "daemon/forward/request_keys.h"

#include "engine/execute/prepare.h"
#include "engine/execute/prepare_transaction.h"
#include "model/wire.h"

/* Any odd number but 1: with a plain sum, keys whose two parts are swapped would have the same hash. */
enum { SORT_KEY_HASH_FACTOR = 3 };

static bool is_batch(const struct pl_operation *op)
{
    return op->name == PL_OP_BATCH_GET || op->name == PL_OP_BATCH_WRITE;
}

bool pl_request_keys_hash(struct pl_loop *loop, const struct pl_tables *tables, const struct pl_operation *op,
                          bool with_sort_key, uint64_t *out)
{
    bool has_key = op->name == PL_OP_PUT || (op->name == PL_OP_GET && !pl_operation_is_lookup(op)) ||
                   op->name == PL_OP_UPDATE || op->name == PL_OP_DELETE;
    const struct pl_table *table = has_key ? pl_tables_find(tables, op->asked.table_name) : NULL;
    struct pl_buf *pk = &loop->key_parts[0], *tail = &loop->key_parts[1];

    pl_buf_clear(pk);
    pl_buf_clear(tail);
    if (table == NULL || pl_key_schema_encode(&table->keys, op->asked.item, pk, tail, NULL) != PL_KEY_WHOLE ||
        pl_buf_status(pk) != 0 || pl_buf_status(tail) != 0)
        return false;
    *out = pl_key_hash(pl_buf_view(pk)) +
           (with_sort_key ? SORT_KEY_HASH_FACTOR * pl_key_hash(pl_buf_view(tail)) : 0);
    return true;
}

int pl_request_keys_prepare_copy(struct pl_loop *loop, const struct pl_tables *tables,
                                 const struct pl_operation *op, struct pl_operation *copy)
{
    uint32_t partition_count = pl_node_partition_count(loop->options.node);
    struct pl_buf bytes = { 0 };
    struct pl_reason why;
    int rc;

    pl_wire_write_request(op, &bytes);
    rc = pl_buf_status(&bytes) != 0 ? PL_ENOMEM : pl_wire_read_request(pl_buf_view(&bytes), copy, &why);
    pl_buf_deinit(&bytes);
    if (rc != 0)
        return rc;
    if (op->name == PL_OP_TRANSACT_GET || op->name == PL_OP_TRANSACT_WRITE)
        return pl_prepare_transaction(copy, tables, partition_count);
    if (is_batch(op))
        return pl_prepare_batch(copy, tables, partition_count);
    return pl_prepare(copy, tables, partition_count);
}

bool pl_request_keys_hash_query(const struct pl_operation *prepared, uint64_t *out)
{
    if (prepared->name != PL_OP_QUERY || (prepared->plan.index != NULL && prepared->plan.index->global))
        return false;
    *out = pl_key_hash(prepared->plan.pk);
    return true;
}

/* The short paths of gets ask before their operation has a key. */
static bool hash_part(struct pl_loop *loop, const struct pl_tables *tables, const struct pl_operation *op,
                      uint64_t *out)
{
    struct pl_operation copy;
    bool has_key;

    if (op->plan.pk.len > 0)
        return false;
    if (op->name != PL_OP_QUERY)
        return op->asked.item.bytes.len > 0 && pl_request_keys_hash(loop, tables, op, false, out);
    pl_operation_init(&copy, PL_OP_QUERY);
    has_key =
        pl_request_keys_prepare_copy(loop, tables, op, &copy) == 0 && pl_request_keys_hash_query(&copy, out);
    pl_operation_deinit(&copy);
    return has_key;
}

struct pl_role_keys pl_request_keys(struct pl_loop *loop, struct pl_operation *op)
{
    const struct pl_tables *tables = pl_loop_tables(loop);
    bool has_children = (is_batch(op) || op->name == PL_OP_TRANSACT_WRITE) && op->child_count > 0;
    const struct pl_operation *parts = has_children ? op->children : op;
    uint32_t part_count = has_children ? op->child_count : 1, count = 0;
    uint64_t *hashes = pl_arena_alloc(&op->arena, part_count * sizeof *hashes);

    if (hashes == NULL)
        return (struct pl_role_keys){ 0 };
    for (uint32_t i = 0; i < part_count; i++)
        if (parts[i].name != PL_OP_CONDITION_CHECK && !hash_part(loop, tables, &parts[i], &hashes[count++]))
            return (struct pl_role_keys){ 0 };
    return (struct pl_role_keys){ pl_wire_tables_digest(tables), hashes, count };
}

bool pl_request_keys_are_current(struct pl_loop *loop, struct pl_operation *op)
{
    struct pl_role_keys keys;

    if (!pl_role_serves_read(loop->role, 0))
        return false;
    keys = pl_request_keys(loop, op);
    return pl_role_serves_read(loop->role, pl_role_watermark_of(loop->role, &keys));
}
