/* SPDX-License-Identifier: MIT */
#include "engine/shard/turn.h"

#include "base/prefetch.h"
#include "base/timed_wait.h"
#include "engine/shard/applier.h"
#include "engine/shard/archive/archive_log.h"
#include "engine/shard/calls/direct.h"
#include "engine/shard/calls/parked_calls.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/checkpoint.h"
#include "engine/shard/dispatch.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/load.h"
#include "engine/shard/maintain.h"
#include "engine/shard/migrations.h"
#include "engine/shard/modules.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/ring/catalog_sync.h"
#include "engine/shard/ring/cross_group.h"
#include "engine/shard/ring/rebalance.h"
#include "engine/shard/upgrade.h"

#include <stdlib.h>

enum { SINGLE_SERVER_TURN_MS = 20 }; /* it has no members to answer, and gains from large batches */

struct pl_turn_queue {
    struct pl_operation_queue operations;
    size_t length;
    uint32_t looked_ahead; /* the items of this many operations were prefetched */
    struct pl_load *load;  /* NULL until the first load */
    bool joins_puts;
};

struct pl_turn_queue *pl_turn_queue_new(void)
{
    return calloc(1, sizeof(struct pl_turn_queue));
}

void pl_turn_queue_free(struct pl_turn_queue *queue)
{
    if (queue != NULL)
        pl_load_free(queue->load);
    free(queue);
}

void pl_shard_join_puts(struct pl_shard *shard, bool joins)
{
    struct pl_turn_queue *queue = shard->queue;

    if (joins && queue->load == NULL)
        queue->load = pl_load_new(shard);
    queue->joins_puts = joins && queue->load != NULL;
}

size_t pl_shard_queue_length(const struct pl_shard *shard)
{
    return shard->queue->length + shard->direct.count;
}

void pl_shard_submit(struct pl_shard *shard, struct pl_operation *first)
{
    struct pl_turn_queue *queue = shard->queue;

    while (first != NULL) {
        struct pl_operation *op = first;

        first = op->next;
        if (pl_is_direct_call(op)) {
            pl_direct_queue_push(&shard->direct, op);
            continue;
        }
        pl_operation_queue_push(&queue->operations, op);
        queue->length++;
    }
}

void pl_shard_submit_first(struct pl_shard *shard, struct pl_operation_queue operations)
{
    struct pl_turn_queue *queue = shard->queue;

    for (const struct pl_operation *op = operations.first; op != NULL; op = op->next)
        queue->length++;
    if (queue->operations.first != NULL)
        pl_operation_queue_append(&operations, queue->operations.first, queue->operations.last);
    queue->operations = operations;
}

static void release_direct_calls(struct pl_shard *shard)
{
    struct pl_turn_queue *queue = shard->queue;
    size_t count = shard->direct.count;

    if (count == 0)
        return;
    pl_direct_queue_release(&shard->direct, &queue->operations, queue->length, pl_shard_now_ns(shard));
    queue->length += count - shard->direct.count;
}

/* Operations that will be refused need no room, so they do not have to wait for it. */
static bool takes_up(struct pl_shard *shard)
{
    if (shard->queue->operations.first == NULL)
        return false;
    if (pl_shard_check_writable_for(shard, shard->queue->operations.first) != 0)
        return true;
    if (!pl_shard_leads(shard))
        return !pl_shard_will_lead(shard);
    if (shard->holds_writes)
        return pl_shard_lacks_modules(shard);
    return pl_shard_memory_has_room(shard) && pl_shard_pipeline_has_room(shard);
}

static struct pl_operation *pop(struct pl_shard *shard)
{
    shard->queue->length--;
    pl_direct_queue_note_taken(&shard->direct, shard->queue->operations.first);
    return pl_operation_queue_pop(&shard->queue->operations);
}

static void take_up(struct pl_shard *shard, struct pl_operation *op)
{
    int rc;

    if (shard->queue->joins_puts && pl_load_add(shard->queue->load, op))
        return;
    rc = pl_shard_check_writable_for(shard, op);
    if (rc == 0 && pl_shard_leads(shard) && !shard->holds_writes) {
        pl_shard_dispatch(shard, op);
        return;
    }
    pl_operation_fail(op, rc != 0 ? rc : PL_ENOTLEADER, NULL);
    pl_shard_finish(shard, op);
}

/* The operation's own item, or those of its children, as far as there is room. */
static size_t add_keys(const struct pl_operation *op, struct pl_bytes keys[PL_STORE_PREFETCH_MAX],
                       size_t count)
{
    if (op->plan.place.key.len > 0)
        keys[count++] = op->plan.place.key;
    for (uint32_t i = 0; i < op->child_count && count < PL_STORE_PREFETCH_MAX; i++)
        keys[count++] = op->children[i].plan.place.key;
    return count;
}

/* Another core has written it. */
static void prefetch_operation(const struct pl_operation *op)
{
    enum { ITEM_BYTES_MAX = 512 };
    struct pl_bytes item = op->asked.item.bytes;

    pl_prefetch(op, offsetof(struct pl_operation, row));
    pl_prefetch(op->plan.place.key.data, 1);
    pl_prefetch(item.data, item.len < ITEM_BYTES_MAX ? item.len : ITEM_BYTES_MAX);
}

/*
 * The next operations of the queue will first read the items under their keys. Several are prefetched
 * together, so that the shard waits for memory once and not for each.
 */
static void look_ahead(struct pl_shard *shard)
{
    struct pl_turn_queue *queue = shard->queue;
    struct pl_bytes keys[PL_STORE_PREFETCH_MAX];
    size_t count = 0;

    queue->looked_ahead = 0;
    for (struct pl_operation *op = queue->operations.first;
         op != NULL && count < PL_STORE_PREFETCH_MAX && queue->looked_ahead < PL_STORE_PREFETCH_MAX;
         op = op->next, queue->looked_ahead++) {
        prefetch_operation(op);
        count = add_keys(op, keys, count);
    }
    if (count > 1 && pl_shard_renew_view(shard) == 0)
        pl_snapshot_prefetch(shard->evaluator.view.snapshot, keys, count);
}

bool pl_shard_must_yield(const struct pl_shard *shard, uint64_t start_ns)
{
    return pl_timed_wait_passed(pl_shard_now_ns(shard), start_ns, PL_TURN_MS);
}

/* Without Lua, the size of a batch limits the turn of a single server. Nobody waits beside an embedded load. */
static bool needs_time_limit(struct pl_shard *shard)
{
    return shard->member || (pl_shard_script(shard) != NULL && !shard->queue->joins_puts);
}

static void take_up_queued(struct pl_shard *shard)
{
    struct pl_turn_queue *queue = shard->queue;
    bool is_timed = queue->operations.first != NULL && needs_time_limit(shard);
    uint64_t began_ns = is_timed ? pl_shard_now_ns(shard) : 0;
    uint64_t time_ms = shard->member ? PL_TURN_MS : SINGLE_SERVER_TURN_MS;

    queue->looked_ahead = 0;
    while (takes_up(shard)) {
        if (queue->looked_ahead == 0)
            look_ahead(shard);
        queue->looked_ahead--;
        take_up(shard, pop(shard));
        pl_snapshot_release_values(shard->evaluator.view.snapshot);
        if (is_timed && queue->operations.first != NULL &&
            pl_timed_wait_passed(pl_shard_now_ns(shard), began_ns, time_ms))
            return;
    }
}

bool pl_shard_turn(struct pl_shard *shard)
{
    struct pl_turn_queue *queue = shard->queue;
    bool more = false;

    shard->evaluator.features = pl_shard_catalog(shard)->features;
    if (!pl_shard_is_crowded(
            shard)) /* else the queued writes join the batch, or they would wait for another commit */
        pl_shard_seal(shard);
    pl_shard_watch_growth(shard);
    if (shard->memory_limits.has_runs || shard->memory_limits.is_beyond_memory)
        pl_shard_begin_urgent_checkpoint(shard);
    pl_shard_pace_worker(shard);
    if (shard->member) {
        shard->direct.overtime_ns = 0;
        pl_shard_rebalance(shard);
        more = pl_shard_step_cross_group(shard);
        if (shard->gap_watch.questions != NULL)
            pl_shard_step_gap_questions(shard);
    }
    if (shard->parked != NULL)
        pl_shard_step_parked(shard);
    if (shard->fill_waits.count > 0)
        pl_shard_step_fill_waits(shard);
    release_direct_calls(shard);
    take_up_queued(shard);
    if (queue->joins_puts)
        pl_load_commit(queue->load);
    more = pl_shard_maintain(shard, shard->direct.count > 0 || pl_has_client_operation(&queue->operations)) ||
           more;
    pl_shard_seal(shard);
    pl_snapshot_release_values(shard->evaluator.view.snapshot);
    if (pl_shard_is_idle(shard))
        pl_shard_drop_view(shard);
    return more || takes_up(shard) || pl_direct_queue_is_ready(&shard->direct) ||
           (shard->parked != NULL && pl_shard_parked_due_in_ms(shard) == 0);
}

void pl_shard_tick(struct pl_shard *shard)
{
    uint64_t now_ns = pl_shard_now_ns(shard);

    if (pl_journal_failed(shard->files.journal))
        pl_shard_fail(shard, PL_EIO, NULL); /* it may fail while no write is under way */
    if (shard->member && !pl_shard_has_failed(shard)) {
        pl_shard_drop_view(shard); /* under load it would pin the store for a whole checkpoint */
        pl_shard_watch_disk(shard, now_ns);
        if (shard->options.slack_ms != NULL)
            pl_group_set_slack(shard->group, atomic_load(shard->options.slack_ms));
        if (pl_shard_is_admitted(shard))
            pl_group_tick(shard->group, now_ns);
        pl_shard_heed_group(shard);
        pl_shard_leave_without_modules(shard);
    }
    if (!shard->member)
        pl_shard_report_damage(shard);
    pl_shard_end_schema_waits(shard, false);
    pl_shard_watch_space(shard, now_ns);
    pl_shard_estimate_flush(shard);
    pl_shard_watch_history_gaps(shard, now_ns);
    pl_shard_watch_archive(shard, now_ns);
    pl_shard_report_migrations(shard, now_ns);
    pl_shard_watch_old_data(shard);
    pl_shard_begin_checkpoint(shard, now_ns);
    pl_shard_tick_pipeline(shard, now_ns);
    pl_maintenance_tick(shard->maintenance, now_ns);
    pl_invalidations_tick(shard->invalidations, now_ns);
    pl_vector_blocks_tick(shard->vector_blocks, now_ns);
    pl_text_copies_tick(shard->text_copies);
}

bool pl_shard_is_idle(const struct pl_shard *shard)
{
    return pl_shard_queue_length(shard) == 0 && pl_shard_pipeline_is_empty(shard);
}

bool pl_shard_has_waiting(const struct pl_shard *shard)
{
    return pl_shard_queue_length(shard) > 0 || pl_shard_pipeline_has_waiting(shard) ||
           pl_shard_has_hooks(shard) || pl_shard_has_next_stage(shard) ||
           shard->gap_watch.questions != NULL || pl_shard_is_confirming(shard) ||
           shard->fill_waits.count > 0 ||
           (shard->crosses_groups && pl_shard_cross_group_stats(shard).waiting > 0);
}
