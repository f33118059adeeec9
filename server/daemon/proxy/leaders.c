/* SPDX-License-Identifier: MIT */
#include "daemon/proxy/leaders.h"

#include "daemon/proxy/tables.h"

uint32_t pl_proxy_leader_of_key(const struct pl_proxy_leaders *leaders, struct pl_bytes pk)
{
    uint32_t count = leaders->partition_count;

    return count == 0 ? 0 : leaders->of[pl_key_partition(pl_key_hash(pk), count)];
}

uint32_t pl_proxy_leader_of(struct pl_proxy_thread *thread, const struct pl_operation *op)
{
    const struct pl_proxy_leaders *leaders = &thread->proxy->leaders;
    bool has_key = op->name == PL_OP_GET || op->name == PL_OP_PUT || op->name == PL_OP_UPDATE ||
                   op->name == PL_OP_DELETE;
    const struct pl_table *table = op->plan.table;
    struct pl_buf key = { 0 };
    uint32_t leader = 0;
    size_t pk_len;

    if (leaders->partition_count == 0)
        return 0;
    if (op->name == PL_OP_QUERY && op->plan.index == NULL && op->plan.pk.len > 0)
        return pl_proxy_leader_of_key(leaders, op->plan.pk);
    if (!has_key || op->asked.item.bytes.data == NULL)
        return 0;
    if (table == NULL)
        table = pl_tables_find(pl_proxy_tables(thread), op->asked.table_name);
    if (table != NULL &&
        pl_key_schema_append(&table->keys, op->asked.item, &key, &pk_len, NULL) == PL_KEY_WHOLE &&
        pl_buf_status(&key) == 0)
        leader = pl_proxy_leader_of_key(leaders, pl_bytes(key.data, pk_len));
    pl_buf_deinit(&key);
    return leader;
}
