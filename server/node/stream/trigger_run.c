/* SPDX-License-Identifier: MIT */
#include "node/stream/trigger_internal.h"

#include "engine/execute/shared_lock.h"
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

static bool may_write_twice(const struct pl_write_buffer *buffer)
{
    for (uint32_t i = 0; i < buffer->count; i++)
        if (has_survived_restore(buffer->writes[i].plan.table->global))
            return true;
    return false;
}

/* Across groups each write is sent, locked and evaluated twice. So the ADDs of a batch to one item become one, unless a stream shows them. */
static bool can_fold(const struct pl_operation *write)
{
    return write->plan.table->stream_id == 0 && pl_write_commutes(write, write->plan.table);
}

int pl_trigger_run_records(struct pl_trigger_run *run, struct pl_lane_record *records, uint32_t record_count,
                           struct pl_script_batch *batch, struct pl_reason *why)
{
    struct pl_script_record *shown = calloc(record_count, sizeof *shown + sizeof(bool));
    struct pl_runner *runner = &run->context->runner;
    struct pl_runner_options options = { .arena = run->commit != NULL ? &run->commit->op.arena : NULL,
                                         .actor = PL_ACTOR_TRIGGER,
                                         .cascade_depth = depth_of(records, record_count),
                                         .conflicts = run->conflicts,
                                         .history = &run->history,
                                         .strict = true,
                                         .waits_for_indexes = true,
                                         .can_split = record_count > 1 };
    struct pl_db_callbacks db = pl_runner_begin(runner, &options);
    struct pl_buf keys = { 0 };
    int rc = shown == NULL ? PL_ENOMEM : show_records(run->source, records, record_count, &keys, shown);

    why->text[0] = '\0';
    *batch = (struct pl_script_batch){ .records = shown,
                                       .count = record_count,
                                       .source = { run->context->database_id, run->source->table->stream_id,
                                                   run->partition } };
    if (rc == 0) {
        batch->is_filtered = (bool *)(shown + record_count);
        rc = pl_runner_outcome(runner, call_function(run, batch, &db, why), why);
        for (uint32_t i = 0; i < record_count; i++)
            records[i].is_filtered = batch->is_filtered[i];
    }
    if (rc == 0 && has_rejoin_record(records, record_count) && may_write_twice(&runner->buffer))
        rc = pl_reason_set(why, PL_EREJECTED, PL_STREAM_REJOIN_ERROR);
    if (rc != 0)
        rc = pl_runner_rollback(runner, rc, why);
    else if (runner->executor->is_spread(runner->executor))
        pl_write_buffer_fold(&runner->buffer, can_fold);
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

bool pl_trigger_run_again(struct pl_trigger_run *run, int rc)
{
    return rc == PL_ECONFLICT && pl_trigger_run_did_not_fit(run, rc) &&
           ++run->lone_conflicts < PL_RUNNER_CONFLICTS_MAX;
}
