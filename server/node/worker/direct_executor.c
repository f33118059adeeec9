/* SPDX-License-Identifier: MIT */
#include "node/worker/direct_executor.h"

#include "engine/execute/prepare.h"
#include "engine/execute/prepare_transaction.h"
#include "engine/records/place.h"
#include "node/router/gather.h"

enum {
    WORK_MAX = 4 << 20, /* docs/internals/direct-runs.md says what that covers */
    TIME_MS_MAX = 10,
    GRACE_MS = 5,
    NEEDS_WORKER = 1, /* in place of an error */
};

static struct pl_direct_executor *direct_of(struct pl_executor *executor)
{
    return pl_container_of(executor, struct pl_direct_executor, executor);
}

/* ---- what can be read here ---------------------------------------------------------------------------- */

static bool is_own(const struct pl_direct_executor *direct, const struct pl_operation *part)
{
    return direct->view->epochs == NULL ||
           pl_direct_view_owns(direct->view, pl_read_span(part, direct->executor.partition_count).first);
}

static bool is_of_global_index(const struct pl_operation *part)
{
    return part->plan.index != NULL && part->plan.index->global;
}

/* Only the commit waits for locks, and only for those of the read set. A global index has none. */
static bool may_be_locked(const struct pl_direct_view *view, const struct pl_operation *part)
{
    return view->epochs != NULL && part->name == PL_OP_QUERY && !is_of_global_index(part) &&
           part->plan.read_set == NULL && pl_lock_table_may_block(view->locks, pl_key_hash(part->plan.pk));
}

static bool is_cold(struct pl_direct_executor *direct, struct pl_operation *part)
{
    return pl_cold_check(&direct->alert, direct->context.snapshot, direct->overlay.fronts,
                         direct->executor.partition_count, part);
}

/* Whether an item of another group is fetched shows only when it is read. */
static bool can_read_part(struct pl_direct_executor *direct, const struct pl_operation *request,
                          struct pl_operation *part)
{
    if (!pl_remote_reads_allow(part->plan.table))
        return false;
    if (is_own(direct, part))
        return !may_be_locked(direct->view, part) && !is_cold(direct, part);
    if (pl_operation_is_lookup(part))
        return false; /* it is never fetched ahead */
    if (is_of_global_index(part))
        pl_prefetch_miss(&direct->prefetch, direct->view->tables, part);
    return request->name != PL_OP_QUERY && request->name != PL_OP_TRANSACT_GET;
}

static bool can_read(struct pl_direct_executor *direct, struct pl_operation *request)
{
    uint32_t count;
    struct pl_operation *parts = pl_request_parts(request, &count);

    for (struct pl_operation *part = parts; part < parts + count; part++)
        if (!can_read_part(direct, request, part))
            return false;
    return pl_run_budget_spend(&direct->budget, (uint64_t)request->child_count * PL_WORK_OF_REQUEST);
}

/* ---- requests ----------------------------------------------------------------------------------------- */

static int take_fetched(struct pl_direct_executor *direct, const struct pl_operation *part,
                        struct pl_item *out)
{
    const struct pl_item *item = pl_prefetch_find(&direct->prefetch, direct->view->tables, part);

    if (item == NULL)
        pl_prefetch_miss(&direct->prefetch, direct->view->tables, part);
    if (item == NULL || !pl_run_budget_spend(&direct->budget, item->bytes.len))
        return NEEDS_WORKER;
    *out = *item;
    return 0;
}

static int read_part(struct pl_direct_executor *direct, struct pl_operation *part)
{
    struct pl_item item;
    int rc;

    if (!is_own(direct, part))
        return take_fetched(direct, part, &item) != 0 ? NEEDS_WORKER
                                                      : pl_prefetch_answer_get(&direct->prefetch, part, item);
    if (part->name == PL_OP_GET && part->parent == NULL && pl_eager_find_stored(&direct->eager, part, &item))
        rc =
            pl_run_budget_spend(&direct->budget, item.bytes.len) ? pl_read_fetched(part, item) : NEEDS_WORKER;
    else
        rc = pl_read(&direct->context, part);
    pl_hot_keys_note(direct->hot_keys, part);
    return rc;
}

static int read_batch(struct pl_direct_executor *direct, struct pl_operation *batch)
{
    uint64_t size_bytes = 0;
    int rc = 0;

    for (uint32_t i = 0; i < batch->child_count && rc == 0; i++) {
        batch->children[i].parent = batch;
        rc = read_part(direct, &batch->children[i]);
        if (rc == 0)
            rc = pl_gather_read(batch, &batch->children[i], &size_bytes);
    }
    return rc;
}

static int prepare_read(struct pl_direct_executor *direct, struct pl_operation *op)
{
    const struct pl_tables *tables = direct->view->tables;
    uint32_t partition_count = direct->executor.partition_count;

    switch (op->name) {
    case PL_OP_GET:
    case PL_OP_QUERY:
        return pl_prepare(op, tables, partition_count);
    case PL_OP_BATCH_GET:
        return pl_prepare_batch(op, tables, partition_count);
    case PL_OP_TRANSACT_GET:
        return pl_prepare_transaction(op, tables, partition_count);
    default:
        return NEEDS_WORKER;
    }
}

/* A read that fails is left to a worker too, which knows what else to try. */
static int run_read(struct pl_direct_executor *direct, struct pl_operation *op)
{
    int rc;

    if (op->name == PL_OP_QUERY && pl_prefetch_answer_query(&direct->prefetch, direct->view->tables, op))
        return op->reply.rc == 0 ? 0 : NEEDS_WORKER;
    if (prepare_read(direct, op) != 0 || !can_read(direct, op))
        return NEEDS_WORKER;
    if (op->name == PL_OP_TRANSACT_GET)
        rc = direct->view->evaluate(direct->view->shard, op);
    else
        rc = op->name == PL_OP_BATCH_GET ? read_batch(direct, op) : read_part(direct, op);
    return rc == 0 ? 0 : NEEDS_WORKER;
}

/* If a dry run has an item of another group, it must be given all its items. */
static int gather_stored(struct pl_direct_executor *direct, struct pl_operation *op)
{
    struct pl_dry_run *dry_run = op->plan.commit->dry_run;
    uint32_t count, own_count = 0;
    const struct pl_operation *parts = pl_request_parts(dry_run->request, &count);
    struct pl_item *stored;

    while (own_count < count && is_own(direct, &parts[own_count]))
        own_count++;
    if (own_count == count)
        return 0;
    dry_run->stored = stored = pl_arena_zalloc(&op->arena, count, sizeof *stored);
    for (uint32_t i = 0; i < count && stored != NULL; i++) {
        int rc = is_own(direct, &parts[i])
                     ? pl_place_get(&parts[i].plan.place, direct->view->data, &stored[i])
                     : take_fetched(direct, &parts[i], &stored[i]);

        if (rc == PL_ENOTFOUND)
            stored[i] = (struct pl_item){ 0 };
        else if (rc != 0)
            return rc;
    }
    return stored == NULL ? PL_ENOMEM : 0;
}

static int run_dry(struct pl_direct_executor *direct, struct pl_operation *op)
{
    struct pl_dry_run *dry_run = op->plan.commit->dry_run;
    uint32_t count;
    const struct pl_operation *parts;
    struct pl_bytes unused;
    int rc;

    if (dry_run == NULL) { /* the preview of an index reads no items */
        direct->eager.is_stopped = true;
        return direct->view->evaluate(direct->view->shard, op);
    }
    if (!can_read(direct, dry_run->request) || gather_stored(direct, op) != 0)
        return NEEDS_WORKER;
    parts = pl_request_parts(dry_run->request, &count);
    for (uint32_t i = 0; i < count; i++)
        direct->overlay.has_met_write |= pl_write_view_overlaid(direct->view->data, parts[i].plan.place.key,
                                                                &unused) != PL_INFLIGHT_UNKNOWN;
    return pl_eager_dry_run(&direct->eager, op, &rc) ? rc : direct->view->evaluate(direct->view->shard, op);
}

static bool load_items(struct pl_executor *executor, struct pl_operation *request)
{
    struct pl_direct_executor *direct = direct_of(executor);
    uint32_t count;
    struct pl_operation *parts = pl_request_parts(request, &count);

    for (struct pl_operation *part = parts; part < parts + count; part++)
        if (is_own(direct, part) && is_cold(direct, part))
            direct->needs_worker = direct->budget.is_abandoned = true;
    return !direct->budget.is_abandoned;
}

/* Items in a reply need no copy, because nothing is applied or appended during the run. */
static void submit(struct pl_executor *executor, struct pl_operation *op)
{
    struct pl_direct_executor *direct = direct_of(executor);
    int rc = NEEDS_WORKER;

    if (!direct->budget.is_abandoned)
        rc = op->name == PL_OP_DRY_RUN ? run_dry(direct, op) : run_read(direct, op);
    op->reply.rc = rc;
    if (rc != NEEDS_WORKER)
        return;
    direct->needs_worker = direct->budget.is_abandoned = true;
    op->reply.has_item = false;
    op->reply.rc = PL_ECONFLICT; /* the runner then ends the function, whatever that catches */
}

static void wait_for_nothing(struct pl_executor *executor)
{
    (void)executor;
}

static const struct pl_tables *tables(struct pl_executor *executor)
{
    return direct_of(executor)->view->tables;
}

/* Dry runs need not fetch their items, because run_dry() supplies them. */
static bool is_spread(struct pl_executor *executor)
{
    (void)executor;
    return false;
}

/* ---- the beginning and the end ------------------------------------------------------------------------ */

static int init(struct pl_direct_executor *direct, const struct pl_workers_options *options)
{
    direct->executor = (struct pl_executor){ .submit = submit,
                                             .wait = wait_for_nothing,
                                             .tables = tables,
                                             .is_spread = is_spread,
                                             .load_items = load_items,
                                             .script_log = options->script_log,
                                             .budget = &direct->budget,
                                             .is_direct = true,
                                             .partition_count = options->attachments->partition_count,
                                             .random = options->random,
                                             .clock = options->clock };
    direct->overlay.budget = &direct->budget;
    direct->context = (struct pl_read_context){ .overlay = &direct->overlay,
                                                .partition_count = direct->executor.partition_count,
                                                .clock = options->clock };
    direct->hot_keys = pl_hot_keys_new(options->attachments->hot_keys, &options->clock);
    return direct->hot_keys == NULL ? PL_ENOMEM : 0;
}

int pl_direct_executor_begin(struct pl_direct_executor *direct, const struct pl_workers_options *options,
                             const struct pl_direct_view *view)
{
    if (direct->hot_keys == NULL && init(direct, options) != 0)
        return PL_ENOMEM;
    direct->view = view;
    direct->context.snapshot = view->data->snapshot;
    direct->overlay.inflight = view->data->inflight;
    direct->overlay.fronts = view->fronts;
    direct->overlay.has_met_write = direct->needs_worker = false;
    direct->budget =
        (struct pl_run_budget){ .work_left = WORK_MAX, .time_ms = TIME_MS_MAX, .grace_ms = GRACE_MS };
    return 0;
}

void pl_direct_executor_deinit(struct pl_direct_executor *direct)
{
    pl_read_context_deinit(&direct->context);
    pl_buf_deinit(&direct->overlay.records);
    pl_prefetch_deinit(&direct->prefetch);
    pl_hot_keys_free(direct->hot_keys);
}
