/* SPDX-License-Identifier: MIT */
#include "daemon/proxy/writes.h"

#include "daemon/proxy/fill.h"
#include "daemon/proxy/tables.h"

#include <stdlib.h>

/* False: the item has no valid key of this table. The result has views of `bytes`. */
static bool make_key(const struct pl_table *table, struct pl_item item, struct pl_buf *bytes,
                     struct pl_cache_key *out)
{
    size_t pk_len;

    if (pl_key_schema_append(&table->keys, item, bytes, &pk_len, NULL) != PL_KEY_WHOLE || bytes->failed)
        return false;
    *out = pl_cache_item_key(table, pl_bytes(bytes->data, pk_len),
                             pl_bytes(bytes->data + pk_len, bytes->len - pk_len));
    return true;
}

/* --- write-through: load the table ─▸ wait for the origin's report of the write ─▸ fill --- */

enum { WRITE_THROUGH_BYTES_MAX = 4 << 20 }; /* for each thread; further writes only invalidate */

struct write_through {
    struct pl_proxy_thread *thread;
    struct pl_proxy_task task;
    struct pl_cache_waiter waiter;
    struct pl_bytes table;
    struct pl_item item; /* only for its key: before_write may have changed the rest */
    char bytes[];
};

/* At Perilune a write uses no read units, and only a provisioned table has any. */
static bool may_read_again(struct pl_proxy *proxy, const struct pl_table *table)
{
    char id[PL_PROXY_DATABASE_ID_MAX];

    if (!table->throughput.provisioned)
        return true;
    pl_proxy_database_id(proxy, id);
    return id[0] == '\0' && !pl_proxy_is_watching(proxy);
}

static void fill(struct write_through *w)
{
    struct pl_proxy_thread *thread = w->thread;
    struct pl_table *table = thread->is_closing ? NULL : pl_proxy_table(thread, w->table);
    struct pl_buf bytes = { 0 };
    struct pl_cache_key key;
    struct pl_fill_batch *batch =
        table != NULL && may_read_again(thread->proxy, table) && make_key(table, w->item, &bytes, &key)
            ? pl_fill_batch_new(thread, table, 1)
            : NULL;
    struct pl_cache_fill *begun;

    if (batch != NULL) {
        if (pl_cache_miss(thread->cache, &key, pl_proxy_now_ns(), NULL, &begun) == PL_CACHE_FILL)
            pl_fill_batch_add(batch, w->item, begun, NULL, NULL);
        pl_fill_batch_send(batch);
    }
    pl_buf_deinit(&bytes);
    thread->write_through_bytes -= sizeof *w + w->table.len + w->item.bytes.len;
    pl_proxy_release(thread);
    free(w);
}

static void reported(struct pl_cache_waiter *waiter, const struct pl_cache_value *value)
{
    (void)value;
    fill(pl_container_of(waiter, struct write_through, waiter));
}

/* A report that came after the fill would remove it. */
static void await_report(struct pl_proxy_task *task)
{
    struct write_through *w = pl_container_of(task, struct write_through, task);

    if (pl_proxy_is_watching(w->thread->proxy) && !w->thread->is_closing)
        pl_cache_sync(w->thread->cache, pl_proxy_now_ns(), &w->waiter);
    else
        fill(w);
}

static void write_through(struct pl_proxy_thread *thread, const struct pl_asked *asked)
{
    const struct pl_table *table = pl_proxy_table(thread, asked->table_name);
    size_t name_len = asked->table_name.len,
           size = sizeof(struct write_through) + name_len + asked->item.bytes.len;
    bool is_wanted = table == NULL || may_read_again(thread->proxy, table);
    struct write_through *w =
        is_wanted && thread->write_through_bytes + size <= WRITE_THROUGH_BYTES_MAX ? malloc(size) : NULL;

    if (w == NULL)
        return;
    *w = (struct write_through){
        .thread = thread, .task.run = await_report, .waiter.done = reported, .item = asked->item
    };
    w->table = pl_bytes(memcpy(w->bytes, asked->table_name.data, name_len), name_len);
    w->item.bytes.data = memcpy(w->bytes + name_len, asked->item.bytes.data, asked->item.bytes.len);
    thread->write_through_bytes += size;
    thread->holds++;
    if (table != NULL || !pl_proxy_tables_load(thread, w->table, &w->task))
        await_report(&w->task);
}

/* --- invalidating --- */

void pl_proxy_invalidate_table(struct pl_proxy_thread *thread, struct pl_bytes name)
{
    const struct pl_table *table = name.len == 0 ? NULL : pl_tables_find(pl_proxy_tables(thread), name);

    if (table != NULL || name.len == 0)
        pl_cache_invalidate_table(thread->proxy->cache, table, pl_proxy_now_ns());
}

/* A table that is not known has no entries. If the origin accepts a key that does not fit, the table has changed. */
static void invalidate_item(struct pl_proxy_thread *thread, const struct pl_asked *asked,
                            enum pl_write_outcome outcome)
{
    const struct pl_table *table = pl_tables_find(pl_proxy_tables(thread), asked->table_name);
    struct pl_buf bytes = { 0 };
    struct pl_cache_key key;

    if (table == NULL)
        return;
    if (make_key(table, asked->item, &bytes, &key)) {
        pl_cache_written(thread->proxy->cache, &key, outcome == PL_WRITE_UNKNOWN, pl_proxy_now_ns());
    } else if (outcome != PL_WRITE_REFUSED || bytes.failed) {
        pl_cache_invalidate_table(thread->proxy->cache, table, pl_proxy_now_ns());
        pl_proxy_tables_doubt(thread, table);
    }
    pl_buf_deinit(&bytes);
}

static void drop_if_consistent(struct pl_proxy_thread *thread, const struct pl_asked *asked)
{
    const struct pl_table *table =
        asked->consistent ? pl_tables_find(pl_proxy_tables(thread), asked->table_name) : NULL;
    struct pl_buf bytes = { 0 };
    struct pl_cache_key key;

    if (table != NULL && make_key(table, asked->item, &bytes, &key))
        pl_cache_drop_item(thread->proxy->cache, &key);
    pl_buf_deinit(&bytes);
}

void pl_proxy_read_past(struct pl_proxy_thread *thread, const struct pl_operation *op)
{
    if (pl_proxy_is_watching(thread->proxy))
        return;
    if (op->name == PL_OP_GET && !pl_operation_is_lookup(op))
        drop_if_consistent(thread, &op->asked);
    for (uint32_t i = 0; op->name == PL_OP_BATCH_GET && i < op->child_count; i++)
        drop_if_consistent(thread, &op->children[i].asked);
}

void pl_proxy_changed_table(struct pl_proxy_thread *thread, struct pl_bytes name,
                            enum pl_write_outcome outcome)
{
    if (outcome == PL_WRITE_REFUSED)
        return;
    pl_proxy_tables_expire(thread->proxy, name);
    if (name.len > 0)
        pl_proxy_invalidate_table(thread, name);
}

struct barrier {
    struct pl_cache_waiter waiter;
    struct pl_proxy_task *task;
};

static void passed_barrier(struct pl_cache_waiter *waiter, const struct pl_cache_value *value)
{
    struct pl_proxy_task *task = pl_container_of(waiter, struct barrier, waiter)->task;

    (void)value;
    task->run(task);
}

/* A procedure names no keys, so only the origin's reports say what it has written. */
static bool called(struct pl_proxy_thread *thread, struct pl_operation *op, struct pl_proxy_task *task)
{
    struct barrier *barrier =
        pl_proxy_is_watching(thread->proxy) ? pl_arena_alloc(&op->arena, sizeof *barrier) : NULL;

    if (barrier == NULL) {
        pl_proxy_invalidate_table(thread, pl_str(""));
        return true;
    }
    *barrier = (struct barrier){ .waiter.done = passed_barrier, .task = task };
    pl_cache_sync(thread->cache, pl_proxy_now_ns(), &barrier->waiter);
    return false;
}

bool pl_proxy_wrote(struct pl_proxy_thread *thread, struct pl_operation *op, enum pl_write_outcome outcome,
                    struct pl_proxy_task *task)
{
    const struct pl_proxy_settings *settings = &thread->proxy->options.settings;

    switch (op->name) {
    case PL_OP_PUT:
    case PL_OP_UPDATE:
    case PL_OP_DELETE:
        invalidate_item(thread, &op->asked, outcome);
        if (outcome == PL_WRITE_DONE && op->parent == NULL && settings->write == PL_WRITE_THROUGH &&
            settings->item_ttl_ms > 0 && !thread->proxy->passes_reads)
            write_through(thread, &op->asked);
        break;
    case PL_OP_BATCH_WRITE:
    case PL_OP_TRANSACT_WRITE:
        for (uint32_t i = 0; i < op->child_count; i++)
            if (op->children[i].name != PL_OP_CONDITION_CHECK || outcome == PL_WRITE_REFUSED)
                invalidate_item(thread, &op->children[i].asked, outcome);
        break;
    case PL_OP_CONDITION_CHECK:
        if (outcome == PL_WRITE_REFUSED)
            invalidate_item(thread, &op->asked, outcome);
        break;
    case PL_OP_CREATE:
    case PL_OP_ALTER:
    case PL_OP_DROP:
        pl_proxy_changed_table(thread, op->asked.table_name, outcome);
        break;
    case PL_OP_RECOVER:
        if (op->asked.recovery->action == PL_RECOVERY_RESTORE)
            pl_proxy_changed_table(thread, op->asked.recovery->name, outcome);
        break;
    case PL_OP_CALL:
        return called(thread, op, task);
    default:
        break;
    }
    return true;
}
