/* SPDX-License-Identifier: MIT */
#include "engine/shard/fill_waits.h"

#include "base/timed_wait.h"
#include "engine/execute/claim_fill.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/turn.h"

enum {
    WAITS_MAX = 1024,
    POLL_MS = 20, /* if the fill has ended here, but not yet for the group or the thread that has refused */
};

static bool is_filling(const struct pl_index *index)
{
    return index != NULL && index->has_claims && index->state != PL_INDEX_ACTIVE;
}

static uint64_t sum_fills(const struct pl_shard *shard)
{
    const struct pl_tables *tables = pl_shard_leads(shard) ? pl_shard_catalog(shard)->tables : NULL;
    uint64_t sum = 0;

    for (uint32_t t = 0; tables != NULL && t < tables->count; t++)
        for (uint32_t i = 0; i < tables->tables[t]->index_count; i++)
            sum += is_filling(&tables->tables[t]->indexes[i]) ? tables->tables[t]->indexes[i].id : 0;
    return sum;
}

/* Without background work, such as on a full disk, an engine without threads would wait in a busy loop. */
static bool may_fill_end(const struct pl_shard *shard)
{
    return !shard->fill_waits.is_stopped &&
           (shard->member || sum_fills(shard) == 0 || pl_shard_has_background_work(shard));
}

static bool is_overdue(const struct pl_operation *op, uint64_t now_ns)
{
    return (int32_t)((uint32_t)(now_ns / PL_MS_NS) - op->fill_wait_ms) >= PL_CLAIM_FILL_WAIT_MS;
}

/* ---- sequences ---------------------------------------------------------------------------------------- */

/* A connection does not pipeline the other operations. */
static const struct pl_operation_sequence *sequence_of(const struct pl_operation *op)
{
    if (op->name == PL_OP_CALL || pl_operation_kind(op->name) != PL_OPERATION_WRITE)
        return NULL;
    return op->parent != NULL ? op->parent->sequence : op->sequence;
}

static bool has_sequence(const struct pl_operation_queue *queue, const struct pl_operation_sequence *sequence)
{
    const struct pl_operation *op = sequence != NULL ? queue->first : NULL;

    while (op != NULL && sequence_of(op) != sequence)
        op = op->next;
    return op != NULL;
}

/* They still have their refusals. */
static void refuse_sequence(struct pl_shard *shard, const struct pl_operation_sequence *sequence)
{
    struct pl_fill_waits *waits = &shard->fill_waits;
    struct pl_operation_queue all = waits->operations;

    waits->operations = (struct pl_operation_queue){ 0 };
    while (all.first != NULL) {
        struct pl_operation *op = pl_operation_queue_pop(&all);

        if (sequence_of(op) == sequence) {
            waits->count--;
            pl_shard_finish(shard, op);
        } else {
            pl_operation_queue_push(&waits->operations, op);
        }
    }
}

/* ---- arriving ----------------------------------------------------------------------------------------- */

static bool add(struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_fill_waits *waits = &shard->fill_waits;
    uint64_t now_ns = pl_shard_now_ns(shard);

    if (op->fill_wait_ms == 0)
        op->fill_wait_ms = (uint32_t)(now_ns / PL_MS_NS + 1) | 1;
    if (waits->count == WAITS_MAX || is_overdue(op, now_ns) || !may_fill_end(shard))
        return false;
    if (waits->count++ == 0) {
        waits->fills = sum_fills(shard);
        waits->since_ns = now_ns;
    }
    pl_operation_queue_push(&waits->operations, op);
    return true;
}

/* A CALL must run again first. A trigger repeats its own step, and serves other partitions meanwhile. */
bool pl_shard_await_fill(struct pl_shard *shard, struct pl_operation *op)
{
    bool is_write = pl_is_single_write(op) || op->name == PL_OP_TRANSACT_WRITE || op->name == PL_OP_COMMIT;

    return is_write && op->holds == 0 && pl_claim_fill_has_refused(&op->reply) && add(shard, op);
}

static void hold_lookup(struct pl_shard *shard, struct pl_operation *op)
{
    const struct pl_table *table = pl_tables_find_id(pl_shard_catalog(shard)->tables, op->plan.table->id);

    if (table != NULL && is_filling(pl_table_index(table, op->asked.walk.index_name)) && add(shard, op))
        return;
    op->reply.rc = 0;
    pl_shard_finish_when_durable(shard, op); /* then the lead is confirmed, and its router sees the index */
}

static void hold_call(struct pl_shard *shard, struct pl_operation *op)
{
    if (op->reply.rc == 0)
        op->reply.rc = PL_ECONFLICT;
    else if (add(shard, op))
        return;
    pl_shard_finish(shard, op);
}

static bool hold_write(struct pl_shard *shard, struct pl_operation *op)
{
    const struct pl_operation_sequence *sequence = sequence_of(op);

    if (!has_sequence(&shard->fill_waits.operations, sequence))
        return false;
    if (sequence->is_shared) {
        refuse_sequence(shard, sequence);
        return false;
    }
    if (!add(shard, op)) {
        op->reply.rc = pl_operation_refuse(
            op, PL_EOVERLOAD, "an earlier write waits until a unique index is filled: retry the write");
        pl_shard_finish(shard, op);
    }
    return true;
}

bool pl_shard_hold_for_fill(struct pl_shard *shard, struct pl_operation *op)
{
    if (!op->plan.awaits_fill)
        return hold_write(shard, op);
    if (op->name == PL_OP_CALL)
        hold_call(shard, op);
    else
        hold_lookup(shard, op);
    return true;
}

/* ---- leaving ------------------------------------------------------------------------------------------ */

static void clear_refusal(struct pl_operation *op)
{
    op->reply.rc = 0;
    op->reply.why = NULL;
    op->reply.has_item = false;
    for (uint32_t i = 0; i < op->child_count; i++)
        clear_refusal(&op->children[i]);
}

void pl_shard_step_fill_waits(struct pl_shard *shard)
{
    struct pl_fill_waits *waits = &shard->fill_waits;
    struct pl_operation_queue all = waits->operations, due = { 0 };
    uint64_t now_ns = pl_shard_now_ns(shard), fills = sum_fills(shard);
    bool are_all_due = fills != waits->fills || !may_fill_end(shard) ||
                       (fills == 0 && pl_timed_wait_passed(now_ns, waits->since_ns, POLL_MS));

    waits->operations = (struct pl_operation_queue){ 0 };
    while (all.first != NULL) {
        struct pl_operation *op = pl_operation_queue_pop(&all);
        bool is_due = are_all_due || is_overdue(op, now_ns) || has_sequence(&due, sequence_of(op));

        if (is_due)
            clear_refusal(op);
        waits->count -= is_due;
        pl_operation_queue_push(is_due ? &due : &waits->operations, op);
    }
    if (due.first != NULL)
        pl_shard_submit_first(shard, due);
}
