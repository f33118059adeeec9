/* SPDX-License-Identifier: MIT */
#include "engine/shard/maintain.h"

#include "engine/catalog/schema.h"
#include "engine/maintenance/tokens.h"
#include "engine/records/change.h"
#include "engine/shard/calls/parked_calls.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/checkpoint.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/modules.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/recovery/history_gaps.h"
#include "engine/shard/ring/catalog_sync.h"
#include "engine/shard/ring/cross_group.h"
#include "engine/shard/ring/rebalance.h"
#include "engine/shard/run_gate.h"

static int renew_view(struct pl_writer *writer)
{
    return pl_shard_renew_view(writer->state);
}

static int append(struct pl_writer *writer, uint16_t partition, struct pl_bytes change,
                  enum pl_journal_use use)
{
    int rc = pl_shard_append(writer->state, partition, change, use, NULL);

    if (rc == 0)
        writer->last_batch = pl_shard_gathering(writer->state)->number;
    return rc;
}

static int change_catalog(struct pl_writer *writer, int rc, struct pl_catalog *next, struct pl_buf *change)
{
    bool appends = change->len > 0;

    rc = pl_shard_adopt_catalog(writer->state, rc, next, change, PL_JOURNAL_SHRINK, NULL);
    if (rc == 0 && appends)
        writer->last_batch = pl_shard_gathering(writer->state)->number;
    return rc;
}

static int stop_fill(struct pl_writer *writer, uint32_t fill_id)
{
    struct pl_shard *shard = writer->state;
    struct pl_buf bytes = { 0 };
    const struct pl_table *table;
    const struct pl_index *index = pl_schema_find_fill(writer->catalog, fill_id, &table);
    struct pl_catalog next;
    int rc;

    if (!shard->is_meta) {
        pl_group_rpc_write_head(&bytes, PL_GROUP_RPC_STOP_FILL, (uint16_t)shard->options.number);
        pl_fields_put(&bytes, fill_id, 4);
        pl_rpc_queue_add(&shard->rpcs, PL_META_GROUP, &bytes);
        return 0;
    }
    if (index == NULL)
        return 0;
    pl_maintenance_note_stop(shard->maintenance, fill_id, pl_shard_now_ns(shard));
    if (pl_index_is_stopped(index))
        return 0;
    rc = pl_catalog_copy(writer->catalog, &next);
    return rc != 0 ? rc : change_catalog(writer, pl_schema_stop_fill(&next, fill_id, &bytes), &next, &bytes);
}

static void await_queues(struct pl_writer *writer)
{
    struct pl_shard *shard = writer->state;

    if (!shard->crosses_groups)
        return;
    pl_shard_touch_queues(shard);
    pl_shard_end_backfill_step(shard);
}

void pl_shard_take_stop_report(struct pl_shard *shard, struct pl_bytes body)
{
    struct pl_writer writer = pl_shard_writer(shard);

    if (shard->is_meta && !shard->holds_writes && body.len == 4)
        (void)stop_fill(&writer, pl_get_le32(body.data));
}

static int expire_later(struct pl_writer *writer, const struct pl_table *table, struct pl_item keys,
                        uint64_t *count)
{
    return pl_shard_coordinate_expiry(writer->state, table, keys, count);
}

struct pl_writer pl_shard_writer(struct pl_shard *shard)
{
    return (struct pl_writer){ .view = &shard->evaluator.view,
                               .evaluator = &shard->evaluator,
                               .catalog = pl_shard_catalog(shard),
                               .script = pl_shard_script(shard),
                               .counters = shard->counters,
                               .clock = &shard->options.clock,
                               .trust = shard->options.trust,
                               .partition_count = shard->partition_count,
                               .epochs = pl_shard_epochs(shard),
                               .shares_catalog = shard->is_spread,
                               .copies_catalog = !shard->is_meta,
                               .locks = shard->crosses_groups ? pl_shard_locks(shard) : NULL,
                               .is_full = pl_shard_check_space(shard) != 0,
                               .is_damaged = pl_store_is_corrupt(shard->files.store),
                               .run_kinds = pl_shard_run_kinds(shard),
                               .renew_view = renew_view,
                               .append = append,
                               .change_catalog = change_catalog,
                               .stop_fill = stop_fill,
                               .expire_later = expire_later,
                               .await_queues = await_queues,
                               .state = shard };
}

void pl_shard_estimate_flush(const struct pl_shard *shard)
{
    uint64_t unflushed_bytes = pl_state_active_bytes(shard->state) + pl_state_frozen_bytes(shard->state);

    pl_state_set_flush_bytes(shard->state, PL_FLUSH_FACTOR * unflushed_bytes);
}

/* A restore or backup stops before the disk is full, so that clients can still write. */
static bool lacks_space(const struct pl_shard *shard)
{
    const struct pl_tables *tables = pl_shard_catalog(shard)->tables;
    const struct pl_table *table;

    if (pl_shard_check_space(shard) != 0)
        return true;
    if (!pl_maintenance_is_pending(shard->maintenance))
        return false;
    for (uint32_t i = 0; (table = pl_tables_stored_at(tables, i)) != NULL; i++)
        if (table->origin.fill_id != 0) {
            pl_shard_estimate_flush(shard);
            return !pl_state_has_spare_room(shard->state);
        }
    return false;
}

bool pl_has_client_operation(const struct pl_operation_queue *operations)
{
    for (const struct pl_operation *op = operations->first; op != NULL; op = op->next) {
        const struct pl_operation *write = op->child_count > 0 ? op->children : op;

        if (op->name != PL_OP_UPDATE_PROGRESS && pl_actor_stored(op->asked.actor) != PL_ACTOR_TRIGGER &&
            pl_actor_stored(write->asked.actor) != PL_ACTOR_TRIGGER)
            return true;
    }
    return false;
}

static struct pl_maintenance_conditions conditions_of(const struct pl_shard *shard, bool has_queued_clients)
{
    const struct pl_batch *gathering = pl_shard_gathering(shard), *in_flight = pl_shard_in_flight(shard);

    return (struct pl_maintenance_conditions){
        .newest_batch = pl_batch_is_empty(gathering) ? gathering->number - 1 : gathering->number,
        .applied_batch = pl_shard_applied_batch(shard),
        .is_full = lacks_space(shard),
        .has_memory = pl_shard_memory_has_room(shard),
        .allows_timed_work = pl_shard_memory_has_slack(shard) && !pl_shard_doubts_clock(shard) &&
                             !shard->options.settings.is_held,
        .has_clients = has_queued_clients || pl_has_client_operation(&gathering->operations) ||
                       (in_flight != NULL && pl_has_client_operation(&in_flight->operations)),
        .joins_client_batch = gathering->operation_count > 0,
    };
}

bool pl_shard_maintain(struct pl_shard *shard, bool has_queued_clients)
{
    struct pl_maintenance_conditions conditions;
    struct pl_writer writer;
    bool may_fill, more;

    if (!pl_shard_leads(shard) || pl_shard_check_running(shard) != 0 || shard->holds_writes)
        return false;
    writer = pl_shard_writer(shard);
    conditions = conditions_of(shard, has_queued_clients);
    may_fill = shard->crosses_groups && pl_maintenance_is_pending(shard->maintenance);
    conditions.has_undelivered = may_fill && !pl_shard_begin_backfill_step(shard);
    more = pl_maintenance_step(shard->maintenance, &writer, &conditions);
    if (may_fill && !conditions.has_undelivered)
        pl_shard_end_backfill_step(shard);
    return more;
}

void pl_shard_hasten_timed_work(struct pl_shard *shard)
{
    pl_maintenance_hasten(shard->maintenance);
}

int pl_shard_forget_tokens(struct pl_shard *shard)
{
    struct pl_writer writer = pl_shard_writer(shard);
    int rc = pl_shard_check_running(shard);

    return rc != 0 ? rc : pl_token_forget_all(&writer);
}

bool pl_shard_expire_until(struct pl_shard *shard, int64_t wall_ms)
{
    return pl_maintenance_expire_until(shard->maintenance, wall_ms, pl_shard_applied_batch(shard));
}

void pl_shard_accept_clock_step(struct pl_shard *shard, int64_t step_ms)
{
    shard->gap_watch.steps.ticked_ms += step_ms;
    shard->gap_watch.looked_ms += step_ms;
}

static int forget_jobs(struct pl_writer *writer, uint16_t partition)
{
    uint8_t first[PL_KEY_KIND_BYTES] = { 0, 0, PL_KIND_JOB };
    struct pl_bytes prefix = pl_bytes(first, sizeof first), key, value;
    struct pl_buf change = { 0 };
    int rc;

    pl_put_be16(first, partition);
    rc = pl_snapshot_seek_in(writer->view->snapshot, prefix, PL_KEY_KIND_BYTES, &key, &value);
    while (rc == 0 && pl_bytes_has_prefix(key, prefix)) {
        pl_change_delete(&change, key);
        rc = pl_snapshot_next(writer->view->snapshot, &key, &value);
    }
    if (rc == 0 || rc == PL_ENOTFOUND)
        rc = pl_buf_status(&change);
    if (rc == 0 && change.len > 0)
        rc = append(writer, partition, pl_buf_view(&change), PL_JOURNAL_SHRINK);
    pl_buf_deinit(&change);
    return rc;
}

int pl_shard_forget_times(struct pl_shard *shard)
{
    struct pl_writer writer = pl_shard_writer(shard);
    int rc = pl_shard_check_running(shard);

    shard->evaluator.history = (struct pl_history_clock){ 0 };
    pl_maintenance_forget_expiry_round(shard->maintenance);
    if (rc == 0)
        rc = pl_shard_renew_view(shard);
    for (uint32_t p = 0; p < shard->partition_count && rc == 0; p++)
        rc = forget_jobs(&writer, (uint16_t)p);
    return rc;
}

bool pl_shard_has_background_work(const struct pl_shard *shard)
{
    return pl_maintenance_is_pending(shard->maintenance) && pl_shard_leads(shard) &&
           !pl_shard_has_failed(shard) &&
           (!lacks_space(shard) || pl_shard_catalog(shard)->garbage_count > 0) &&
           pl_shard_memory_has_room(shard);
}

void pl_shard_stop_background_work(struct pl_shard *shard)
{
    pl_maintenance_stop(shard->maintenance);
    pl_shard_stop_compaction(shard);
    pl_shard_end_schema_waits(shard, true);
    pl_shard_stop_cross_group(shard);
    pl_shard_stop_parking(shard);
    shard->fill_waits.is_stopped = true;
    pl_shard_watch_history_gaps(shard, pl_shard_now_ns(shard)); /* a step may be newer than the last tick */
}
