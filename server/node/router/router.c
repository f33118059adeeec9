/* SPDX-License-Identifier: MIT */
/* Prepares an operation, and decides where it runs: here (reads.c, measure.c), on a worker, or at the shard. */
#include "node/router/router.h"

#include "engine/execute/claim_fill.h"
#include "engine/execute/prepare.h"
#include "engine/execute/prepare_transaction.h"
#include "engine/execute/region_read.h"
#include "engine/execute/remote_reads.h"
#include "model/caller.h"
#include "model/token_home.h"
#include "node/router/gather.h"
#include "node/router/internal.h"
#include "node/router/still_there.h"

#include <stdlib.h>

int pl_router_new(const struct pl_router_options *options, struct pl_router **out)
{
    struct pl_router *router = calloc(1, sizeof *router);

    if (router == NULL)
        return PL_ENOMEM;
    router->options = *options;
    router->read_context.partition_count = options->partition_count;
    router->read_context.clock = options->clock;
    router->hot_keys = pl_hot_keys_new(options->hot_keys, &options->clock);
    if (router->hot_keys == NULL) {
        free(router);
        return PL_ENOMEM;
    }
    *out = router;
    return 0;
}

int pl_router_set_replica(struct pl_router *router, const struct pl_router_replica *replica)
{
    int rc;

    PL_ASSERT(router->deferred.first == NULL);
    pl_router_release_snapshot(router);
    pl_snapshot_close(router->read_context.snapshot);
    router->read_context.snapshot = NULL;
    router->replica = (struct pl_router_replica){ 0 };
    router->generation++;
    if (replica == NULL)
        return 0;
    rc = pl_snapshot_open(replica->state, &router->read_context.snapshot);
    if (rc == 0)
        router->replica = *replica;
    return rc;
}

void pl_router_free(struct pl_router *router)
{
    if (router == NULL)
        return;
    pl_router_release_snapshot(router);
    pl_snapshot_close(router->read_context.snapshot);
    pl_read_context_deinit(&router->read_context);
    pl_hot_keys_free(router->hot_keys);
    free(router);
}

void pl_router_release_snapshot(struct pl_router *router)
{
    if (router->replica.state != NULL && !router->keeps_snapshot)
        pl_snapshot_reset(router->read_context.snapshot);
    router->has_ownership = false;
    pl_router_renew_tables(router);
}

struct pl_snapshot *pl_router_keep_snapshot(struct pl_router *router, bool keeps)
{
    router->keeps_snapshot = false;
    pl_router_release_snapshot(router);
    router->keeps_snapshot = keeps;
    return router->read_context.snapshot;
}

void pl_router_defer_charges(struct pl_router *router, struct pl_deferred_charges *deferred)
{
    router->read_context.deferred = deferred;
}

void pl_router_renew_tables(struct pl_router *router)
{
    pl_tables_unref(router->tables);
    router->tables = NULL;
}

const struct pl_tables *pl_router_tables(struct pl_router *router)
{
    if (router->tables == NULL)
        router->tables = router->options.callbacks.tables(router->options.callbacks.state);
    return router->tables;
}

/* ---- batches ---------------------------------------------------------------------------------------- */

/* All members are checked before any is run: a wrong one fails the whole batch. */
static int begin_batch(struct pl_router *router, struct pl_operation *batch)
{
    for (uint32_t i = 0; i < batch->child_count; i++) {
        batch->children[i].parent = batch;
        batch->children[i].owner = batch->owner;
    }
    return pl_prepare_batch(batch, pl_router_tables(router), router->options.partition_count);
}

static void submit(struct pl_router *router, struct pl_operation *op)
{
    router->options.callbacks.submit(router->options.callbacks.state,
                                     op->plan.partition % router->options.shard_count, op);
}

static bool write_children(struct pl_router *router, struct pl_operation *batch)
{
    if (batch->child_count == 0)
        return true;
    batch->pending = batch->child_count;
    for (uint32_t i = 0; i < batch->child_count; i++) {
        if (pl_router_is_skipped(&batch->children[i]))
            batch->pending--;
        else
            submit(router, &batch->children[i]);
    }
    return false;
}

/* ---- running an operation --------------------------------------------------------------------------- */

static bool complete(struct pl_operation *op, int rc)
{
    op->reply.rc = rc;
    return true;
}

static bool put_off(struct pl_router *router, struct pl_operation *op)
{
    pl_operation_queue_push(&router->deferred, op);
    return false;
}

static bool read_or_wait(struct pl_router *router, struct pl_operation *op)
{
    if (pl_router_read(router, op) != PL_ELOCKED)
        return true;
    op->reply.rc = 0;
    op->plan.has_waited = true;
    op->plan.partition = pl_read_span(op, router->options.partition_count).first;
    submit(router, op);
    return false;
}

/* While a read has waited, its table or index may have been dropped, and a part of its rows swept. */
static int check_after_wait(struct pl_router *router, struct pl_operation *op)
{
    pl_router_renew_tables(router);
    return op->reply.rc = pl_check_still_there(pl_router_tables(router), op);
}

void pl_router_read_after_wait(struct pl_router *router, struct pl_operation *op)
{
    bool has_passed = op->reply.rc == 0;

    if (op->reply.rc == 0 && router->replica.state == NULL)
        pl_router_refuse_without_lead(router, op);
    else if (op->reply.rc == 0 && check_after_wait(router, op) == 0)
        pl_router_read(router, op);
    if (has_passed && router->replica.locks != NULL)
        pl_lock_table_end_read(router->replica.locks, op->plan.shared_grants);
}

static bool call(struct pl_router *router, struct pl_operation *op)
{
    if (!router->options.callbacks.call(router->options.callbacks.state, op))
        return false;
    if (op->reply.rc == 0) {
        submit(router, op);
        return false;
    }
    if (op->reply.rc == PL_ENOTLEADER || pl_router_is_unrouted(op, op->reply.rc))
        pl_router_refuse_without_lead(router,
                                      op); /* the data may have spread while it ran: it is sent again */
    return true;
}

/* A replica that has begun a state transfer meanwhile has no tables, so only the leader can say that one is gone. */
static bool end_search(struct pl_router *router, struct pl_operation *op)
{
    if (router->replica.state == NULL || op->reply.rc == PL_ENOTLEADER)
        pl_router_refuse_without_lead(router, op);
    else if (op->reply.rc != 0 || check_after_wait(router, op) == 0)
        pl_router_read(router, op);
    else if (!pl_router_still_leads(router, pl_router_lead_term(router)))
        pl_router_refuse_without_lead(router, op);
    return true;
}

/* A search runs elsewhere. pl_router_read() checks the term and the partitions' owner before and after it. */
static bool search(struct pl_router *router, struct pl_operation *op)
{
    const struct pl_router_callbacks *callbacks = &router->options.callbacks;

    return pl_router_read(router, op) != 0 ||
           (callbacks->search(callbacks->state, op) && end_search(router, op));
}

static int prepare(struct pl_router *router, struct pl_operation *op)
{
    if ((op->name == PL_OP_LOCATE_TOKEN || (pl_operation_has_token(op) && op->asked.token_home != NULL)) &&
        pl_prepare_token_home(op, router->options.partition_count, &router->options.clock) != 0)
        return op->reply.rc;
    switch (op->name) {
    case PL_OP_GET:
    case PL_OP_QUERY:
    case PL_OP_SCAN:
    case PL_OP_SEARCH:
    case PL_OP_PUT:
    case PL_OP_UPDATE:
    case PL_OP_DELETE:
        return pl_prepare(op, pl_router_tables(router), router->options.partition_count);
    case PL_OP_BATCH_GET:
    case PL_OP_BATCH_WRITE:
        return op->reply.rc = begin_batch(router, op);
    case PL_OP_TRANSACT_GET:
    case PL_OP_TRANSACT_WRITE:
        return op->reply.rc =
                   pl_prepare_transaction(op, pl_router_tables(router), router->options.partition_count);
    case PL_OP_REGION_WRITE:
        pl_router_renew_tables(router);
        return pl_region_prepare(op, pl_router_tables(router), router->options.partition_count);
    default:
        return 0;
    }
}

static bool start(struct pl_router *router, struct pl_operation *op)
{
    switch (op->name) {
    case PL_OP_GET:
        if (op->asked.deferrable)
            return put_off(router, op);
        return read_or_wait(router, op);
    case PL_OP_QUERY:
    case PL_OP_SCAN:
        return read_or_wait(router, op);
    case PL_OP_SEARCH:
        return search(router, op);
    case PL_OP_TABLES:
    case PL_OP_BACKUPS:
    case PL_OP_DESCRIBE:
        return complete(op, pl_router_describe(router, op));
    case PL_OP_RECORDS:
        return complete(op, pl_router_read_records(router, op));
    case PL_OP_REGION_READ:
        op->reply.rc = pl_router_read_region(router, op);
        return op->cold == NULL;
    case PL_OP_BATCH_GET:
        return complete(op, pl_router_read_batch(router, op));
    case PL_OP_BATCH_WRITE:
        return write_children(router, op);
    case PL_OP_DEAD_LETTERS:
        return complete(op, pl_router_list_dead_letters(router, op));
    case PL_OP_RUN_JOB:
    case PL_OP_REPLAY_DEAD_LETTERS:
    case PL_OP_PURGE_DEAD_LETTERS:
        router->options.callbacks.dead_letters(router->options.callbacks.state, op);
        return false;
    case PL_OP_CALL:
        return call(router, op);
    case PL_OP_COMMIT:
    case PL_OP_DRY_RUN:
    case PL_OP_UPDATE_JOB:
    case PL_OP_UPDATE_PROGRESS: /* a worker has prepared it, and knows the partition */
    case PL_OP_TRANSACT_GET:    /* the shard handles all children at the same moment */
    case PL_OP_TRANSACT_WRITE:
    case PL_OP_LOCATE_TOKEN:
    case PL_OP_REGION_WRITE:
    case PL_OP_PUT:
    case PL_OP_UPDATE:
    case PL_OP_DELETE:
        submit(router, op);
        return false;
    default:
        op->plan.partition = 0; /* the catalog's */
        submit(router, op);
        return false;
    }
}

static void hand_to_loader(struct pl_router *router, struct pl_operation *op)
{
    op->cold->generation = router->generation;
    if (op->cold->is_loading)
        router->options.callbacks.load(router->options.callbacks.state, op);
}

static bool load_or_start(struct pl_router *router, struct pl_operation *op)
{
    struct pl_snapshot *snapshot =
        pl_router_refresh_snapshot(router) == 0 ? router->read_context.snapshot : NULL;
    int rc = pl_cold_queue_add(&router->cold_queue, snapshot, router->options.partition_count, op);

    if (rc != 0)
        return complete(op, rc);
    if (op->cold == NULL)
        return start(router, op);
    hand_to_loader(router, op);
    return false;
}

static bool confirm_and_start(struct pl_router *router, struct pl_operation *op)
{
    bool may_be_cold = pl_router_checks_next(router) && pl_router_refresh_snapshot(router) == 0;
    int rc;

    if (op->resume == NULL || pl_router_lead_term(router) == 0)
        return complete(op, pl_router_refuse_without_lead(router, op));
    rc =
        pl_cold_queue_add_unconfirmed(&router->cold_queue, may_be_cold ? router->read_context.snapshot : NULL,
                                      router->options.partition_count, op);
    if (rc != 0)
        return complete(op, rc);
    hand_to_loader(router, op);
    if (!op->cold->is_loading)
        router->options.callbacks.confirm(router->options.callbacks.state, op);
    return false;
}

bool pl_router_checks_next(struct pl_router *router)
{
    return router->options.callbacks.load != NULL && pl_cold_alert_is_due(&router->cold_queue.alert);
}

bool pl_router_load_if_cold(struct pl_router *router, struct pl_snapshot *snapshot, struct pl_operation *op)
{
    if (pl_cold_queue_add(&router->cold_queue, snapshot, router->options.partition_count, op) != 0 ||
        op->cold == NULL)
        return false;
    hand_to_loader(router, op);
    return true;
}

void pl_router_refuse_cold(struct pl_operation *op)
{
    op->cold->rc = PL_ENOTLEADER;
}

bool pl_router_has_cold(const struct pl_router *router)
{
    return router->cold_queue.loading_weight > 0;
}

void pl_router_set_disk_wait(struct pl_router *router, bool (*on_disk_wait)(void *context, bool begins),
                             void *context)
{
    router->disk_wait = (struct pl_disk_wait){ on_disk_wait, context };
}

int pl_router_load_children(struct pl_router *router, struct pl_operation *op)
{
    if (router->disk_wait.note == NULL || router->replica.state == NULL)
        return 0;
    pl_cold_alert_poll();
    if (!pl_cold_alert_is_due(&router->cold_queue.alert) || pl_router_refresh_snapshot(router) != 0)
        return 0;
    return pl_cold_queue_wait(&router->cold_queue, router->read_context.snapshot,
                              router->options.partition_count, op, &router->disk_wait);
}

/* A replica that has replaced the one it was set aside at may still be empty. */
static bool resume(struct pl_router *router, struct pl_operation *op)
{
    uint32_t generation = op->cold->generation;
    int rc = op->cold->rc;

    op->cold = NULL;
    if (generation != router->generation || rc == PL_ENOTLEADER)
        return complete(op, pl_router_refuse_without_lead(router, op));
    if (rc == PL_EOVERLOAD)
        pl_operation_refuse(op, rc,
                            "this read has waited %d seconds for the disk: try again, or set a lower limit",
                            PL_COLD_WAIT_S);
    if (rc != 0)
        return complete(op, rc);
    return check_after_wait(router, op) != 0 || start(router, op);
}

/* Only a whole lookup waits here. In a ring its steps fail, and their sender repeats them. Returns as pl_router_run(). */
static bool fail_or_await_fill(struct pl_router *router, struct pl_operation *op)
{
    if (op->asked.walk.claims != PL_CLAIMS_LOOKUP || !pl_claim_fill_has_refused(&op->reply))
        return true;
    op->plan.awaits_fill = true;
    submit(router, op);
    return false;
}

static int look_up_after_fill(struct pl_router *router, struct pl_operation *op)
{
    int rc;

    if (router->replica.state == NULL)
        return PL_ENOTLEADER;
    pl_table_unref(op->plan.table);
    op->plan.table = NULL;
    op->plan.index = NULL;
    op->reply.why = NULL;
    rc = pl_prepare_table(op, pl_router_tables(router));
    if (rc == 0)
        rc = pl_prepare_keys(op, router->options.partition_count);
    if (rc == 0)
        rc = pl_router_read(router, op);
    if (rc != 0 || !op->reply.has_item)
        return rc;
    op->reply.item.bytes = pl_arena_copy(&op->arena, op->reply.item.bytes);
    op->reply.has_item = op->reply.item.bytes.data != NULL;
    return op->reply.has_item ? 0 : PL_ENOMEM;
}

static bool run(struct pl_router *router, struct pl_operation *op)
{
    if (op->cold != NULL)
        return resume(router, op);
    if (router->replica.state == NULL)
        return complete(op, pl_router_refuse_without_lead(router, op));
    if (prepare(router, op) != 0)
        return fail_or_await_fill(router, op);
    if (pl_router_confirms(router) && pl_router_must_confirm(router, op))
        return confirm_and_start(router, op);
    if (router->options.callbacks.load != NULL && pl_cold_queue_is_due(&router->cold_queue, op) &&
        op->name != PL_OP_REGION_READ)
        return load_or_start(router, op);
    if (router->disk_wait.note != NULL && pl_router_load_children(router, op) != 0)
        return complete(op, PL_EOVERLOAD);
    return start(router, op);
}

/* A follower hears of a new table, index, region or state of a global table a moment after its leader. */
static bool misses_something(const struct pl_operation *op)
{
    return op->reply.rc == PL_ENOTABLE || op->reply.rc == PL_ENOBACKUP || op->reply.rc == PL_EREGION ||
           op->name == PL_OP_REGION_WRITE || pl_router_is_unrouted(op, op->reply.rc) ||
           (op->reply.rc == PL_EINVALID && op->asked.walk.index_name.len > 0 && op->plan.index == NULL);
}

/* The reply was made in `term`, and points into no snapshot. Returns as pl_router_run(). */
static bool confirm_reply(struct pl_router *router, struct pl_operation *op, uint64_t term)
{
    if (!pl_router_still_leads(router, term))
        return complete(op, pl_router_refuse_without_lead(router, op));
    if (!pl_router_confirms(router))
        return true;
    op->cold = pl_arena_zalloc(&op->arena, 1, sizeof *op->cold);
    if (op->cold == NULL) {
        op->reply.why = NULL;
        return complete(op, PL_ENOMEM);
    }
    op->cold->generation = router->generation;
    op->cold->reply_term = term;
    router->options.callbacks.confirm(router->options.callbacks.state, op);
    return false;
}

bool pl_router_confirm(struct pl_router *router, struct pl_operation *op)
{
    if (router->replica.state == NULL)
        return complete(op, pl_router_refuse_without_lead(router, op));
    return confirm_reply(router, op, pl_router_lead_term(router));
}

bool pl_router_run(struct pl_router *router, struct pl_operation *op)
{
    uint64_t term = pl_router_lead_term(router);

    if (!run(router, op))
        return false;
    if (router->replica.lead == NULL || op->reply.rc == PL_ENOTLEADER)
        return true;
    if (op->name == PL_OP_REGION_READ || (op->reply.rc != 0 && misses_something(op)))
        return confirm_reply(router, op, term);
    if (op->reply.rc == 0 && op->asked.needs_leader && !pl_router_still_leads(router, term))
        pl_router_refuse_without_lead(router, op);
    return true;
}

/* The reply to CREATE and ALTER describes the table in its new state. */
static void describe_result(struct pl_router *router, struct pl_operation *op)
{
    if (op->reply.rc != 0 || op->name != PL_OP_ALTER || router->replica.state == NULL)
        return;
    if (pl_router_describe(router, op) != 0)
        op->reply.text = pl_bytes(NULL, 0); /* the table was altered all the same */
}

static void end_held_reply(struct pl_router *router, struct pl_operation *op)
{
    const struct pl_cold_state *cold = op->cold;

    op->cold = NULL;
    if (op->reply.rc == PL_ENOTLEADER || cold->generation != router->generation ||
        !pl_router_still_leads(router, cold->reply_term))
        pl_router_refuse_without_lead(router, op);
    op->done(op);
}

/* `op` was set aside, and is back from the loader or from its confirmation. */
static void take_back(struct pl_router *router, struct pl_operation *op)
{
    struct pl_cold_state *cold = op->cold;

    if (cold->reply_term != 0) {
        end_held_reply(router, op);
        return;
    }
    if (cold->is_loading) {
        pl_cold_queue_loaded(&router->cold_queue, op);
        if (cold->is_unconfirmed && cold->rc == 0 && cold->generation == router->generation) {
            router->options.callbacks.confirm(router->options.callbacks.state, op);
            return;
        }
    } else {
        cold->rc = op->reply.rc;
    }
    cold->is_unconfirmed = false;
    pl_cold_queue_resume(op);
}

void pl_router_returned(struct pl_router *router, struct pl_operation *op)
{
    struct pl_operation *batch = op->parent;

    if (op->cold != NULL) {
        take_back(router, op);
        return;
    }
    /* The next read must see what was acknowledged. */
    pl_router_release_snapshot(router);
    if (op->reply.rc != 0 && op->name == PL_OP_CALL && !call(router, op))
        return;
    if (op->name == PL_OP_CALL && op->plan.commit != NULL)
        pl_remote_reads_clear(op->plan.commit->remote);
    if (op->name == PL_OP_CALL && op->reply.rc == 0)
        op->reply.rc = pl_call_unseal_result(op);
    if (op->name == PL_OP_SEARCH)
        end_search(router, op);
    else if (op->plan.awaits_fill && op->reply.rc == 0)
        op->reply.rc = look_up_after_fill(router, op);
    else if (!op->plan.has_waited)
        pl_hot_keys_note_parts(router->hot_keys, op);
    if (op->reply.rc == PL_ENOTLEADER)
        pl_router_refuse_without_lead(router, op);
    if (batch == NULL) {
        describe_result(router, op);
        op->done(op);
        return;
    }
    pl_gather_write(batch, op);
    if (--batch->pending > 0)
        return;
    pl_gather_end(batch);
    batch->done(batch);
}
