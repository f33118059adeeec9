/* SPDX-License-Identifier: MIT */
#include "engine/execute/transact.h"

#include "base/timed_wait.h"
#include "engine/execute/admission.h"
#include "engine/execute/claims.h"
#include "engine/execute/commit.h"
#include "engine/execute/direct.h"
#include "engine/execute/prepare_transaction.h"
#include "engine/execute/unique.h"
#include "engine/records/change.h"
#include "engine/script/diagnostics/sentence.h"
#include "model/record.h"
#include "model/transaction.h"
#include "storage/journal/journal.h"

void pl_transact_deinit(struct pl_transact *transact)
{
    pl_inflight_free(transact->staged);
    pl_arena_deinit(&transact->arena);
    pl_buf_deinit(&transact->unique_writes);
    pl_buf_deinit(&transact->claims);
    pl_buf_deinit(&transact->change);
}

/* ---- staging ---------------------------------------------------------------------------------------- */

enum {
    STAGE = 1, /* the overlay's only batch */
    KEPT_BYTES_MAX = 1 << 20,
    EAGER_BYTES_MAX = 256 << 10, /* staging counts against the time of a direct run, and a commit does not */
    COPIED_RECORD_BYTES_MAX = 4096,
    RESOLVE_BYTES = 4 << 20, /* the last write and the remaining intents must still fit into the change */
};

static int clear(struct pl_transact *transact)
{
    transact->scripts_ns = 0;
    transact->out_of_time = false;
    transact->staged_count = 0;
    transact->shared_ms = 0;
    pl_arena_reset(&transact->arena);
    pl_buf_clear(&transact->unique_writes);
    pl_buf_clear(&transact->claims);
    /* Memory that a large transaction needed is not kept for small ones. */
    if (transact->change.capacity > KEPT_BYTES_MAX)
        pl_buf_deinit(&transact->change);
    pl_buf_clear(&transact->change);
    if (transact->staged == NULL)
        return pl_inflight_new(0, &transact->staged);
    pl_inflight_clear(transact->staged);
    return 0;
}

/* Put the effects of one child into the overlay, where later children see them. */
static int stage(struct pl_transact *transact, struct pl_bytes change)
{
    struct pl_bytes copy = pl_arena_copy(&transact->arena, change);
    struct pl_effect effect;
    int rc;

    if (copy.data == NULL)
        return PL_ENOMEM;
    pl_buf_append_bytes(&transact->change, copy);
    while ((rc = pl_change_take(&copy, &effect)) == 1) {
        if (effect.kind == PL_EFFECT_COUNT || pl_sequence_is_in(effect.key))
            continue;
        rc = pl_inflight_set(transact->staged, STAGE, effect.key, effect.value,
                             effect.kind == PL_EFFECT_DELETE);
        if (rc != 0)
            return rc;
    }
    return rc != 0 ? rc : pl_buf_status(&transact->change);
}

static struct pl_write_view staged_view(const struct pl_transact *transact, const struct pl_write_view *under)
{
    return (struct pl_write_view){ .inflight = transact->staged,
                                   .under = under,
                                   .snapshot = under->snapshot,
                                   .same_catalog = under->same_catalog };
}

static int check_room(const struct pl_transact *transact, struct pl_operation *op)
{
    size_t result_bytes = op->reply.result != NULL ? op->reply.result->whole.len : 0;

    /* The token's records must still fit. They are small, except for a procedure's result. */
    if (transact->change.len + result_bytes <= PL_JOURNAL_PAYLOAD_MAX - 4096)
        return 0;
    return pl_operation_refuse(
        op, PL_ELIMIT,
        "the transaction changes more than the %d MB that can be written at once, counting items "
        "and index entries whole: change fewer items",
        PL_JOURNAL_PAYLOAD_MAX >> 20);
}

/* ---- the children ----------------------------------------------------------------------------------- */

/* Failures that are about one child cancel the transaction. Others do not depend on the request. */
static bool cancels(int rc)
{
    return rc == PL_ECONDITION || rc == PL_EINVALID || rc == PL_EREJECTED || rc == PL_ESCRIPT ||
           rc == PL_ETHROUGHPUT || rc == PL_ECOLLECTION;
}

static bool may_run_scripts(const struct pl_operation *child)
{
    const struct pl_table *table = child->plan.table;
    bool may = table->has_before_write || child->asked.condition_name.len > 0;

    for (uint32_t i = 0; i < table->index_count && !may; i++)
        may = table->indexes[i].projection == PL_PROJECT_FUNCTION;
    return may;
}

static int evaluate_in_time(struct pl_transact *transact, struct pl_evaluator *evaluator,
                            struct pl_operation *child, struct pl_table_script *functions)
{
    uint64_t began_ns;
    int rc;

    if (transact->scripts_ms_max == 0 || !may_run_scripts(child))
        return pl_evaluate(evaluator, child, child->plan.table, functions);
    if (transact->scripts_ns >= transact->scripts_ms_max * PL_MS_NS) {
        transact->out_of_time = true;
        child->reply.rc =
            pl_operation_refuse(child, PL_ESCRIPT,
                                "the functions of the writes before this one" PL_SENTENCE_TIME "%u ms "
                                "together: write fewer items at once",
                                transact->scripts_ms_max);
        return child->reply.rc;
    }
    began_ns = pl_clock_monotonic_ns(&evaluator->clock);
    rc = pl_evaluate(evaluator, child, child->plan.table, functions);
    transact->scripts_ns += pl_clock_monotonic_ns(&evaluator->clock) - began_ns;
    return rc;
}

static struct pl_table_script *functions_of(struct pl_script *script, const struct pl_table *table)
{
    return script != NULL && table->module.len > 0 ? pl_script_table(script, table->name) : NULL;
}

struct unique_write {
    struct pl_operation *child;
    size_t offset, len; /* of its effects in the transaction's change */
};

static void gather_claims(struct pl_transact *transact, const struct pl_evaluator *evaluator)
{
    struct pl_fields in = { .rest = pl_buf_view(&evaluator->claims) };
    struct pl_claim_change change;

    while (pl_claim_change_take(&in, &change)) {
        change.writer = transact->position;
        pl_claim_change_put(&transact->claims, &change);
    }
}

static int judge_child(struct pl_transact *transact, struct pl_evaluator *evaluator,
                       struct pl_operation *child, struct pl_script *script, uint32_t times)
{
    int rc = evaluate_in_time(transact, evaluator, child, functions_of(script, child->plan.table));

    child->reply.capacity.table_halves *= times;
    if (rc != 0 || evaluator->change.len == 0)
        return rc;
    if (pl_table_has_unique_index(child->plan.table)) {
        struct unique_write write = { child, transact->change.len, evaluator->change.len };

        pl_buf_append(&transact->unique_writes, &write, sizeof write);
    }
    if (evaluator->claims.len > 0)
        gather_claims(transact, evaluator);
    return stage(transact, pl_buf_view(&evaluator->change));
}

/* Call this when all children are staged. A prepare leaves the claims to the second round. */
static int store_claims(struct pl_transact *transact, struct pl_evaluator *evaluator, struct pl_operation *op)
{
    int rc;

    if (transact->claims.len == 0)
        return pl_buf_status(&transact->claims);
    if (evaluator->intents != NULL)
        return pl_claim_changes_sum(&transact->claims, &evaluator->arena);
    rc = pl_claims_store(evaluator, &transact->claims, op->children, &transact->change);
    if (rc == PL_EREJECTED)
        return pl_prepare_cancelled(op);
    return rc != 0 ? rc : check_room(transact, op);
}

/* Call this when all children are staged. */
static int check_unique(const struct pl_transact *transact, struct pl_evaluator *evaluator,
                        struct pl_operation *op, struct pl_script *script)
{
    const struct pl_buf *writes = &transact->unique_writes;
    struct pl_unique_check check = { .before = evaluator->view.under,
                                     .after = &evaluator->view,
                                     .partition_count = evaluator->partition_count };
    struct unique_write write;
    bool cancelled = false;

    for (size_t at = 0; at < writes->len; at += sizeof write) {
        int rc;

        memcpy(&write, writes->data + at, sizeof write);
        rc = pl_unique_check(
            &check,
            &(struct pl_unique_write){ write.child, write.child->plan.table,
                                       functions_of(script, write.child->plan.table),
                                       pl_bytes(transact->change.data + write.offset, write.len) },
            &evaluator->why);
        if (rc == 0)
            continue;
        if (rc == PL_EOVERLOAD)
            return pl_operation_fail(op, rc, &evaluator->why);
        if (rc != PL_EREJECTED)
            return rc;
        pl_operation_fail(write.child, rc, &evaluator->why);
        write.child->reply.has_item = false;
        cancelled = true;
    }
    return cancelled ? pl_prepare_cancelled(op) : pl_buf_status(writes);
}

/* The list of reasons has only the first ValidationError, and no other reason beside it. */
static void tell_only(struct pl_operation *op, const struct pl_operation *invalid)
{
    for (uint32_t i = 0; i < op->child_count; i++) {
        if (&op->children[i] == invalid)
            continue;
        op->children[i].reply.rc = 0;
        op->children[i].reply.has_item = false;
        op->children[i].reply.capacity = (struct pl_capacity){ 0 };
    }
}

/* All conditions are tested, even after one has failed, so that all failures are reported. */
static int judge_children(struct pl_transact *transact, struct pl_evaluator *evaluator,
                          struct pl_operation *op, struct pl_script *script, uint32_t first)
{
    /* Transactions cost twice as much, because DynamoDB prepares and commits each write. */
    uint32_t times = op->name == PL_OP_TRANSACT_WRITE ? 2 : 1;
    bool cancelled = false;
    int rc = 0;

    for (uint32_t i = first; i < op->child_count; i++) {
        struct pl_operation *child = &op->children[i];

        transact->position = i;
        rc = judge_child(transact, evaluator, child, script, times);
        if (rc != 0 && !cancels(rc)) {
            op->reply.why = child->reply.why; /* whose memory lives as long as ours */
            return rc;
        }
        cancelled = cancelled || rc != 0;
        /* In a function transaction, later writes may depend on the refused one. */
        if (cancelled && op->plan.commit != NULL)
            break;
        if (rc == PL_EINVALID) {
            tell_only(op, child);
            break;
        }
        rc = check_room(transact, op);
        if (rc != 0)
            return rc;
    }
    return cancelled ? pl_prepare_cancelled(op) : 0;
}

/*
 * A cancelled transaction is charged too. Children that failed are free, unless a condition or a before_write
 * refused them: then their items were read.
 */
static void charge_children(const struct pl_evaluator *evaluator, struct pl_operation *op,
                            struct pl_deferred_charges *deferred)
{
    for (uint32_t i = 0; i < op->child_count; i++) {
        struct pl_operation *child = &op->children[i];

        if (child->reply.rc != 0 && child->reply.rc != PL_ECONDITION && child->reply.rc != PL_EREJECTED)
            continue;
        pl_capacity_add(&op->reply.capacity, &child->reply.capacity);
        pl_admission_defer(child->plan.table, &child->reply.capacity, &evaluator->clock, deferred);
    }
}

void pl_transact_charge(const struct pl_evaluator *evaluator, struct pl_operation *op)
{
    charge_children(evaluator, op, NULL);
}

static void share_time(struct pl_evaluator *evaluator, int64_t at_ms)
{
    evaluator->history.is_shared = true;
    evaluator->history.shared_ms = at_ms;
}

static uint32_t count_staged(const struct pl_transact *transact, const struct pl_operation *op)
{
    return op == transact->staged_call && op->plan.commit != NULL && op->plan.commit->is_current
               ? transact->staged_count
               : 0;
}

int pl_transact_write(struct pl_transact *transact, struct pl_evaluator *evaluator, struct pl_operation *op,
                      struct pl_script *script)
{
    struct pl_write_view view = evaluator->view;
    uint32_t first = count_staged(transact, op);
    int rc = first > 0 ? 0 : clear(transact);

    if (rc != 0)
        return rc;
    transact->staged_count = 0;
    transact->scripts_ns = 0;
    evaluator->view = staged_view(transact, &view);
    share_time(evaluator, transact->shared_ms);
    evaluator->defers_unique = true;
    rc = judge_children(transact, evaluator, op, script, first);
    if (rc == 0)
        rc = check_unique(transact, evaluator, op, script);
    if (rc == 0)
        rc = store_claims(transact, evaluator, op);
    evaluator->defers_unique = false;
    evaluator->history.is_shared = false;
    evaluator->view = view;
    if (rc == PL_ECANCELLED && evaluator->intents == NULL)
        pl_transact_charge(evaluator, op);
    if (rc != 0)
        pl_buf_clear(&transact->change);
    return rc;
}

/* ---- eager runs --------------------------------------------------------------------------------------- */

/* A small record goes into the overlay, so that the evaluation need not search the store again. */
static int find_stored(struct pl_transact *transact, const struct pl_write_view *view,
                       const struct pl_place *place, struct pl_item *out)
{
    struct pl_bytes key, record = pl_str("");
    int rc = pl_write_view_get(view, place->key, &record);

    if (rc != 0 && rc != PL_ENOTFOUND)
        return rc;
    if (rc != 0 || !pl_record_find(record, place->full, out))
        *out = (struct pl_item){ 0 };
    if (record.len > COPIED_RECORD_BYTES_MAX)
        return 0;
    key = pl_arena_copy(&transact->arena, place->key);
    record = pl_arena_copy(&transact->arena, record);
    if (key.data == NULL || record.data == NULL)
        return PL_ENOMEM;
    return pl_inflight_set(transact->staged, STAGE, key, record, rc != 0);
}

static int stage_write(struct pl_transact *transact, struct pl_evaluator *evaluator,
                       struct pl_operation *write, struct pl_script *script, struct pl_staged *out)
{
    int rc = find_stored(transact, &evaluator->view, &write->plan.place, &out->stored);

    if (rc == 0)
        rc = judge_child(transact, evaluator, write, script, 1);
    if (rc == 0)
        rc = pl_evaluate_find(evaluator, write, &out->image);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

int pl_transact_stage(struct pl_transact *transact, struct pl_evaluator *evaluator,
                      struct pl_operation *write, struct pl_script *script, uint32_t position,
                      struct pl_staged *out)
{
    struct pl_write_view view = evaluator->view;
    int rc = position == 0 ? clear(transact) : 0;

    *out = (struct pl_staged){ .is_last = true };
    if (rc != 0)
        return rc;
    PL_ASSERT(position == transact->staged_count);
    transact->scripts_ns = 0; /* the run has a shorter limit of its own */
    evaluator->view = staged_view(transact, &view);
    share_time(evaluator, transact->shared_ms);
    rc = stage_write(transact, evaluator, write, script, out);
    transact->shared_ms = evaluator->history.shared_ms;
    evaluator->history.is_shared = false;
    evaluator->view = view;
    transact->staged_count += rc == 0;
    out->is_last =
        transact->change.len > EAGER_BYTES_MAX || (rc != 0 && rc != PL_ECONDITION && rc != PL_EREJECTED);
    return rc;
}

/* ---- across groups ------------------------------------------------------------------------------------ */

int pl_transact_cancel(const struct pl_evaluator *evaluator, struct pl_operation *op)
{
    for (uint32_t i = 0; i < op->child_count && op->plan.commit == NULL; i++)
        if (op->children[i].reply.rc == PL_EINVALID)
            tell_only(op, &op->children[i]);
    if (op->name != PL_OP_TRANSACT_GET)
        pl_transact_charge(evaluator, op);
    return pl_prepare_cancelled(op);
}

/* The cleanup of an index that was dropped may have passed already. */
static int resolve_claim(struct pl_transact *transact, struct pl_evaluator *evaluator,
                         const struct pl_claim_change *change, const struct pl_tables *tables)
{
    int rc;

    if (pl_claim_change_index(change, pl_tables_find_id(tables, change->table_id)) == NULL)
        return 0;
    pl_arena_reset(&evaluator->arena);
    pl_buf_clear(&evaluator->change);
    rc = pl_claim_apply(&evaluator->view, change, &evaluator->arena, &evaluator->change, NULL);
    return rc != 0 ? rc : stage(transact, pl_buf_view(&evaluator->change));
}

int pl_transact_resolve(struct pl_transact *transact, struct pl_evaluator *evaluator,
                        struct pl_bytes *intents, uint64_t commit_ms, const struct pl_tables *tables,
                        struct pl_script *script)
{
    struct pl_write_view view = evaluator->view;
    struct pl_fields in = { .rest = *intents };
    struct pl_intent intent;
    int rc = clear(transact);

    evaluator->view = staged_view(transact, &view);
    share_time(evaluator, (int64_t)commit_ms);
    while (rc == 0 && transact->change.len < RESOLVE_BYTES && pl_intent_take(&in, &intent)) {
        const struct pl_table *table = pl_tables_find_stored(tables, intent.table_id);

        if (intent.is_claim) {
            rc = resolve_claim(transact, evaluator, &intent.claim, tables);
            continue;
        }
        if (table == NULL)
            continue; /* it was dropped, and left no backup */
        rc = pl_evaluate_intent(evaluator, &intent, table, functions_of(script, table));
        if (rc == 0 && evaluator->change.len > 0)
            rc = stage(transact, pl_buf_view(&evaluator->change));
    }
    evaluator->history.is_shared = false;
    evaluator->view = view;
    *intents = in.rest;
    return in.failed ? PL_ECORRUPT : rc;
}

/* ---- reading ---------------------------------------------------------------------------------------- */

/* Twice what a consistent read costs. */
static int find_child(struct pl_evaluator *evaluator, struct pl_operation *child, struct pl_item *out)
{
    int rc = pl_evaluate_find(evaluator, child, out);

    if (rc != 0 && rc != PL_ENOTFOUND)
        return rc;
    child->reply.capacity =
        (struct pl_capacity){ .table_halves = 2 * pl_capacity_read(rc == 0 ? out->size_bytes : 0, true) };
    return rc;
}

/* Copy the item: the reply lives longer than the evaluation. */
static int answer_child(struct pl_operation *child, struct pl_item item)
{
    if (child->plan.projection != NULL) {
        int rc = pl_projection_apply(child->plan.projection, item, &child->arena, &child->reply_bytes, &item);

        if (rc != 0)
            return rc;
    } else {
        item.bytes = pl_arena_copy(&child->arena, item.bytes);
        if (item.bytes.data == NULL)
            return PL_ENOMEM;
    }
    child->reply.has_item = true;
    child->reply.item = item;
    return 0;
}

static int admit(const struct pl_evaluator *evaluator, struct pl_operation *op)
{
    bool throttled = false;

    for (uint32_t i = 0; i < op->child_count; i++) {
        struct pl_operation *child = &op->children[i];
        struct pl_reason why;

        child->reply.rc = pl_admission_read(child->plan.table, NULL, &evaluator->clock, &why);
        if (child->reply.rc == 0)
            continue;
        pl_operation_fail(child, child->reply.rc, &why);
        throttled = true;
    }
    return throttled ? pl_prepare_cancelled(op) : 0;
}

static int refuse_size(struct pl_operation *op)
{
    return pl_operation_refuse(op, PL_EINVALID,
                               "Transaction payload size cannot exceed 4MB: ask for fewer items");
}

int pl_transact_get(struct pl_evaluator *evaluator, struct pl_operation *op)
{
    uint64_t size_bytes = 0;
    int rc = admit(evaluator, op);

    if (rc != 0)
        return rc;
    for (uint32_t i = 0; i < op->child_count; i++) {
        struct pl_operation *child = &op->children[i];
        struct pl_item item;

        rc = find_child(evaluator, child, &item);
        if (rc == PL_ENOTFOUND)
            continue;
        if (rc != 0)
            return rc;
        size_bytes += item.size_bytes;
        if (size_bytes > PL_TRANSACTION_BYTES_MAX)
            return refuse_size(op);
        rc = answer_child(child, item);
        if (rc != 0)
            return rc;
        op->reply.count++;
    }
    if (evaluator->intents == NULL)
        pl_transact_charge(evaluator, op);
    return 0;
}

int pl_transact_conclude_get(const struct pl_evaluator *evaluator, struct pl_operation *op)
{
    uint64_t size_bytes = 0;

    for (const struct pl_operation *child = op->children; child < op->children + op->child_count; child++) {
        op->reply.count += child->reply.has_item;
        size_bytes += child->reply.has_item ? child->reply.item.size_bytes : 0;
    }
    if (size_bytes > PL_TRANSACTION_BYTES_MAX)
        return refuse_size(op);
    pl_transact_charge(evaluator, op);
    return 0;
}

int pl_transact_repeat(struct pl_evaluator *evaluator, struct pl_operation *op)
{
    for (uint32_t i = 0; i < op->child_count; i++) {
        struct pl_item item;
        int rc = find_child(evaluator, &op->children[i], &item);

        if (rc != 0 && rc != PL_ENOTFOUND)
            return rc;
    }
    pl_transact_charge(evaluator, op);
    return 0;
}

/* ---- dry runs --------------------------------------------------------------------------------------- */

/* The item of `write` as it is staged now. */
static int copy_image(struct pl_evaluator *evaluator, struct pl_operation *write, struct pl_item *out)
{
    int rc = pl_evaluate_find(evaluator, write, out);

    if (rc != 0) {
        *out = (struct pl_item){ 0 };
        return rc == PL_ENOTFOUND ? 0 : rc;
    }
    out->bytes = pl_arena_copy(&write->arena, out->bytes);
    return out->bytes.data == NULL ? PL_ENOMEM : 0;
}

static int make_final(struct pl_evaluator *evaluator, struct pl_operation *write)
{
    int rc;

    if (write->plan.is_final)
        return 0;
    rc = copy_image(evaluator, write, &write->asked.item);
    write->name = write->asked.item.bytes.data != NULL ? PL_OP_PUT : PL_OP_DELETE;
    write->plan.is_final = true;
    return rc;
}

static int dry_run_read(struct pl_evaluator *evaluator, struct pl_operation *request)
{
    uint32_t count;
    struct pl_operation *gets = pl_request_parts(request, &count);

    for (uint32_t i = 0; i < count; i++) {
        struct pl_item item;
        /* A batch may have left the key unprocessed. */
        int rc = gets[i].reply.rc != 0 ? PL_ENOTFOUND : pl_evaluate_find(evaluator, &gets[i], &item);

        gets[i].reply.has_item = false;
        if (rc == 0)
            rc = answer_child(&gets[i], item);
        if (rc != 0 && rc != PL_ENOTFOUND)
            return rc;
    }
    return 0;
}

/* A refused request is charged now, and an accepted one when it is committed. */
static int dry_run_write(struct pl_transact *transact, struct pl_evaluator *evaluator,
                         struct pl_dry_run *dry_run, struct pl_script *script)
{
    struct pl_operation *request = dry_run->request;
    uint32_t count;
    struct pl_operation *writes = pl_request_parts(request, &count);
    int rc = writes == request ? judge_child(transact, evaluator, request, script, 1)
                               : judge_children(transact, evaluator, request, script, 0);

    if (rc == PL_ECONDITION || rc == PL_EREJECTED)
        pl_admission_defer(request->plan.table, &request->reply.capacity, &evaluator->clock,
                           dry_run->deferred);
    else if (rc == PL_ECANCELLED)
        charge_children(evaluator, request, dry_run->deferred);
    for (uint32_t i = 0; i < request->child_count && rc == 0; i++)
        pl_capacity_add(&request->reply.capacity, &writes[i].reply.capacity);
    for (uint32_t i = 0; i < count && rc == 0; i++)
        rc = copy_image(evaluator, &writes[i], &dry_run->images[i]);
    return rc;
}

static int add_to_read_set(struct pl_evaluator *evaluator, struct pl_dry_run *dry_run)
{
    uint32_t count;
    struct pl_operation *parts = pl_request_parts(dry_run->request, &count);

    for (uint32_t i = 0; i < count; i++) {
        struct pl_item item;
        int rc = pl_evaluate_find(evaluator, &parts[i], &item);

        if (rc != 0 && rc != PL_ENOTFOUND)
            return rc;
        pl_read_set_add_item(dry_run->read_set, &parts[i].plan.place, rc == 0 ? &item : NULL);
    }
    return 0;
}

/* The items are laid over whatever this group has of their partitions. */
static int stage_stored(struct pl_transact *transact, struct pl_evaluator *evaluator,
                        struct pl_dry_run *dry_run)
{
    uint32_t count;
    struct pl_operation *parts = pl_request_parts(dry_run->request, &count);
    int rc = 0;

    for (uint32_t i = 0; i < count && rc == 0; i++) {
        const struct pl_item *item = dry_run->stored[i].bytes.data != NULL ? &dry_run->stored[i] : NULL;

        pl_buf_clear(&evaluator->change);
        rc = pl_place_set(&parts[i].plan.place, &evaluator->view, item, &evaluator->scratch,
                          &evaluator->change);
        if (rc == 0)
            rc = stage(transact, pl_buf_view(&evaluator->change));
    }
    return rc;
}

int pl_transact_dry_run(struct pl_transact *transact, struct pl_evaluator *evaluator, struct pl_operation *op,
                        struct pl_script *script)
{
    struct pl_dry_run *dry_run = op->plan.commit->dry_run;
    struct pl_operation *request = dry_run->request;
    struct pl_write_view view = evaluator->view;
    int rc = clear(transact);

    evaluator->view = staged_view(transact, &view);
    evaluator->defers_unique = true;
    if (rc == 0 && dry_run->stored != NULL)
        rc = stage_stored(transact, evaluator, dry_run);
    if (rc == 0)
        rc = add_to_read_set(evaluator, dry_run);
    for (uint32_t i = 0; i < dry_run->write_count && rc == 0; i++) {
        struct pl_operation *write = dry_run->writes[i];

        rc = judge_child(transact, evaluator, write, script, 1);
        rc = rc == 0 ? make_final(evaluator, write)
                     : pl_commit_explain(write, write->asked.site, rc, pl_operation_why(op));
    }
    if (rc == 0)
        request->reply.rc = pl_operation_kind(request->name) == PL_OPERATION_READ
                                ? dry_run_read(evaluator, request)
                                : dry_run_write(transact, evaluator, dry_run, script);
    if (request->reply.rc != 0 && request->reply.rc != PL_ECONDITION)
        request->reply.has_item = false;
    evaluator->defers_unique = false;
    evaluator->view = view;
    op->plan.commit->exceeds_limit = transact->out_of_time || request->reply.rc == PL_ELIMIT;
    return rc;
}
