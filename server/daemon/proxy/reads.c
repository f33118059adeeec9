/* SPDX-License-Identifier: MIT */
#include "daemon/proxy/reads.h"

#include "daemon/proxy/fill.h"
#include "daemon/proxy/origin.h"
#include "daemon/proxy/tables.h"
#include "engine/execute/prepare.h"
#include "node/router/gather.h"
#include "protocol/dynamo/replies.h"

/* --- preparing --- */

static struct pl_operation *parts_of(struct pl_operation *op, uint32_t *count)
{
    *count = op->name == PL_OP_BATCH_GET ? op->child_count : 1;
    return op->name == PL_OP_BATCH_GET ? op->children : op;
}

static bool may_cache(const struct pl_proxy *proxy, struct pl_operation *op)
{
    const struct pl_proxy_settings *settings = &proxy->options.settings;
    bool reads_items = op->name == PL_OP_GET || op->name == PL_OP_BATCH_GET;
    bool walks = op->name == PL_OP_QUERY || op->name == PL_OP_SCAN;
    uint32_t count;
    const struct pl_operation *parts = parts_of(op, &count);

    if (proxy->passes_reads)
        return false;
    for (uint32_t i = 0; i < count; i++)
        if (parts[i].asked.consistent || parts[i].asked.is_fill ||
            parts[i].asked.walk.claims != PL_CLAIMS_UNUSED)
            return false;
    return count > 0 && (reads_items ? settings->item_ttl_ms > 0 : walks && settings->query_ttl_ms > 0);
}

/* The tables of a batch are loaded one after the other. */
struct loading {
    struct pl_proxy_task task;
    struct pl_proxy_task *then;
    struct pl_proxy_thread *thread;
    struct pl_operation *op;
    uint32_t part;
};

/* The first part, from `first` on, whose table is not current. NULL: there is none. */
static struct pl_operation *find_missing(struct pl_proxy_thread *thread, struct pl_operation *op,
                                         uint32_t *first)
{
    uint32_t count;
    struct pl_operation *parts = parts_of(op, &count);

    for (; *first < count; ++*first)
        if (pl_proxy_table(thread, parts[*first].asked.table_name) == NULL)
            return &parts[(*first)++];
    return NULL;
}

static void loaded(struct pl_proxy_task *task)
{
    struct loading *l = pl_container_of(task, struct loading, task);
    const struct pl_operation *missing = find_missing(l->thread, l->op, &l->part);

    if (missing == NULL || !pl_proxy_tables_load(l->thread, missing->asked.table_name, task))
        l->then->run(l->then);
}

enum pl_read_step pl_proxy_prepare(struct pl_proxy_thread *thread, struct pl_operation *op,
                                   struct pl_proxy_task *task)
{
    const struct pl_operation *missing;
    struct loading *l;
    uint32_t part = 0;

    if (!may_cache(thread->proxy, op))
        return PL_READ_PASS;
    missing = find_missing(thread, op, &part);
    if (missing == NULL) {
        const struct pl_tables *tables = pl_proxy_tables(thread);

        if ((op->name == PL_OP_BATCH_GET ? pl_prepare_batch(op, tables, 1) : pl_prepare(op, tables, 1)) == 0)
            return PL_READ_DONE;
        if (op->plan.table != NULL)
            pl_proxy_tables_doubt(thread, op->plan.table);
        op->reply.rc = 0;
        op->reply.why = NULL;
        return PL_READ_PASS;
    }
    l = task == NULL ? NULL : pl_arena_alloc(&op->arena, sizeof *l);
    if (l == NULL)
        return PL_READ_PASS;
    *l = (struct loading){ .task.run = loaded, .then = task, .thread = thread, .op = op, .part = part };
    return pl_proxy_tables_load(thread, missing->asked.table_name, &l->task) ? PL_READ_LATER : PL_READ_PASS;
}

struct pl_cache_key pl_proxy_walk_key(const struct pl_operation *op, enum pl_proxy_protocol protocol,
                                      struct pl_bytes request)
{
    const struct pl_plan *plan = &op->plan;

    return op->name == PL_OP_SCAN ? pl_cache_scan_key(plan->table, plan->index, protocol, request)
                                  : pl_cache_query_key(plan->table, plan->index, plan->pk, protocol, request);
}

/* --- a value becomes the reply of a GET --- */

void pl_proxy_fail_read(struct pl_operation *op, const struct pl_cache_value *value)
{
    struct pl_dynamo_remote_error error = { .message = value->bytes };

    if (value->note != 0 && pl_dynamo_reply_error(value->bytes, &op->arena, &error) == 0)
        op->reply.text = pl_arena_copy(&op->arena, value->bytes);
    op->reply.rc = value->rc;
    if (error.message.len > 0)
        pl_operation_refuse(op, value->rc, "%.*s", (int)error.message.len, error.message.data);
}

/* The item of a lone GET may be a view of `value`. Those of a batch are copied, because they wait for each other. */
static void take_value(const struct pl_operation *op, struct pl_operation *get,
                       const struct pl_cache_value *value)
{
    struct pl_item item = { .bytes = value->bytes, .size_bytes = value->note };

    if (value->rc != 0) {
        pl_proxy_fail_read(get, value);
        return;
    }
    if (value->is_absent)
        return;
    if (get->plan.projection != NULL) {
        get->reply.rc =
            pl_projection_apply(get->plan.projection, item, &get->arena, &get->reply_bytes, &item);
    } else if (op != get) {
        item.bytes = pl_arena_copy(&get->arena, item.bytes);
        get->reply.rc = item.bytes.data == NULL ? PL_ENOMEM : 0;
    }
    get->reply.has_item = get->reply.rc == 0;
    get->reply.item = item;
}

static void gather(struct pl_operation *batch)
{
    uint64_t size_bytes = 0;

    for (uint32_t i = 0; i < batch->child_count && batch->reply.rc == 0; i++) {
        batch->reply.rc = pl_gather_read(batch, &batch->children[i], &size_bytes);
        if (batch->reply.rc != 0)
            batch->reply.text = batch->children[i].reply.text;
    }
    pl_gather_end(batch);
}

/* --- misses --- */

/* Until all its keys are asked for, `op->pending` counts one more than those that wait. */
struct miss {
    struct pl_cache_waiter waiter;
    struct pl_operation *op, *get;
    bool pays, is_consistent; /* it has caused the origin's read, and reports its units */
};

static void answered(void *state, const struct pl_cache_value *value)
{
    struct miss *miss = state;
    struct pl_operation *op = miss->op;

    take_value(op, miss->get, value);
    if (miss->pays && value->rc == 0)
        miss->get->reply.capacity.table_halves =
            pl_capacity_read(value->is_absent ? 0 : value->note, miss->is_consistent);
    if (--op->pending > 0)
        return;
    if (op->name == PL_OP_BATCH_GET)
        gather(op);
    op->done(op);
}

static void filled(struct pl_cache_waiter *waiter, const struct pl_cache_value *value)
{
    answered(pl_container_of(waiter, struct miss, waiter), value);
    pl_cache_release(value);
}

struct lookup {
    struct pl_proxy_thread *thread;
    struct pl_operation *op;
    uint64_t now_ns;
    struct pl_fill_batch *batch; /* of the table whose keys are being looked up */
};

/* `left` keys of this table are still to come, with this one. False: pass the operation through. */
static bool ask(struct lookup *l, struct pl_operation *get, const struct pl_cache_key *key, uint32_t left)
{
    struct miss *miss = pl_arena_alloc(&l->op->arena, sizeof *miss);
    struct pl_cache_fill *fill = NULL;
    enum pl_cache_outcome outcome;

    if (l->batch == NULL)
        l->batch = pl_fill_batch_new(l->thread, get->plan.table,
                                     l->op == get ? 1 : left + 1); /* a batch stays one */
    if (miss == NULL || l->batch == NULL) {
        get->reply.rc = PL_ENOMEM;
        return true;
    }
    *miss = (struct miss){ .waiter.done = filled,
                           .op = l->op,
                           .get = get,
                           .is_consistent = !pl_proxy_is_watching(l->thread->proxy) };
    outcome = pl_cache_miss(l->thread->cache, key, l->now_ns, &miss->waiter, &fill);
    if (outcome == PL_CACHE_PASS && l->op == get)
        return false;
    if (outcome == PL_CACHE_PASS)
        pl_cache_count_passed(l->thread->cache);
    l->op->pending++;
    miss->pays = outcome != PL_CACHE_JOINED;
    if (miss->pays)
        pl_fill_batch_add(l->batch, get->asked.item, outcome == PL_CACHE_FILL ? fill : NULL, answered, miss);
    return true;
}

enum pl_read_step pl_proxy_read_items(struct pl_proxy_thread *thread, struct pl_operation *op,
                                      const struct pl_cache_value **held)
{
    struct lookup l = { .thread = thread, .op = op, .now_ns = pl_proxy_now_ns() };
    uint32_t count;
    struct pl_operation *gets = parts_of(op, &count);
    bool is_taken = true;

    *held = NULL;
    op->pending = 1;
    for (uint32_t i = 0; i < count; i++) {
        const struct pl_plan *plan = &gets[i].plan;
        struct pl_cache_key key = pl_cache_item_key(plan->table, plan->pk, plan->tail);
        const struct pl_cache_value *value = pl_cache_get(thread->cache, &key, l.now_ns);

        if (value != NULL)
            take_value(op, &gets[i], value);
        else
            is_taken = ask(&l, &gets[i], &key, count - i);
        if (op == gets)
            *held = value;
        else
            pl_cache_release(value);
        if (l.batch != NULL && (i + 1 == count || gets[i + 1].plan.table != plan->table)) {
            pl_fill_batch_send(l.batch);
            l.batch = NULL;
        }
    }
    if (--op->pending > 0)
        return PL_READ_LATER;
    if (op->name == PL_OP_BATCH_GET)
        gather(op);
    return is_taken ? PL_READ_DONE : PL_READ_PASS;
}
