/* SPDX-License-Identifier: MIT */
#include "node/stream/trigger_internal.h"

#include "engine/execute/shared_lock.h"
#include "engine/records/place.h"
#include "engine/script/script_modules.h"

#include <stdlib.h>

int pl_trigger_show_record(const struct pl_trigger_source *source, const struct pl_stream_record *record,
                           struct pl_buf *keys, struct pl_script_record *out)
{
    *out = (struct pl_script_record){ .event = pl_stream_event_name(record->event),
                                      .by = pl_actor_name(record->actor),
                                      .region = record->origin.region,
                                      .is_conflict = record->origin.is_conflict,
                                      .sequence = record->sequence,
                                      .at_ms = record->at_ms,
                                      .has_new = record->has_new,
                                      .has_old = record->has_old,
                                      .new = record->new,
                                      .old = record->old };
    return pl_stream_record_keys(record, &source->table->keys, keys, &out->keys);
}

/*
 * The keys that are built lie in one buffer, which must not move while there are views into it. So all room
 * is reserved first.
 */
static int show_records(const struct pl_trigger_source *source, const struct pl_lane_record *records,
                        uint32_t record_count, struct pl_buf *keys, struct pl_script_record *out)
{
    size_t room = 0;

    for (uint32_t i = 0; i < record_count; i++)
        room += records[i].value.len;
    if (pl_buf_reserve(keys, room) == NULL)
        return PL_ENOMEM;
    for (uint32_t i = 0; i < record_count; i++) {
        int rc = pl_trigger_show_record(source, &records[i].record, keys, &out[i]);

        if (rc != 0)
            return rc;
    }
    return 0;
}

static uint8_t depth_of(const struct pl_lane_record *records, uint32_t record_count)
{
    uint8_t depth = 0;

    for (uint32_t i = 0; i < record_count; i++)
        if (records[i].record.cascade_depth > depth)
            depth = records[i].record.cascade_depth;
    return (uint8_t)(depth + 1);
}

/* In autocommit mode: commit the buffered writes without passing the record. */
static int flush(void *state, bool adds, struct pl_reason *why)
{
    struct pl_trigger_run *run = state;
    struct pl_progress_update progress_update = pl_trigger_progress_update(run->source);

    return adds ? pl_trigger_flag_record(run, why)
                : pl_trigger_move(run->context, run->partition, &progress_update, why);
}

static void warn(void *state, const char *message)
{
    struct pl_trigger_run *run = state;

    if (run->source->stats != NULL)
        atomic_fetch_add_explicit(&run->source->stats->invalid_requests, 1, memory_order_relaxed);
    pl_trigger_log(run->context, run->source, PL_LOG_WARN, "a trigger's request is invalid, and returns nil",
                   message);
}

static void warn_of_further_addition(struct pl_trigger_run *run)
{
    pl_trigger_log(
        run->context, run->source, PL_LOG_WARN, "a trigger's retry has added to the same item again",
        "it used another guard than the earlier attempt. That is right only if the record needs several "
        "additions to that item. See docs/troubleshoot/lua.md");
}

static int call_function(struct pl_trigger_run *run, struct pl_script_batch *batch,
                         const struct pl_db_callbacks *db, struct pl_reason *why)
{
    struct pl_table_script *script = NULL;

    if (run->context->script != NULL)
        script = pl_script_table(run->context->script, run->source->table->name);
    if (script == NULL)
        return pl_reason_set(why, PL_ECLOSED, "the table's module is not loaded");
    return pl_script_trigger_named(script, run->source->trigger.name, batch, db, why);
}

static bool has_rejoin_record(const struct pl_lane_record *records, uint32_t record_count)
{
    for (uint32_t i = 0; i < record_count; i++)
        if (records[i].record.origin.is_from_rejoin)
            return true;
    return false;
}

/*
 * A restore has undone what the trigger had written to local tables, so those need the record again. Its writes to global tables
 * have survived in other regions, unless the items are this database's own, as after KEEP. A detached table refuses the commit.
 */
static bool has_survived_restore(const struct pl_global *global)
{
    return global != NULL && global->state != PL_GLOBAL_DETACHED && global->own != global->founder;
}

/* A run that is too large for a transaction cannot be checked before it commits. */
static bool may_write_twice(const struct pl_runner *runner, int rc)
{
    for (uint32_t i = 0; rc == 0 && i < runner->buffer.count; i++)
        if (has_survived_restore(runner->buffer.writes[i].plan.table->global))
            return true;
    return pl_trigger_is_failure(rc) && runner->exceeds_limit;
}

/* A stream would show each step. */
static bool can_fold(const struct pl_operation *write)
{
    return write->plan.table->stream_id == 0 && pl_write_commutes(write, write->plan.table);
}

/* False: the buffered write at `later` stays. */
static bool fold_into_earlier(struct pl_write_buffer *buffer, uint32_t later)
{
    const struct pl_operation *writes = buffer->writes;

    if (!can_fold(&writes[later]))
        return false;
    for (uint32_t i = later; i-- > 0;)
        if (pl_place_equal(&writes[i].plan.place, &writes[later].plan.place))
            return can_fold(&writes[i]) &&
                   pl_write_buffer_combine(buffer, NULL, (struct pl_write_repeat){ i, later }) == 1;
    return false;
}

/* Across groups each write is sent, locked and evaluated twice. So the ADDs of a batch to one item become one. */
static void fold_additions(struct pl_write_buffer *buffer)
{
    for (uint32_t i = 1; i < buffer->count;)
        i += !fold_into_earlier(buffer, i);
}

int pl_trigger_run_records(struct pl_trigger_run *run, const struct pl_lane_record *records,
                           uint32_t record_count, struct pl_script_batch *batch, struct pl_reason *why)
{
    struct pl_script_record *shown = calloc(record_count, sizeof *shown);
    struct pl_runner *runner = &run->context->runner;
    bool counts_additions = run->autocommit || run->has_marks;
    struct pl_runner_options options = { .arena = run->commit != NULL ? &run->commit->op.arena : NULL,
                                         .actor = PL_ACTOR_TRIGGER,
                                         .cascade_depth = depth_of(records, record_count),
                                         .conflicts = run->conflicts,
                                         .history = &run->history,
                                         .fails_on_error = run->source->trigger.atomic,
                                         .waits_for_indexes = true,
                                         .scans_own_writes = !run->source->trigger.atomic,
                                         .can_split = record_count > 1,
                                         .flush = run->autocommit ? flush : NULL,
                                         .additions = counts_additions ? &run->context->additions : NULL,
                                         .clock = &run->context->clock,
                                         .change_marks = pl_trigger_change_marks,
                                         .warn = warn,
                                         .state = run };
    struct pl_db_callbacks db = pl_runner_begin(runner, &options);
    struct pl_buf keys = { 0 };
    int rc = shown == NULL ? PL_ENOMEM : show_records(run->source, records, record_count, &keys, shown);

    why->text[0] = '\0';
    *batch = (struct pl_script_batch){ .records = shown,
                                       .count = record_count,
                                       .source = { run->context->database_id, run->source->table->stream_id,
                                                   run->partition } };
    if (rc == 0 && counts_additions)
        rc = pl_trigger_load_marks(run);
    if (rc == 0) {
        rc = call_function(run, batch, &db, why);
        if (runner->overlooked.text[0] != '\0' &&
            pl_script_has_edition(run->context->script, run->source->table->name))
            runner->overlooked.text[0] = '\0';
        rc = pl_runner_outcome(runner, rc, why);
    }
    run->has_rejoin_record = has_rejoin_record(records, record_count);
    if (run->has_rejoin_record && may_write_twice(runner, rc))
        rc = pl_reason_set(why, PL_EREJECTED, PL_STREAM_REJOIN_ERROR);
    if (counts_additions && run->context->additions.has_added_more && (rc == 0 || run->autocommit))
        warn_of_further_addition(run);
    if (rc != 0)
        rc = pl_runner_rollback(runner, rc, why);
    else if (runner->executor->is_spread(runner->executor))
        fold_additions(&runner->buffer);
    if (run->source->stats != NULL && rc != PL_ECLOSED) {
        atomic_fetch_add_explicit(&run->source->stats->runs, 1, memory_order_relaxed);
        atomic_fetch_add_explicit(&run->source->stats->records, batch->handled, memory_order_relaxed);
    }
    pl_buf_deinit(&keys);
    free(shown);
    return rc;
}

bool pl_trigger_run_did_not_fit(struct pl_trigger_run *run, int rc)
{
    if (rc != PL_ECONFLICT)
        return pl_trigger_is_failure(rc) && run->context->runner.exceeds_limit;
    run->conflicts++;
    if (run->source->stats != NULL)
        atomic_fetch_add_explicit(&run->source->stats->conflicts, 1, memory_order_relaxed);
    return true;
}

bool pl_trigger_run_is_partly_applied(const struct pl_trigger_run *run, int rc)
{
    return (run->autocommit && run->context->runner.has_added) ||
           (run->has_marks && rc == PL_EREJECTED && run->context->additions.would_repeat);
}

/* In the edition, the author may not know that the trigger is atomic. */
static void suggest_autocommit(const struct pl_trigger_run *run, int rc, struct pl_reason *why)
{
    struct pl_reason cause = *why;

    if (pl_script_has_edition(run->context->script, run->source->table->name))
        pl_reason_set(why, rc,
                      "%s. With atomic = false, the trigger would run this record without a transaction",
                      pl_reason_text(&cause, rc));
}

bool pl_trigger_run_again(struct pl_trigger_run *run, int rc, struct pl_reason *why)
{
    if (run->autocommit || !pl_trigger_run_did_not_fit(run, rc))
        return false;
    if (rc == PL_ECONFLICT && ++run->lone_conflicts < PL_RUNNER_CONFLICTS_MAX)
        return true;
    if (run->source->trigger.atomic && rc != PL_ECONFLICT)
        suggest_autocommit(run, rc, why);
    if (run->source->trigger.atomic || run->has_rejoin_record)
        return false;
    pl_trigger_log(run->context, run->source, PL_LOG_WARN, "a trigger runs a record in autocommit mode",
                   rc == PL_ECONFLICT ? "it kept conflicting with other writes" : why->text);
    if (run->source->stats != NULL)
        atomic_fetch_add_explicit(&run->source->stats->autocommit_runs, 1, memory_order_relaxed);
    run->autocommit = true;
    return true;
}
