/* SPDX-License-Identifier: MIT */
#include "node/procedure/fetch.h"

#include "engine/execute/commit.h"

int pl_fetch_init_get(struct pl_operation *get, const struct pl_table *table, struct pl_item item)
{
    struct pl_bytes rest = item.bytes, name;
    struct pl_buf *key = &get->key_bytes;
    struct pl_value value;

    pl_operation_init(get, PL_OP_GET);
    get->asked.table_name = table->name;
    get->asked.is_free = true;
    for (const char *start = rest.data; pl_attribute_take(&rest, &name, &value); start = rest.data)
        if (pl_key_schema_has(&table->keys, name)) {
            pl_buf_append(key, start, (size_t)(rest.data - start));
            get->asked.item.size_bytes += (uint32_t)name.len + pl_value_size_bytes(value);
        }
    if (pl_buf_status(key) == 0)
        get->asked.item.bytes = pl_arena_copy(&get->arena, pl_buf_view(key));
    pl_buf_clear(key);
    return get->asked.item.bytes.data == NULL ? PL_ENOMEM : 0;
}

static int keep_item(struct pl_operation *op, const struct pl_operation *get, struct pl_item *out)
{
    if (get->reply.rc != 0)
        return pl_operation_refuse(op, get->reply.rc, "%s", pl_reply_sentence(&get->reply));
    if (!get->reply.has_item)
        return 0;
    *out = get->reply.item;
    out->bytes = pl_arena_copy(&op->arena, out->bytes);
    return out->bytes.data == NULL ? PL_ENOMEM : 0;
}

int pl_fetch_stored(struct pl_executor *executor, struct pl_operation *op, bool is_charged)
{
    struct pl_dry_run *dry_run = op->plan.commit->dry_run;
    uint32_t count;
    struct pl_operation *parts = pl_request_parts(dry_run->request, &count);
    struct pl_operation *gets = pl_arena_alloc(&op->arena, count * sizeof *gets);
    struct pl_item *items = pl_arena_zalloc(&op->arena, count, sizeof *items);
    int rc = 0;

    if (gets == NULL || items == NULL)
        return pl_operation_fail(op, PL_ENOMEM, NULL);
    for (uint32_t i = 0; i < count; i++) {
        gets[i].reply.rc = pl_fetch_init_get(&gets[i], parts[i].plan.table, parts[i].asked.item);
        gets[i].asked.is_free = !is_charged;
        gets[i].asked.consistent = is_charged && parts[i].asked.consistent;
        if (gets[i].reply.rc == 0)
            executor->submit(executor, &gets[i]);
    }
    executor->wait(executor);
    for (uint32_t i = 0; i < count; i++) {
        if (rc == 0)
            rc = keep_item(op, &gets[i], &items[i]);
        if (is_charged) {
            parts[i].reply.capacity.table_halves = gets[i].reply.capacity.table_halves;
            pl_capacity_add(&dry_run->request->reply.capacity, &parts[i].reply.capacity);
        }
        pl_operation_deinit(&gets[i]);
    }
    dry_run->stored = items;
    op->reply.rc = rc;
    return rc;
}
