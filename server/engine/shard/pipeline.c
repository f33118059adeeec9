/* SPDX-License-Identifier: MIT */
#include "engine/shard/pipeline.h"

#include "base/timed_wait.h"
#include "engine/execute/write_warnings.h"
#include "engine/records/change.h"
#include "engine/records/front.h"
#include "engine/records/history.h"
#include "engine/shard/applier.h"
#include "engine/shard/calls/parked_calls.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/checkpoint.h"
#include "engine/shard/commit_pause.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/ring/catalog_sync.h"
#include "engine/shard/ring/cross_group.h"
#include "engine/shard/turn.h"
#include "storage/disk/disk_memory.h"

#include <stdlib.h>

enum {
    BATCH_BYTES_MAX = 4 << 20,
    BATCH_OPERATIONS_MAX = 4096,
    SMALL_BATCH_BYTES = 128 << 10,
    UNCOMMITTED_BYTES_MAX = 64 << 20,
    MARK_AFTER_MS = 1000,
    DURABLE_FILE_INTERVAL_MS = 1000,
    PREPARE_RETRY_MS = 1000,
};

struct pl_pipeline {
    bool defers_syncs;
    struct pl_batch *gathering;
    struct pl_batch *in_flight; /* on the sync worker */
    struct pl_batch *durable;   /* to be applied; oldest first */
    size_t durable_bytes;       /* of their changes */
    struct pl_batch *spare;
    uint64_t batch_number; /* the last one given out */
    uint64_t applied_batch;
    uint64_t changed_batch; /* the last one to which this leader has added a change */
    uint64_t crowded_entry; /* this leader's last entry, if that was crowded; else 0 */
    struct pl_commit_pause pause;
    bool is_held_by_pause; /* at the last attempt to seal the gathering batch */
    struct pl_operation_queue finished;
    struct pl_fronts fronts;
    uint64_t synced_ns;       /* when the journal was last completely durable */
    uint64_t active_ns;       /* when a tick last found the shard at work */
    uint64_t durable_file_ns; /* when a sync of the file `durable` was last scheduled or under way */
    uint64_t sealed_ns;       /* when the batch in flight set out */
    uint64_t flight_ms;       /* how long the last one took */

    /* Written by the worker that prepares journal segments. */
    atomic_int prepare_error;
    _Atomic uint64_t prepare_failed_ns; /* 0: the last attempt succeeded */
};

struct pl_pipeline *pl_pipeline_new(void)
{
    struct pl_pipeline *pipeline = calloc(1, sizeof *pipeline);

    if (pipeline == NULL)
        return NULL;
    pipeline->gathering = pl_batch_new();
    if (pipeline->gathering == NULL) {
        free(pipeline);
        return NULL;
    }
    pipeline->gathering->number = pipeline->batch_number = 1;
    return pipeline;
}

static void free_batches(struct pl_batch *batch)
{
    while (batch != NULL) {
        struct pl_batch *next = batch->next;

        pl_batch_free(batch);
        batch = next;
    }
}

void pl_pipeline_free(struct pl_pipeline *pipeline)
{
    if (pipeline == NULL)
        return;
    free_batches(pipeline->gathering);
    free_batches(pipeline->in_flight);
    free_batches(pipeline->durable);
    free_batches(pipeline->spare);
    pl_fronts_forget(&pipeline->fronts);
    free(pipeline);
}

void pl_shard_start_pipeline(struct pl_shard *shard)
{
    shard->pipeline->synced_ns = shard->pipeline->active_ns = pl_shard_now_ns(shard);
}

/* ---- gathering ---------------------------------------------------------------------------------------- */

/* Reserve the next batch before a change is gathered, so that sealing it cannot fail. */
static int reserve_batch(struct pl_shard *shard)
{
    struct pl_pipeline *pipeline = shard->pipeline;

    if (pipeline->spare == NULL)
        pipeline->spare = pl_batch_new();
    return pipeline->spare == NULL ? PL_ENOMEM : 0;
}

static struct pl_batch *fresh_batch(struct pl_shard *shard)
{
    struct pl_pipeline *pipeline = shard->pipeline;
    struct pl_batch *batch;

    if (reserve_batch(shard) != 0)
        return NULL;
    batch = pipeline->spare;
    pipeline->spare = batch->next;
    batch->next = NULL;
    batch->number = ++pipeline->batch_number;
    return batch;
}

void pl_shard_finish(struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_pipeline *pipeline = shard->pipeline;

    if (op->holds > 0) {
        op->holds--;
        return;
    }
    if (op->name != PL_OP_CALL || !pl_shard_keep_call(shard, op))
        pl_operation_queue_push(&pipeline->finished, op);
}

/* Is there anything that a write just evaluated may have read, and that is not yet applied? */
static bool anything_unapplied(const struct pl_shard *shard)
{
    const struct pl_pipeline *pipeline = shard->pipeline;

    return pipeline->gathering->change_count > 0 || pipeline->in_flight != NULL || pipeline->durable != NULL;
}

void pl_shard_hand_back(struct pl_shard *shard, struct pl_operation_queue operations)
{
    if (operations.first != NULL)
        pl_operation_queue_append(&shard->pipeline->finished, operations.first, operations.last);
}

uint64_t pl_shard_changed_batch(const struct pl_shard *shard)
{
    return shard->pipeline->changed_batch;
}

uint64_t pl_shard_confirming_batch(struct pl_shard *shard)
{
    struct pl_batch *batch = shard->pipeline->gathering;

    if (batch->change_count == 0 && !pl_shard_needs_confirmation(shard))
        return shard->pipeline->changed_batch;
    batch->needs_confirmation = true;
    return batch->number;
}

/* A read that has waited for locks was confirmed before it came here. A call that will wait or run again tells nothing yet. */
static bool tells_of_state(const struct pl_operation *op)
{
    return !op->plan.has_waited && op->reply.rc != PL_ECONFLICT && op->reply.rc != PL_EINPROGRESS;
}

/* A schema change that changes nothing may repeat one that the other groups still lack. */
void pl_shard_finish_when_durable(struct pl_shard *shard, struct pl_operation *op)
{
    if (shard->member && tells_of_state(op))
        (void)pl_shard_confirming_batch(shard);
    if (anything_unapplied(shard) || shard->pipeline->gathering->needs_confirmation)
        pl_batch_add_operation(shard->pipeline->gathering, op);
    else if (shard->is_spread && op->reply.rc == 0 && pl_operation_kind(op->name) == PL_OPERATION_SCHEMA)
        pl_shard_finish_when_synced(shard, op, pl_shard_catalog(shard)->tables->catalog_version);
    else
        pl_shard_finish(shard, op);
}

/* Every change of a leader passes here, whatever has made it. */
static int show_in_overlay(struct pl_shard *shard, struct pl_bytes change)
{
    struct pl_backfill *backfill = pl_maintenance_listener(shard->maintenance);
    struct pl_effect effect;
    int rc;

    while ((rc = pl_change_take(&change, &effect)) == 1) {
        /* Evaluating a write never reads stream records. */
        if (effect.kind == PL_EFFECT_COUNT || pl_sequence_is_in(effect.key))
            continue;
        if (backfill != NULL)
            pl_backfill_note(backfill, &shard->evaluator.view, &effect);
        if (effect.kind == PL_EFFECT_PUT)
            pl_fronts_note_put(&shard->pipeline->fronts, effect.key);
        if (effect.key.len == PL_KEY_BYTES_MAX && effect.kind == PL_EFFECT_PUT)
            pl_warn_of_shared_record(&shard->evaluator, pl_shard_catalog(shard)->tables, effect.key,
                                     effect.value);
        rc = pl_inflight_set(shard->inflight, shard->pipeline->gathering->number, effect.key, effect.value,
                             effect.kind == PL_EFFECT_DELETE);
        if (rc != 0)
            return rc;
    }
    return rc;
}

static size_t effect_count(struct pl_bytes change)
{
    struct pl_effect effect;
    size_t count = 0;

    while (pl_change_take(&change, &effect) == 1)
        count++;
    return count;
}

/* A stamp stays even if the change then fails. */
static int prepare_append(struct pl_shard *shard, struct pl_bytes change, struct pl_reason *why)
{
    int rc = shard->is_stamping ? pl_shard_stamp_if_due(shard, why) : 0;

    return rc == 0 && shard->crosses_groups ? pl_shard_reserve_queues(shard, change) : rc;
}

/* Everything that can fail comes first, because the group cannot take a change back. */
static int append(struct pl_shard *shard, uint16_t partition, struct pl_bytes change, enum pl_journal_use use,
                  struct pl_reason *why)
{
    struct pl_head *head = &shard->heads[partition];
    struct pl_bytes copy;
    int rc = shard->crosses_groups || shard->is_stamping ? prepare_append(shard, change, why) : 0;

    if (rc == 0)
        rc = reserve_batch(shard);
    if (rc == 0)
        rc = pl_inflight_reserve(shard->inflight, effect_count(change));
    if (rc == 0)
        rc = pl_batch_copy_change(shard->pipeline->gathering, change, &copy);
    if (rc == 0)
        rc = pl_group_append(shard->group, partition, head->last + 1, copy, use, why);
    if (rc != 0)
        return rc;
    pl_batch_add_change(shard->pipeline->gathering, copy, partition, ++head->last);
    shard->pipeline->changed_batch = shard->pipeline->gathering->number;
    rc = show_in_overlay(shard, copy);
    PL_ASSERT(rc == 0); /* room was reserved, and the bytes were made here */
    if (shard->crosses_groups)
        pl_shard_note_queues(shard, copy);
    shard->stats.changes++;
    return 0;
}

/* A delete whose item goes into a history frees nothing, so it is treated like a put. */
int pl_shard_append(struct pl_shard *shard, uint16_t partition, struct pl_bytes change,
                    enum pl_journal_use use, struct pl_reason *why)
{
    int rc;

    shard->transact.staged_count = 0; /* this change may come between an eager run and its commit */
    if (use == PL_JOURNAL_GROW || (pl_shard_catalog(shard)->features & PL_FEATURE_RECOVERY) == 0 ||
        !pl_history_is_grown_by(change))
        return append(shard, partition, change, use, why);
    rc = pl_shard_check_space(shard);
    if (rc == 0)
        rc = append(shard, partition, change, PL_JOURNAL_GROW, why);
    return rc == PL_EFULL ? pl_history_refuse_delete(why) : rc;
}

uint64_t pl_shard_attach_tables(struct pl_shard *shard, struct pl_tables *tables)
{
    struct pl_batch *batch = shard->pipeline->gathering;

    pl_tables_unref(batch->tables);
    batch->tables = pl_tables_ref(tables);
    return batch->number;
}

/*
 * A write that needed the next segment before it is there would make it on this thread. Nothing else would go on meanwhile, and the
 * others would miss this node's signs of life. Where none can be made, the write itself is told why.
 */
static bool member_may_write(struct pl_shard *shard)
{
    return shard->pipeline->durable_bytes < UNCOMMITTED_BYTES_MAX && !pl_group_is_throttled(shard->group) &&
           (shard->pipeline->prepare_failed_ns != 0 || pl_journal_is_ahead(shard->files.journal));
}

bool pl_shard_pipeline_has_room(struct pl_shard *shard)
{
    return shard->pipeline->gathering->size_bytes < BATCH_BYTES_MAX &&
           shard->pipeline->gathering->operation_count < BATCH_OPERATIONS_MAX &&
           (!shard->member || member_may_write(shard));
}

/* ---- syncing ------------------------------------------------------------------------------------------ */

static bool must_sync(struct pl_shard *shard)
{
    if (shard->pipeline->gathering->must_sync)
        return true;
    if (shard->options.settings.sync.mode == PL_SYNC_ALWAYS)
        return !shard->pipeline->defers_syncs;
    return shard->options.settings.sync.mode == PL_SYNC_INTERVAL &&
           pl_timed_wait_passed(pl_shard_now_ns(shard), shard->pipeline->synced_ns,
                                shard->options.settings.sync.interval_ms);
}

static void append_durable(struct pl_shard *shard, struct pl_batch *batch)
{
    struct pl_batch **at = &shard->pipeline->durable;

    while (*at != NULL)
        at = &(*at)->next;
    *at = batch;
    shard->pipeline->durable_bytes += batch->size_bytes;
}

void pl_shard_count_delivery(struct pl_shard *shard)
{
    shard->pipeline->gathering->delivery_count++;
}

/* Only what a client waits for counts. Background work makes many changes beside a lone client too. */
static size_t write_count(const struct pl_batch *batch)
{
    return batch->operation_count + batch->delivery_count;
}

/* In a cluster, what has gathered becomes an entry of the log. False: not now. */
static bool close_entry(struct pl_shard *shard)
{
    struct pl_batch *batch = shard->pipeline->gathering;

    batch->term = pl_shard_lead_term(shard);
    if (batch->change_count > 0) {
        bool is_crowded = (batch->operation_count > 1 || write_count(batch) >= PL_FULL_ENTRY_WRITES) &&
                          batch->size_bytes < SMALL_BATCH_BYTES && !pl_group_is_alone(shard->group);

        pl_group_set_lazy(shard->group, is_crowded);
        batch->closed_ns = pl_shard_now_ns(shard);
        batch->entry = pl_group_close(shard->group, batch->closed_ns);
        if (batch->entry == 0)
            return false;
        shard->pipeline->crowded_entry = is_crowded ? batch->entry : 0;
    }
    /* The commit of an entry is a confirmation too, so writes need no round. */
    if (batch->entry == 0 && batch->needs_confirmation)
        batch->ticket = pl_group_take_ticket(shard->group);
    /* One that only syncs the journal waits for no entry: what is the last one now may be cut. */
    batch->after = pl_batch_is_empty(batch) ? 0 : pl_group_last(shard->group);
    return true;
}

bool pl_shard_is_crowded(const struct pl_shard *shard)
{
    return shard->pipeline->crowded_entry != 0;
}

/* Without memory to apply the entry, the wait would have no end. */
bool pl_shard_awaits_commit(const struct pl_shard *shard)
{
    return pl_shard_is_crowded(shard) && shard->pipeline->crowded_entry > pl_shard_applied(shard)->entry &&
           !pl_shard_is_stuck(shard);
}

static void begin_pause(struct pl_shard *shard, const struct pl_batch *applied)
{
    struct pl_pipeline *pipeline = shard->pipeline;

    pl_commit_pause_note(&pipeline->pause,
                         &(struct pl_applied_entry){ .closed_ns = applied->closed_ns,
                                                     .applied_ns = pl_shard_now_ns(shard),
                                                     .write_count = write_count(applied),
                                                     .waiting_count = write_count(pipeline->gathering) +
                                                                      pl_shard_queue_length(shard) });
}

/* A transaction across groups holds its locks over several commits, so it would pay for each pause. */
struct pl_shard_pause pl_shard_pause(const struct pl_shard *shard)
{
    const struct pl_commit_pause *pause = &shard->pipeline->pause;
    size_t count = write_count(shard->pipeline->gathering);
    uint64_t left_ns;

    if (pause->end_ns == 0 || !pl_shard_is_crowded(shard) || pl_shard_has_transactions(shard))
        return (struct pl_shard_pause){ 0 };
    left_ns = pl_commit_pause_left_ns(pause, count, pl_shard_now_ns(shard));
    return (struct pl_shard_pause){ .is_pausing = left_ns > 0 || shard->pipeline->is_held_by_pause,
                                    .left_ns = left_ns,
                                    .missing_writes = left_ns > 0 ? pause->awaited_writes - count : 0 };
}

static bool should_gather(struct pl_shard *shard)
{
    const struct pl_batch *batch = shard->pipeline->gathering;
    bool may_gather = batch->change_count > 0 && batch->size_bytes < SMALL_BATCH_BYTES && !batch->must_sync;

    shard->pipeline->is_held_by_pause = may_gather && pl_shard_pause(shard).left_ns > 0;
    return shard->pipeline->is_held_by_pause || (may_gather && pl_shard_awaits_commit(shard));
}

void pl_shard_seal(struct pl_shard *shard)
{
    struct pl_pipeline *pipeline = shard->pipeline;
    struct pl_batch *fresh;
    uint64_t end;

    if (should_gather(shard) || pipeline->in_flight != NULL || pl_shard_has_failed(shard) ||
        (pl_batch_is_empty(pipeline->gathering) && !pipeline->gathering->must_sync &&
         !pl_group_wants_sync(shard->group)))
        return;
    if (reserve_batch(shard) != 0 || (shard->member && !close_entry(shard)))
        return; /* no memory for another batch: this one goes on gathering */
    fresh = fresh_batch(shard);
    if (pl_journal_seal(shard->files.journal, must_sync(shard), &end)) {
        pipeline->in_flight = pipeline->gathering;
        pipeline->in_flight->end = end;
        pipeline->sealed_ns = pl_shard_now_ns(shard);
    } else if (pl_journal_failed(shard->files.journal)) {
        /*
         * The journal failed while a worker prepared a segment. The gathered changes will never be written,
         * so the batch must not count as durable.
         */
        fresh->next = pipeline->spare;
        pipeline->spare = fresh;
        pl_shard_fail(shard, PL_EIO, NULL);
        return;
    } else {
        /* It has only operations that waited for earlier changes, which are durable by now. */
        pipeline->gathering->end = pl_journal_end(shard->files.journal);
        append_durable(shard, pipeline->gathering);
    }
    pipeline->gathering = fresh;
    shard->stats.batches++;
}

void pl_shard_force_sync(struct pl_shard *shard)
{
    shard->pipeline->gathering->must_sync = true;
    pl_shard_seal(shard);
}

void pl_shard_defer_syncs(struct pl_shard *shard, bool defers)
{
    shard->pipeline->defers_syncs = defers;
}

bool pl_shard_wants_sync(const struct pl_shard *shard)
{
    return shard->pipeline->in_flight != NULL;
}

bool pl_shard_syncs_at_once(const struct pl_shard *shard)
{
    return pl_disk_is_memory(shard->options.disk);
}

int pl_shard_run_sync(struct pl_shard *shard, struct pl_reason *why)
{
    return pl_journal_run_sync(shard->files.journal, why);
}

void pl_shard_end_sync(struct pl_shard *shard, int rc, const struct pl_reason *why)
{
    struct pl_pipeline *pipeline = shard->pipeline;
    struct pl_batch *batch = pipeline->in_flight;

    pl_journal_end_sync(shard->files.journal, rc);
    pipeline->in_flight = NULL;
    pipeline->flight_ms = (pl_shard_now_ns(shard) - pipeline->sealed_ns) / PL_MS_NS;
    if (rc != 0)
        pl_shard_fail(shard, rc, why);
    append_durable(shard, batch);
    if (shard->member && rc == 0) {
        pl_group_stored(shard->group, pl_shard_now_ns(shard));
        pl_shard_heed_group(shard);
    }
    if (pl_journal_durable(shard->files.journal) == pl_journal_written(shard->files.journal))
        pipeline->synced_ns = pl_shard_now_ns(shard);
    pl_shard_finish_checkpoint(shard);
    pl_shard_seal(shard);
}

/*
 * After a second without work, record how far the journal is durable. With --sync interval, also sync the
 * last writes. That takes two syncs, for which the next write must wait. So a slow disk must be idle for as long.
 */
static void sync_when_idle(struct pl_shard *shard, uint64_t now)
{
    uint64_t cost_ms = 2 * shard->pipeline->flight_ms;
    uint64_t pause_ms = cost_ms > MARK_AFTER_MS ? cost_ms : MARK_AFTER_MS;

    if (!pl_shard_is_idle(shard)) {
        shard->pipeline->active_ns = now;
        return;
    }
    if (!pl_timed_wait_passed(now, shard->pipeline->active_ns, pause_ms) || pl_shard_has_failed(shard))
        return;
    if (shard->options.settings.sync.mode == PL_SYNC_NEVER)
        return;
    if (pl_journal_mark(shard->files.journal) == 0 &&
        pl_journal_end(shard->files.journal) > pl_journal_durable(shard->files.journal))
        pl_shard_force_sync(shard);
}

/* With --sync interval the last write before a pause must be synced in time too, even if no later write follows. */
static void keep_interval(struct pl_shard *shard, uint64_t now)
{
    if (shard->options.settings.sync.mode != PL_SYNC_INTERVAL || pl_shard_has_failed(shard) ||
        pl_journal_durable(shard->files.journal) >= pl_journal_written(shard->files.journal) ||
        !pl_timed_wait_passed(now, shard->pipeline->synced_ns, shard->options.settings.sync.interval_ms))
        return;
    pl_shard_force_sync(shard);
}

/* An idle shard leaves this to sync_when_idle(), so that the first write after a pause waits for only one sync. */
static void sync_durable_file_when_busy(struct pl_shard *shard, uint64_t now)
{
    /* The interval counts from the end of the last such sync. Otherwise a slow disk would sync twice for every batch. */
    if (pl_journal_is_syncing_durable_file(shard->files.journal))
        shard->pipeline->durable_file_ns = now;
    if (pl_shard_is_idle(shard) ||
        !pl_timed_wait_passed(now, shard->pipeline->durable_file_ns, DURABLE_FILE_INTERVAL_MS))
        return;
    shard->pipeline->durable_file_ns = now;
    pl_journal_schedule_durable_file(shard->files.journal);
}

void pl_shard_tick_pipeline(struct pl_shard *shard, uint64_t now_ns)
{
    sync_durable_file_when_busy(shard, now_ns);
    keep_interval(shard, now_ns);
    sync_when_idle(shard, now_ns);
}

/* ---- journal segments --------------------------------------------------------------------------------- */

/* Only another attempt shows whether a journal that was full has room again. */
bool pl_shard_wants_prepare(const struct pl_shard *shard)
{
    if (pl_shard_has_failed(shard) ||
        (shard->pipeline->prepare_failed_ns != 0 &&
         !pl_timed_wait_passed(pl_shard_now_ns(shard), shard->pipeline->prepare_failed_ns, PREPARE_RETRY_MS)))
        return false;
    return pl_journal_wants_prepare(shard->files.journal) || pl_journal_full(shard->files.journal) ||
           pl_shard_cannot_extend_journal(shard);
}

int pl_shard_run_prepare(struct pl_shard *shard, struct pl_reason *why)
{
    struct pl_pipeline *pipeline = shard->pipeline;
    int rc = pl_journal_prepare(shard->files.journal, why);

    if (rc != 0 && pipeline->prepare_failed_ns == 0)
        pl_log(shard->options.logger, PL_LOG_WARN, "no journal segment ahead of need", "%s",
               pl_reason_text(why, rc));
    atomic_store(&pipeline->prepare_error, rc);
    pipeline->prepare_failed_ns = rc == 0 ? 0 : pl_shard_now_ns(shard);
    return rc;
}

int pl_shard_prepare_error(const struct pl_shard *shard)
{
    return atomic_load(&shard->pipeline->prepare_error);
}

/* ---- finishing ---------------------------------------------------------------------------------------- */

static void finish_all(struct pl_shard *shard, struct pl_batch *batch)
{
    struct pl_operation *op = batch->operations.first;
    const struct pl_tables *tables = batch->tables != NULL ? batch->tables : pl_shard_catalog(shard)->tables;

    while (op != NULL) {
        struct pl_operation *next = op->next;

        if (shard->is_spread && op->reply.rc == 0 && pl_operation_kind(op->name) == PL_OPERATION_SCHEMA)
            pl_shard_finish_when_synced(shard, op, tables->catalog_version);
        else
            pl_shard_finish(shard, op);
        op = next;
    }
    batch->operations = (struct pl_operation_queue){ 0 };
}

void pl_shard_retire_oldest(struct pl_shard *shard)
{
    struct pl_pipeline *pipeline = shard->pipeline;
    struct pl_batch *batch = pipeline->durable;

    if (batch->lost_ns == 0)
        pipeline->applied_batch = batch->number;
    if (batch->lost_ns == 0 && batch->entry != 0)
        begin_pause(shard, batch);
    finish_all(shard, batch);
    pipeline->durable = batch->next;
    pipeline->durable_bytes -= batch->size_bytes;
    pl_batch_reset(batch);
    batch->next = pipeline->spare;
    pipeline->spare = batch;
}

struct pl_operation *pl_shard_take(struct pl_shard *shard)
{
    return pl_operation_queue_take_all(&shard->pipeline->finished);
}

static void drop_gathering(struct pl_shard *shard)
{
    struct pl_batch *batch = shard->pipeline->gathering;
    uint64_t number = batch->number;
    bool must_sync = batch->must_sync;

    pl_batch_fail_after_lost_lead(batch, PL_ENOTLEADER);
    finish_all(shard, batch);
    pl_batch_reset(batch);
    batch->number = number;
    batch->must_sync = must_sync;
}

static void lose_batch(struct pl_shard *shard, struct pl_batch *batch)
{
    if (batch == NULL || batch->lost_ns != 0)
        return;
    batch->lost_ns = pl_shard_now_ns(shard);
    if (batch->entry == 0)
        pl_batch_fail_after_lost_lead(batch, PL_ENOTLEADER);
}

void pl_shard_lose_batches(struct pl_shard *shard)
{
    struct pl_pipeline *pipeline = shard->pipeline;

    pl_inflight_clear(shard->inflight);
    pl_fronts_forget(&pipeline->fronts);
    drop_gathering(shard);
    pipeline->changed_batch = 0;
    pipeline->crowded_entry = 0;
    pipeline->pause = (struct pl_commit_pause){ 0 };
    lose_batch(shard, pipeline->in_flight);
    for (struct pl_batch *batch = pipeline->durable; batch != NULL; batch = batch->next)
        lose_batch(shard, batch);
    /* Nobody waits for those batches any more. */
    pipeline->applied_batch = pipeline->gathering->number - 1;
}

/*
 * The batch will not be applied, or nobody knows when. Its writes get `rc`. An operation that changed nothing
 * has perhaps read something that will not last, so it fails with PL_EREADONLY.
 */
static void fail_batch(struct pl_shard *shard, struct pl_batch *batch, int rc)
{
    for (struct pl_operation *op = batch->operations.first; op != NULL; op = op->next) {
        bool refused = op->reply.rc == PL_ECONDITION || op->reply.rc == PL_ECANCELLED ||
                       (op->reply.rc != 0 && op->reply.rc != PL_EUNSURE && op->name == PL_OP_CALL);
        bool only_reads = pl_operation_kind(op->name) == PL_OPERATION_READ ||
                          (op->name == PL_OP_CALL && op->child_count == 0);

        if (op->reply.rc != 0 && !refused)
            continue;
        op->reply.has_item = false;
        pl_operation_fail(op, refused || only_reads ? PL_EREADONLY : rc, NULL);
        if (refused)
            op->reply.why = NULL;
    }
    finish_all(shard, batch);
}

/* These are on the disk, or on their way there: the next start may find them, or not. */
static void fail_durable(struct pl_shard *shard)
{
    for (struct pl_batch *batch = shard->pipeline->durable; batch != NULL; batch = batch->next)
        fail_batch(shard, batch, PL_EUNSURE);
}

void pl_shard_fail_batches(struct pl_shard *shard)
{
    fail_durable(shard);
    /* The gathered changes have not reached the disk, and never will. */
    fail_batch(shard, shard->pipeline->gathering, PL_EREADONLY);
}

void pl_shard_fail_waiting(struct pl_shard *shard)
{
    fail_durable(shard);
    if (shard->pipeline->gathering->change_count == 0)
        fail_batch(shard, shard->pipeline->gathering, PL_EUNSURE);
    pl_shard_tell_flushed(shard, PL_ENOMEM);
}

/* ---- the state of the pipeline ------------------------------------------------------------------------ */

bool pl_shard_pipeline_is_empty(const struct pl_shard *shard)
{
    const struct pl_pipeline *pipeline = shard->pipeline;

    return pl_batch_is_empty(pipeline->gathering) && pipeline->in_flight == NULL &&
           pipeline->durable == NULL && pipeline->finished.first == NULL;
}

bool pl_shard_pipeline_has_waiting(const struct pl_shard *shard)
{
    const struct pl_pipeline *pipeline = shard->pipeline;

    if (pipeline->gathering->operations.first != NULL || pipeline->in_flight != NULL ||
        pipeline->finished.first != NULL)
        return true;
    for (const struct pl_batch *batch = pipeline->durable; batch != NULL; batch = batch->next)
        if (batch->operations.first != NULL)
            return true;
    return false;
}

struct pl_fronts *pl_shard_fronts(struct pl_shard *shard)
{
    return pl_shard_leads(shard) ? &shard->pipeline->fronts : NULL;
}

const struct pl_batch *pl_shard_gathering(const struct pl_shard *shard)
{
    return shard->pipeline->gathering;
}

const struct pl_batch *pl_shard_in_flight(const struct pl_shard *shard)
{
    return shard->pipeline->in_flight;
}

struct pl_batch *pl_shard_oldest_durable(const struct pl_shard *shard)
{
    return shard->pipeline->durable;
}

uint64_t pl_shard_applied_batch(const struct pl_shard *shard)
{
    return shard->pipeline->applied_batch;
}
