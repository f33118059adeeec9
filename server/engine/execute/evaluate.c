/* SPDX-License-Identifier: MIT */
#include "engine/execute/evaluate.h"

#include "base/trusted_clock.h"
#include "engine/execute/admission.h"
#include "engine/execute/claims.h"
#include "engine/execute/empty_lists.h"
#include "engine/execute/expiry.h"
#include "engine/execute/index.h"
#include "engine/execute/prepare.h"
#include "engine/execute/region_plan.h"
#include "engine/execute/shared_lock.h"
#include "engine/execute/unique.h"
#include "engine/execute/write_cost.h"
#include "engine/execute/write_warnings.h"
#include "engine/records/change.h"
#include "engine/records/collection.h"
#include "engine/records/early_expiry.h"
#include "engine/records/history.h"
#include "engine/records/stream.h"
#include "engine/records/version.h"
#include "engine/script/diagnostics/sentence.h"
#include "model/exceeded.h"
#include "model/refusal.h"

void pl_evaluator_deinit(struct pl_evaluator *evaluator)
{
    pl_arena_deinit(&evaluator->arena);
    pl_buf_deinit(&evaluator->new_bytes);
    pl_buf_deinit(&evaluator->script_bytes);
    pl_buf_deinit(&evaluator->scratch);
    pl_buf_deinit(&evaluator->change);
    pl_buf_deinit(&evaluator->claims);
}

/*
 * A write, in the order of judge():
 *
 *     admit ─▸ find_old ─▸ test_condition ─▸ make_new ─▸ test_named_condition ─▸ run_before_write ─▸ check_types
 *                                                         write_effects ◂─ return_values ◂─ check_size ◂─┘
 *
 * Each step returns 0 or the reason for a refusal, which ends the write with an empty change. The effects are the
 * item, its count, index entries, the size of its collection, its expiry, its history, its version and the stream record,
 * in this order. A version from another region goes straight from find_old to write_effects.
 */
struct write {
    struct pl_evaluator *evaluator;
    struct pl_operation *op;
    const struct pl_table *table;
    struct pl_table_script *script;
    bool has_old, has_new;
    struct pl_item old, new;
    struct pl_capacity used;         /* by the table's indexes */
    const struct pl_intent *intent;  /* that is resolved; usually NULL */
    struct received_write *received; /* from another region; usually NULL */
};

struct received_write {
    struct pl_version version;
    uint64_t source;
    bool has_image; /* the version is an expiry, and `new` is the item that has expired */
    struct pl_version_work work;
    struct pl_stored_version before;
    bool has_before, is_conflict;
    uint32_t *left_out;
};

/* It was acknowledged elsewhere, so no limit may refuse it. */
static bool is_decided(const struct write *w)
{
    return w->intent != NULL || w->received != NULL;
}

/* ---- capacity --------------------------------------------------------------------------------------- */

/* Deletions by the service itself are free. */
static bool is_free(const struct write *w)
{
    return w->op->asked.actor == PL_ACTOR_EXPIRY;
}

/* Expiry and migrations pass the fence. Nobody is told that their writes have succeeded, and other regions make them too. */
static int admit_to_region(struct write *w)
{
    const struct pl_table *table = w->table;
    enum pl_actor actor = w->op->asked.actor;
    bool writes = w->op->name != PL_OP_CONDITION_CHECK;
    int rc = pl_version_admit(table, writes, &w->evaluator->why);
    struct pl_bytes region;

    if (rc != 0 || !pl_fence_is_up(w->evaluator->fence) || !writes || actor == PL_ACTOR_EXPIRY ||
        actor == PL_ACTOR_MIGRATION || actor == PL_ACTOR_RAW_MIGRATION ||
        !pl_fence_blocks(w->evaluator->fence, table->global->own))
        return rc;
    region = pl_global_own_region(table->global);
    return pl_reason_set(&w->evaluator->why, PL_EREGION,
                         "%.*s in %.*s waits for the other regions, because the journal was cut: write to "
                         "another region, or see perilune region list",
                         (int)table->name.len, table->name.data, (int)region.len, region.data);
}

static int admit(struct write *w)
{
    if (w->table->global != NULL && admit_to_region(w) != 0)
        return PL_EREGION;
    return is_free(w) ? 0 : pl_admission_write(w->table, &w->evaluator->clock, &w->evaluator->why);
}

static int admit_to_indexes(struct write *w)
{
    return is_free(w) ? 0
                      : pl_admission_indexes(w->table, &w->used, &w->evaluator->clock, &w->evaluator->why);
}

/* ---- the stored item and the condition -------------------------------------------------------------- */

static int find_old(struct write *w)
{
    int rc = pl_place_get(&w->op->plan.place, &w->evaluator->view, &w->old);

    w->has_old = rc == 0;
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* Copy the item: the reply lives longer than the evaluation and the page. */
static int reply_with(struct write *w, struct pl_item item)
{
    struct pl_bytes copy = pl_arena_copy(&w->op->arena, item.bytes);

    if (copy.data == NULL)
        return PL_ENOMEM;
    w->op->reply.has_item = true;
    w->op->reply.item = (struct pl_item){ .bytes = copy, .size_bytes = item.size_bytes };
    return 0;
}

static int condition_failed(struct write *w)
{
    if (w->op->asked.return_old_on_failure && w->has_old && reply_with(w, w->old) != 0)
        return PL_ENOMEM;
    return PL_ECONDITION;
}

/* The deletion was decided a while ago. Since then the item may have got a later expiry, or be gone. */
static bool has_expired(const struct write *w)
{
    return w->has_old && pl_expiry_is_due(w->table, w->old, pl_clock_wall_ms(&w->evaluator->clock));
}

static int test_condition(struct write *w)
{
    if (w->op->asked.actor == PL_ACTOR_EXPIRY)
        return has_expired(w) ? 0 : PL_ECONDITION;
    if (w->op->plan.condition == NULL ||
        pl_condition_test(w->op->plan.condition, w->has_old ? &w->old : NULL))
        return 0;
    return condition_failed(w);
}

/* Equal items have equal bytes. The parts of a transaction from another node have not been through prepare.c. */
static bool is_expected_item(const struct write *w)
{
    const struct pl_value *expected = w->op->asked.condition_args;

    return w->has_old && expected != NULL && pl_bytes_equal(expected->payload, w->old.bytes);
}

static int test_named_condition(struct write *w)
{
    struct pl_operation *op = w->op;
    bool holds = false;
    int rc;

    if (op->asked.condition_name.len == 0)
        return 0;
    if (pl_prepare_expects_item(op))
        return is_expected_item(w) ? 0 : condition_failed(w);
    if (w->script == NULL) {
        pl_reason_set(&w->evaluator->why, PL_ESCRIPT,
                      "the module with the condition @%.*s" PL_SENTENCE_NOT_LOADED,
                      (int)op->asked.condition_name.len, op->asked.condition_name.data);
        return pl_sentence_name_table(&w->evaluator->why, w->table);
    }
    rc = pl_script_condition_named(w->script, op->asked.condition_name, w->has_old ? &w->old : NULL,
                                   w->has_new ? &w->new : NULL, op->asked.condition_args, &holds,
                                   &w->evaluator->why);
    if (rc == 0)
        return holds ? 0 : condition_failed(w);
    w->op->reply.is_verbatim = pl_reason_details(&w->evaluator->why, rc, &(struct pl_item){ 0 });
    w->op->reply.is_of_condition = true;
    return rc;
}

/* ---- the new item ----------------------------------------------------------------------------------- */

static int apply_update(struct write *w)
{
    struct pl_evaluator *e = w->evaluator;
    const struct pl_update *update = w->op->plan.update;
    struct pl_item old = w->has_old ? w->old : w->op->asked.item;
    struct pl_bytes attribute;
    struct pl_reason start;
    int rc;

    e->why.text[0] = '\0';
    rc = pl_update_apply(update, old, !w->has_old, &e->arena, &e->new_bytes, &w->new, &e->why);
    if (rc == 0 && e->why.text[0] != '\0') {
        pl_warn_of_lost_digits(e, w->table, w->new, &e->why);
        e->why.text[0] = '\0';
    }
    if (rc != PL_EINVALID || !pl_prepare_names_causes(w->op))
        return rc;
    start = e->why;
    attribute = pl_update_find_misfit(update, old, !w->has_old, &e->arena, &e->new_bytes);
    return attribute.len == 0 ? rc
                              : pl_reason_set(&e->why, rc, "%s (attribute %.*s)", start.text,
                                              (int)pl_bytes_shortened(attribute, 255).len, attribute.data);
}

static int make_updated(struct write *w)
{
    struct pl_operation *op = w->op;
    struct pl_evaluator *e = w->evaluator;

    if (!w->has_old && op->plan.update != NULL && !pl_update_creates(op->plan.update))
        return 0; /* REMOVE and DELETE alone create nothing */
    if (op->plan.update == NULL) {
        w->has_new = true;
        w->new = w->has_old ? w->old : op->asked.item;
        return 0;
    }
    w->has_new = true;
    pl_buf_clear(&e->new_bytes);
    return apply_update(w);
}

static int make_new(struct write *w)
{
    switch (w->op->name) {
    case PL_OP_PUT:
        w->has_new = true;
        w->new = w->op->asked.item;
        return 0;
    case PL_OP_UPDATE:
        return make_updated(w);
    case PL_OP_CONDITION_CHECK:
        w->has_new = w->has_old;
        w->new = w->old;
        return 0;
    default:
        return 0;
    }
}

/* A script may change everything but the key: with another key the item would be stored at the wrong place. */
static int check_key_kept(struct write *w)
{
    struct pl_buf pk = { 0 }, tail = { 0 };
    bool kept = pl_key_schema_encode(&w->table->keys, w->new, &pk, &tail, NULL) == PL_KEY_WHOLE &&
                pl_bytes_equal(pl_buf_view(&pk), w->op->plan.pk) &&
                pl_bytes_equal(pl_buf_view(&tail), w->op->plan.tail);
    bool whole = pl_buf_status(&pk) == 0 && pl_buf_status(&tail) == 0;

    pl_buf_deinit(&pk);
    pl_buf_deinit(&tail);
    if (!whole)
        return PL_ENOMEM;
    return kept
               ? 0
               : pl_reason_set(&w->evaluator->why, PL_ESCRIPT, "before_write must not change the item's key");
}

static const char *writer_name(enum pl_actor actor)
{
    return pl_actor_is_procedure(actor) ? "procedure" : pl_actor_name(actor);
}

static int run_before_write(struct write *w)
{
    struct pl_evaluator *e = w->evaluator;
    struct pl_write_context context;
    bool unchanged = true;
    int rc;

    if (!w->table->has_before_write || w->op->plan.is_final || pl_actor_is_raw(w->op->asked.actor) ||
        (!w->has_new && !w->has_old))
        return 0;
    if (w->op->asked.actor == PL_ACTOR_EXPIRY)
        return 0; /* as in DynamoDB, no condition keeps an expired item; otherwise it would be asked again and again */
    if (w->script == NULL) {
        pl_reason_set(&e->why, PL_ESCRIPT, "the table's module with before_write" PL_SENTENCE_NOT_LOADED);
        return pl_sentence_name_table(&e->why, w->table);
    }
    pl_buf_clear(&e->script_bytes);
    context = (struct pl_write_context){ .writer = writer_name(w->op->asked.actor) };
    rc = pl_script_before_write(w->script, &context, w->has_old ? &w->old : NULL, w->has_new ? &w->new : NULL,
                                &e->arena, &e->script_bytes, &w->new, &unchanged, &w->evaluator->why);
    w->op->reply.is_verbatim = context.has_called_refuse;
    if (rc != 0 || unchanged)
        return rc;
    return check_key_kept(w);
}

/* `asked` is the item that before_write has got. A client's own map stays one. */
static int check_types(struct write *w, struct pl_item asked)
{
    bool is_of_client = (w->op->asked.actor == PL_ACTOR_CLIENT || w->op->asked.actor == PL_ACTOR_RAW) &&
                        asked.bytes.data == w->new.bytes.data;
    int rc;

    if (w->table->attributes.count == 0 || !w->has_new)
        return 0;
    rc = pl_declared_types_check_item(w->table->attributes, w->table->name, w->new,
                                      w->has_old ? &w->old : NULL, &w->evaluator->why);
    if (rc == 0 || is_of_client || !pl_empty_lists_make(w->table->attributes, &w->evaluator->arena, &w->new))
        return rc;
    w->evaluator->why.text[0] = '\0';
    return check_types(w, asked);
}

/* Only DynamoDB's API and raw writes may store a time that never comes. `asked` is the item that before_write has got. */
static int check_ttl(struct write *w, struct pl_item asked)
{
    enum pl_actor by = w->op->asked.actor;
    bool is_exempt = by == PL_ACTOR_RAW || (by == PL_ACTOR_CLIENT && !pl_prepare_names_causes(w->op));

    if (is_exempt && asked.bytes.data == w->new.bytes.data)
        return 0;
    return pl_expiry_check_change(w->table, w->has_old ? &w->old : NULL, is_exempt ? &asked : NULL, w->new,
                                  pl_clock_wall_ms(&w->evaluator->clock), &w->evaluator->why);
}

static int refuse_size(struct write *w)
{
    return pl_reason_set(&w->evaluator->why, PL_EINVALID, "%s",
                         w->op->name == PL_OP_UPDATE ? PL_UPDATED_SIZE_EXCEEDED : PL_ITEM_SIZE_EXCEEDED);
}

static int check_size(struct write *w)
{
    return w->has_new && w->new.size_bytes > PL_ITEM_SIZE_MAX ? refuse_size(w) : 0;
}

/*
 * An item's entries in local indexes are stored with it and count as part of it. An item that became too
 * large because an index was made later may stay, but not grow.
 */
static int check_size_with_entries(struct write *w, struct pl_index_local_bytes local)
{
    uint64_t before = local.before + (w->has_old ? w->old.size_bytes : 0);
    uint64_t after = local.after + (w->has_new ? w->new.size_bytes : 0);

    return after > PL_ITEM_SIZE_MAX && after > before ? refuse_size(w) : 0;
}

static int check_unique(struct write *w)
{
    struct pl_evaluator *e = w->evaluator;

    if (e->defers_unique || !pl_table_has_unique_index(w->table))
        return 0;
    if (pl_buf_status(&e->change) != 0)
        return PL_ENOMEM;
    return pl_unique_check(
        &(struct pl_unique_check){ .before = &e->view, .partition_count = e->partition_count },
        &(struct pl_unique_write){ w->op, w->table, w->script, pl_buf_view(&e->change) }, &e->why);
}

/* ---- the effects ------------------------------------------------------------------------------------ */

static bool changes_nothing(const struct write *w)
{
    if (w->has_old != w->has_new)
        return false;
    return !w->has_old || pl_bytes_equal(w->old.bytes, w->new.bytes);
}

/*
 * A trigger must get all records since its declaration, and compares their times with that. So a clock that
 * was set back must not make a record look older than the declaration.
 */
static int64_t record_ms(const struct write *w)
{
    int64_t at_ms = pl_clock_wall_ms(&w->evaluator->clock);

    for (uint32_t i = 0; i < w->table->trigger_count; i++)
        if (w->table->triggers[i].created_ms > at_ms)
            at_ms = w->table->triggers[i].created_ms;
    return at_ms;
}

static void tell_stream(struct write *w, struct pl_stream_origin origin)
{
    struct pl_evaluator *e = w->evaluator;
    struct pl_stream_write write = { .table = w->table,
                                     .partition = w->op->plan.partition,
                                     .old = w->has_old ? &w->old : NULL,
                                     .new = w->has_new ? &w->new : NULL,
                                     .actor = pl_actor_stored(w->op->asked.actor),
                                     .cascade_depth = w->op->asked.cascade_depth,
                                     .origin = origin };

    write.sequence = pl_sequences_draw(e->sequences, w->op->plan.partition);
    write.at_ms = record_ms(w);
    pl_stream_append(&write, &e->change);
}

/* A transaction that was prepared before the history began has no record in any group, so each restore has all of it. */
static void write_history(struct write *w)
{
    struct pl_evaluator *e = w->evaluator;
    struct pl_history_record record = { .committed.version =
                                            w->intent != NULL ? w->intent->table_version : w->table->version,
                                        .has_old = w->has_old,
                                        .old = w->old,
                                        .pk = w->op->plan.pk,
                                        .tail = w->op->plan.tail };

    if (record.committed.version < w->table->history.since_version)
        return;
    record.committed.at_ms = pl_history_clock_draw(&e->history, &e->clock);
    record.stored = (struct pl_history_stamp){ e->history.last_ms, w->table->version };
    record.sequence = pl_sequences_draw(e->sequences, w->op->plan.partition);
    pl_history_append(&e->change, w->op->plan.partition, w->table->history.id, &record);
}

static int locate_version(struct write *w, struct pl_version_work *out)
{
    struct pl_evaluator *e = w->evaluator;

    *out = (struct pl_version_work){
        &e->view, w->table, e->partition_count, &e->arena, { e->run, pl_clock_monotonic_ns(&e->clock) }
    };
    return pl_version_locate_at(out, w->op->plan.pk, w->op->plan.tail, w->op->plan.place);
}

static bool is_expiry_of(struct pl_timestamp at, const struct pl_stored_version *stored)
{
    return at.is_expired && stored != NULL && !stored->version.is_deleted &&
           at.time_us == stored->version.at.time_us && at.incarnation == stored->version.at.incarnation;
}

static int store_image(struct write *w, const struct pl_version_work *work,
                       const struct pl_stored_version *before, struct pl_timestamp at)
{
    uint64_t source = w->received != NULL ? w->received->source : 0;

    if (w->has_old && is_expiry_of(at, before))
        return pl_image_set(work, at, w->old, before->sequence, source, &w->evaluator->change);
    if (w->received != NULL && w->received->has_image)
        return pl_image_set(work, at, w->new, 0, source, &w->evaluator->change);
    return 0;
}

/* Store the version, with a stream record if the item has changed or a conflict must be reported. */
static int store_version(struct write *w, const struct pl_version_work *work,
                         const struct pl_stored_version *before, const struct pl_version *version)
{
    struct pl_evaluator *e = w->evaluator;
    struct pl_stored_version after = { *version, pl_sequences_draw(e->sequences, work->partition) };
    bool is_conflict = w->received != NULL && w->received->is_conflict;
    int rc = pl_version_replace(work, before, &after, w->received != NULL ? w->received->source : 0,
                                &e->scratch, &e->change);

    if (rc == 0 && version->at.is_expired)
        rc = store_image(w, work, before, version->at);
    if (rc == 0 && w->table->stream_id != 0 && (is_conflict || !changes_nothing(w))) {
        struct pl_stream_origin origin = pl_version_origin(w->table->global, version);

        origin.is_conflict = is_conflict;
        origin.is_from_rejoin =
            pl_version_has_old_items(w->table) && pl_region_was_rolled_back(w->table->global);
        tell_stream(w, origin);
    }
    return rc != 0 ? rc : pl_buf_status(&e->change);
}

static int write_version(struct write *w)
{
    const struct received_write *received = w->received;
    struct pl_version version = { .is_deleted = !w->has_new,
                                  .actor = pl_actor_stored(w->op->asked.actor),
                                  .cascade_depth = w->op->asked.cascade_depth };
    struct pl_stored_version stored;
    const struct pl_stored_version *before;
    struct pl_version_work work;
    uint64_t second;
    int rc;

    if (received != NULL)
        return store_version(w, &received->work, received->has_before ? &received->before : NULL,
                             &received->version);
    rc = locate_version(w, &work);
    if (rc == 0)
        rc = pl_version_get(&work, w->has_old, &stored);
    before = rc == 0 ? &stored : NULL;
    if (rc == 0 || rc == PL_ENOTFOUND)
        rc = pl_version_make(&work, before, pl_clock_wall_ms(&w->evaluator->clock), &version);
    if (rc == 0 && version.at.is_expired && pl_expiry_second(w->table, w->old, &second))
        rc = pl_version_add_note(
            &version, (struct pl_expiry_note){ second, pl_expiry_item_is_only_key(w->table, w->old) },
            work.arena);
    return rc != 0 ? rc : store_version(w, &work, before, &version);
}

static struct pl_collection_work collection_work(struct write *w)
{
    struct pl_evaluator *e = w->evaluator;

    return (struct pl_collection_work){ .view = &e->view,
                                        .partition_count = e->partition_count,
                                        .table = w->table,
                                        .bytes_max = is_decided(w) ? 0 : e->collection_bytes_max,
                                        .arena = &e->arena,
                                        .scratch = &e->scratch,
                                        .change = &e->change };
}

static int update_collection(struct write *w)
{
    struct pl_collection_work work = collection_work(w);
    int rc;

    if (w->table->collection_id == 0)
        return 0;
    if (w->evaluator->routes != NULL && w->evaluator->routes->epochs[w->op->plan.partition] == 0)
        return 0; /* a dry run of another group's item */
    rc = pl_collection_update(&work, w->op->plan.pk, &w->op->reply.collection_bytes);
    w->op->reply.has_collection = rc == 0;
    return rc == PL_COLLECTION_UNCOUNTED ? 0 : rc;
}

/* Nothing changes, but the reply shows the collection's size. */
static int tell_collection(struct write *w)
{
    struct pl_collection_work work = collection_work(w);
    int rc;

    if (w->table->collection_id == 0)
        return 0;
    rc = pl_collection_size(&work, w->op->plan.pk, &w->op->reply.collection_bytes);
    w->op->reply.has_collection = rc == 0;
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static int write_effects(struct write *w)
{
    struct pl_evaluator *e = w->evaluator;
    bool lacks_entry = false;
    struct pl_index_work work = { .view = &e->view,
                                  .partition_count = e->partition_count,
                                  .table = w->table,
                                  .script = w->script,
                                  .by_update = w->op->name == PL_OP_UPDATE,
                                  .lacks_entry = &lacks_entry,
                                  .arena = &e->arena,
                                  .scratch = &e->scratch,
                                  .change = &e->change,
                                  .capacity = &w->used,
                                  .warn = e->logger != NULL ? pl_warn_of_entry : NULL,
                                  .warn_state = e,
                                  .routes = e->routes,
                                  .partition = w->op->plan.partition,
                                  .results = e->intents,
                                  .resolved = w->intent != NULL ? &w->intent->results : NULL,
                                  .claims = is_decided(w) ? NULL : &e->claims };
    int64_t old_bytes = w->has_old ? w->old.size_bytes : 0, new_bytes = w->has_new ? w->new.size_bytes : 0;
    struct pl_index_local_bytes local;
    int rc;

    rc = pl_place_set(&w->op->plan.place, &e->view, w->has_new ? &w->new : NULL, &e->scratch, &e->change);
    if (rc != 0)
        return rc;
    pl_change_count(&e->change, w->op->plan.partition, w->table->id,
                    (int64_t)w->has_new - (int64_t)w->has_old, new_bytes - old_bytes);
    if (w->table->index_count > 0 && w->table->backup.kind == PL_BACKUP_NONE) {
        if (w->intent != NULL)
            work.claimed_indexes = w->intent->claimed_indexes;
        work.names_causes = pl_prepare_names_causes(w->op);
        work.left_out = w->received != NULL ? w->received->left_out : NULL;
        rc = pl_index_update(&work, w->has_old ? &w->old : NULL, w->has_new ? &w->new : NULL, &local,
                             &w->evaluator->why);
        if (rc == 0 && !is_decided(w))
            rc = check_size_with_entries(w, local);
        if (rc == 0 && !is_decided(w))
            rc = check_unique(w);
        if (rc == 0 && !is_decided(w))
            rc = admit_to_indexes(w);
        if (rc == 0 && !is_decided(w) && e->claims.len > 0)
            rc = pl_claims_end_write(e, w->op, w->table);
        if (rc == 0)
            rc = update_collection(w);
        if (rc != 0)
            return rc;
        if (lacks_entry)
            pl_warn_of_misspelt_keys(e, w->table, w->new);
    }
    if (w->table->expiry_id != 0) {
        if (w->has_new && !w->table->is_schedule)
            pl_warn_of_wrong_ttl(e, w->table, w->new);
        rc = pl_expiry_update(&work, w->has_old ? &w->old : NULL, w->has_new ? &w->new : NULL);
        if (rc != 0)
            return rc;
    }
    if (w->table->migration_count > 0 && w->has_new && !is_decided(w) &&
        !pl_actor_is_migration(w->op->asked.actor))
        pl_warn_of_old_shape(e, w->table, w->new);
    if (w->table->history.id != 0)
        write_history(w);
    if (w->table->global != NULL)
        return write_version(w);
    if (w->table->stream_id != 0)
        tell_stream(w, (struct pl_stream_origin){ 0 });
    return pl_buf_status(&e->change);
}

/* In a global table even a write that changes nothing gets a timestamp. Otherwise an earlier write elsewhere would beat it. */
static int write_decided(struct write *w)
{
    if (!changes_nothing(w))
        return write_effects(w);
    return w->table->global != NULL ? write_version(w) : 0;
}

/* Applied to the bare key, an update that only adds gives its amounts. No before_write needs `script_bytes` then. */
static int make_amounts(struct write *w, struct pl_item *out)
{
    struct pl_evaluator *e = w->evaluator;

    pl_buf_clear(&e->script_bytes);
    return pl_update_apply(w->op->plan.update, w->op->asked.item, true, &e->arena, &e->script_bytes, out,
                           &e->why);
}

/* The effects of a prepare are dropped. They only show that the write keeps all limits. */
static int write_intent(struct write *w)
{
    struct pl_buf *intents = w->evaluator->intents;
    struct pl_item item = w->new;
    int rc = w->op->plan.shares_lock ? make_amounts(w, &item) : 0;
    size_t begun;

    if (rc != 0)
        return rc;
    begun = pl_intent_begin(intents, w->op, w->table, w->has_new ? &item : NULL);
    rc = changes_nothing(w) ? 0 : write_effects(w);
    pl_fields_end_sized(intents, begun);
    return rc != 0 ? rc : pl_buf_status(intents);
}

/* An update that creates nothing gets no timestamp, because it must not delete what another region has put. After a dry
 * run it has the name DELETE. */
static int write_unchanged(struct write *w)
{
    int rc = tell_collection(w);

    if (rc != 0 || w->table->global == NULL || (w->op->plan.update != NULL && !w->has_new))
        return rc;
    return w->evaluator->intents == NULL ? write_version(w) : write_intent(w);
}

/* ---- the reply -------------------------------------------------------------------------------------- */

static int return_paths(struct write *w, struct pl_item item)
{
    struct pl_item out;
    struct pl_buf buf = { 0 };
    int rc;

    if (w->op->plan.update == NULL)
        return 0;
    rc = pl_update_returned(w->op->plan.update, item, &w->evaluator->arena, &buf, &out);
    if (rc == 0 && out.bytes.len > 0)
        rc = reply_with(w, out);
    pl_buf_deinit(&buf);
    return rc;
}

static int return_values(struct write *w)
{
    if (w->op->asked.walk.select == PL_SELECT_COUNT)
        w->op->reply.count = w->has_old;
    switch (w->op->asked.returns) {
    case PL_RETURN_ALL_OLD:
        return w->has_old ? reply_with(w, w->old) : 0;
    case PL_RETURN_ALL_NEW:
        return w->has_new ? reply_with(w, w->new) : 0;
    case PL_RETURN_UPDATED_OLD:
        return w->has_old ? return_paths(w, w->old) : 0;
    case PL_RETURN_UPDATED_NEW:
        return w->has_new ? return_paths(w, w->new) : 0;
    default:
        return 0;
    }
}

static int judge(struct write *w)
{
    struct pl_item asked;
    int rc = admit(w);

    if (rc == 0)
        rc = find_old(w);
    if (rc == 0)
        rc = test_condition(w);
    if (rc == 0)
        rc = make_new(w);
    if (rc == 0)
        rc = test_named_condition(w);
    if (rc != 0 || w->op->name == PL_OP_CONDITION_CHECK)
        return rc;
    asked = w->new;
    rc = run_before_write(w);
    if (rc == 0 && w->has_new && w->table->ttl_attribute.len > 0)
        rc = check_ttl(w, asked);
    if (rc == 0)
        rc = check_types(w, asked);
    if (rc == 0)
        rc = check_size(w);
    if (rc == 0)
        rc = return_values(w);
    if (rc != 0 || changes_nothing(w))
        return rc != 0 ? rc : write_unchanged(w);
    return w->evaluator->intents == NULL ? write_effects(w) : write_intent(w);
}

/* Returns `rc`, or PL_ENOMEM. */
static int tell_cost(const struct write *w, int rc)
{
    const struct pl_item *old = w->has_old ? &w->old : NULL, *new = w->has_new ? &w->new : NULL;

    w->op->reply.capacity = (struct pl_capacity){ .writes = true };
    if (is_free(w))
        return rc;
    if (rc == 0)
        return pl_write_cost_of_success(w->op, w->table, old, new, &w->used, w->evaluator->features);
    pl_write_cost_of_refusal(w->op, w->table, old, new);
    return rc;
}

int pl_evaluate(struct pl_evaluator *evaluator, struct pl_operation *op, const struct pl_table *table,
                struct pl_table_script *script)
{
    struct write w = { .evaluator = evaluator,
                       .op = op,
                       .table = table,
                       .script = script,
                       .used = { .indexes = evaluator->used, .writes = true } };
    int rc;

    pl_arena_reset(&evaluator->arena);
    pl_buf_clear(&evaluator->change);
    pl_buf_clear(&evaluator->claims);
    evaluator->why.text[0] = '\0';
    op->reply.rc = 0;
    op->reply.duplicate = NULL;
    rc = tell_cost(&w, judge(&w));
    if (rc == 0)
        return 0;
    pl_buf_clear(&evaluator->change);
    return pl_operation_fail(op, rc, &evaluator->why);
}

int pl_evaluate_intent(struct pl_evaluator *evaluator, const struct pl_intent *intent,
                       const struct pl_table *table, struct pl_table_script *script)
{
    struct pl_keyspace space = { PL_KIND_ITEM, table->id, evaluator->partition_count };
    struct pl_operation op = { .name = intent->has_item ? PL_OP_PUT : PL_OP_DELETE,
                               .asked = { .actor = intent->actor, .cascade_depth = intent->cascade_depth },
                               .plan = {
                                   .pk = intent->pk, .tail = intent->tail, .partition = intent->partition } };
    struct write w = { .evaluator = evaluator,
                       .op = &op,
                       .table = table,
                       .script = script,
                       .has_new = intent->has_item,
                       .new = intent->item,
                       .intent = intent };
    int rc;

    pl_arena_reset(&evaluator->arena);
    pl_buf_clear(&evaluator->change);
    rc = pl_place_make(&op.plan.place, &space, intent->pk, intent->tail, &evaluator->arena);
    if (rc == 0)
        rc = find_old(&w);
    if (rc == 0 && intent->adds && w.has_old)
        rc = pl_shared_lock_add(table, w.old, intent->item, &evaluator->arena, &evaluator->new_bytes, &w.new);
    return rc != 0 ? rc : write_decided(&w);
}

/* A lost delete is no conflict. A revived version has the time of the write that it repeats. */
static bool is_conflict(const struct pl_version *loser, const struct pl_version *winner, uint64_t own)
{
    struct pl_timestamp write = { loser->at.time_us, own };

    return !loser->is_deleted && pl_version_builds_on(loser, write) && !pl_version_builds_on(winner, write);
}

/*
 * `note` is NULL if an older release has expired `item`. During a step, the earlier of the two times counts. Any other doubt leaves
 * no trusted time at all.
 */
static bool is_early(const struct write *w, struct pl_item item, const struct pl_expiry_note *note)
{
    struct pl_evaluator *e = w->evaluator;
    int64_t step_ms = pl_trusted_clock_step_ms(e->trust);
    int64_t now_ms = pl_clock_wall_ms(&e->clock) + (step_ms < 0 ? step_ms : 0);
    uint64_t own = 0, now_s = now_ms > 0 ? (uint64_t)now_ms / 1000 : 0;
    bool expires_here = pl_expiry_second(w->table, item, &own);
    uint64_t second = note != NULL ? note->second : own;

    if (e->trust == NULL || (note == NULL && !expires_here))
        return false;
    if (step_ms == 0 && pl_trusted_clock_is_in_doubt(e->trust))
        return true;
    if (second < now_s || pl_expiry_is_due(w->table, item, now_ms))
        return false;
    /* With another time to live, or none, the item would be sent back only to expire again. */
    if ((!expires_here || own != second) && second < now_s + PL_CLOCK_STEP_MS / 1000)
        return false;
    e->kept_items += second > now_s + PL_CLOCK_STEP_MS / 1000;
    return true;
}

/*
 * If another region has expired an item before its time has come here, turn the tombstone into the version that has expired, and
 * note that as kept (engine/records/early_expiry.h). Holding the row back instead would hold up all later changes. True if that
 * version is stored already.
 */
static bool keep_if_early(struct write *w)
{
    struct received_write *r = w->received;
    struct pl_version live = { .at = { r->version.at.time_us, r->version.at.incarnation },
                               .seen = r->version.seen };
    struct pl_expiry_note note;
    bool has_note = pl_version_take_note(&live, &note);
    bool is_stored = w->has_old && is_expiry_of(r->version.at, r->has_before ? &r->before : NULL);

    /* An older release makes no note, but copies that of an earlier item with the same key. */
    if (is_stored && pl_bytes_equal(r->version.seen, r->before.version.seen))
        has_note = false;
    r->has_image = has_note && (note.has_only_key || !pl_expiry_item_is_only_key(w->table, w->new));
    if ((!is_stored && !r->has_image) || !is_early(w, is_stored ? w->old : w->new, has_note ? &note : NULL))
        return false;
    pl_kept_set(&r->work, live.at, &w->evaluator->change);
    r->version = live;
    w->has_new = true;
    w->op->name = PL_OP_PUT;
    w->op->asked.actor = live.actor;
    return is_stored;
}

int pl_evaluate_received(struct pl_evaluator *evaluator, const struct pl_received *received,
                         const struct pl_table *table, struct pl_table_script *script,
                         struct pl_region_result *counts)
{
    const struct pl_version *version = &received->row.version;
    struct pl_operation op = { .name = version->is_deleted ? PL_OP_DELETE : PL_OP_PUT,
                               .asked = { .actor = version->actor, .cascade_depth = version->cascade_depth },
                               .plan = { .pk = received->pk,
                                         .tail = received->tail,
                                         .place = received->place,
                                         .partition = pl_get_be16(received->place.key.data) } };
    struct received_write r = { .version = *version,
                                .source = received->source,
                                .left_out = &counts->left_out };
    struct write w = { .evaluator = evaluator,
                       .op = &op,
                       .table = table,
                       .script = script,
                       .has_new = !version->is_deleted,
                       .new = received->row.item,
                       .received = &r };
    int rc;

    pl_arena_reset(&evaluator->arena);
    pl_buf_clear(&evaluator->change);
    evaluator->why.text[0] = '\0';
    rc = find_old(&w);
    if (rc == 0)
        rc = locate_version(&w, &r.work);
    if (rc == 0)
        rc = pl_version_get(&r.work, w.has_old, &r.before);
    if (rc != 0 && rc != PL_ENOTFOUND)
        return rc;
    r.has_before = rc == 0;
    if (r.has_before && pl_timestamp_compare(version->at, r.before.version.at) <= 0)
        return 0;
    if (version->at.is_expired && keep_if_early(&w))
        return pl_buf_status(&evaluator->change);
    r.is_conflict = r.has_before && is_conflict(&r.before.version, version, table->global->own);
    rc = write_decided(&w);
    counts->conflicts += rc == 0 && r.is_conflict;
    return rc;
}

int pl_evaluate_find(struct pl_evaluator *evaluator, const struct pl_operation *op, struct pl_item *out)
{
    return pl_place_get(&op->plan.place, &evaluator->view, out);
}
