/* SPDX-License-Identifier: MIT */
#include "node/procedure/fetch.h"

#include "engine/execute/commit.h"

/* The item of a PUT has more than its key. */
static int make_get(struct pl_operation *get, const struct pl_operation *part, struct pl_buf *key)
{
    struct pl_bytes rest = part->asked.item.bytes, name;
    struct pl_value value;

    pl_operation_init(get, PL_OP_GET);
    get->asked.table_name = part->plan.table->name;
    get->asked.is_free = true;
    pl_buf_clear(key);
    for (const char *start = rest.data; pl_attribute_take(&rest, &name, &value); start = rest.data)
        if (pl_key_schema_has(&part->plan.table->keys, name)) {
            pl_buf_append(key, start, (size_t)(rest.data - start));
            get->asked.item.size_bytes += (uint32_t)name.len + pl_value_size_bytes(value);
        }
    get->asked.item.bytes = pl_arena_copy(&get->arena, pl_buf_view(key));
    return pl_buf_status(key) != 0 || get->asked.item.bytes.data == NULL ? PL_ENOMEM : 0;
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

int pl_fetch_stored(struct pl_executor *executor, struct pl_operation *op)
{
    struct pl_dry_run *dry_run = op->plan.commit->dry_run;
    uint32_t count;
    const struct pl_operation *parts = pl_request_parts(dry_run->request, &count);
    struct pl_operation *gets = pl_arena_alloc(&op->arena, count * sizeof *gets);
    struct pl_item *items = pl_arena_zalloc(&op->arena, count, sizeof *items);
    struct pl_buf key = { 0 };
    int rc = 0;

    if (gets == NULL || items == NULL)
        return pl_operation_fail(op, PL_ENOMEM, NULL);
    for (uint32_t i = 0; i < count; i++) {
        gets[i].reply.rc = make_get(&gets[i], &parts[i], &key);
        if (gets[i].reply.rc == 0)
            executor->submit(executor, &gets[i]);
    }
    pl_buf_deinit(&key);
    executor->wait(executor);
    for (uint32_t i = 0; i < count; i++) {
        if (rc == 0)
            rc = keep_item(op, &gets[i], &items[i]);
        pl_operation_deinit(&gets[i]);
    }
    dry_run->stored = items;
    op->reply.rc = rc;
    return rc;
}
