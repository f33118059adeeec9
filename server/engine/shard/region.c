/* SPDX-License-Identifier: MIT */
#include "engine/shard/dispatch.h"

#include "engine/execute/region_plan.h"
#include "engine/records/region_record.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/modules.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/recovery/history_gaps.h"
#include "engine/shard/turn.h"

/*
 * A page from another region. Each row is a change of its own, because with indexes and stream records a page could exceed the
 * journal's limit. The position comes last. So after a crash the page is pulled again, and its rows are then duplicates.
 */
struct page {
    struct pl_shard *shard;
    struct pl_operation *op;
    struct pl_region_plan *plan;
    const struct pl_table *table;
    struct pl_table_script *script;
    struct pl_region_head head;
    struct pl_region_channel channel;
};

static int append(struct page *page, enum pl_journal_use use)
{
    const struct pl_buf *change = &page->shard->evaluator.change;

    if (pl_buf_status(change) != 0 || change->len == 0)
        return pl_buf_status(change);
    return pl_shard_append(page->shard, page->op->plan.partition, pl_buf_view(change), use,
                           pl_operation_why(page->op));
}

/* Without its function an index would leave out every item. */
static int find_script(struct page *page)
{
    const struct pl_table *table = page->table;

    if (table->module.len > 0 && pl_shard_script(page->shard) != NULL)
        page->script = pl_script_table(pl_shard_script(page->shard), table->name);
    for (uint32_t i = 0; i < table->index_count && page->script == NULL; i++)
        if (table->indexes[i].projection == PL_PROJECT_FUNCTION)
            return pl_operation_refuse(page->op, PL_ESCRIPT,
                                       "the module of %.*s is not loaded, and its indexes need it",
                                       (int)table->name.len, table->name.data);
    return 0;
}

static void prefetch(const struct page *page, uint32_t first)
{
    struct pl_bytes keys[PL_STORE_PREFETCH_MAX];
    size_t count = 0;

    for (; count < PL_STORE_PREFETCH_MAX && first + count < page->plan->row_count; count++)
        keys[count] = page->plan->rows[first + count].place.key;
    pl_snapshot_prefetch(page->shard->evaluator.view.snapshot, keys, count);
}

/* 1: the batch is full or the turn is over, and rows are left. The next turn passes over the stored rows again, which is not timed. */
static int store_rows(struct page *page)
{
    struct pl_shard *shard = page->shard;
    struct pl_region_plan *plan = page->plan;
    uint64_t began_ns = 0;
    bool has_stored = false;
    int rc = pl_shard_check_space(shard);

    if (rc == 0)
        rc = find_script(page);
    for (uint32_t i = 0; i < plan->row_count && rc == 0; i++) {
        if (i % PL_STORE_PREFETCH_MAX == 0)
            prefetch(page, i);
        if (!has_stored)
            began_ns = pl_shard_now_ns(shard);
        rc =
            pl_evaluate_received(&shard->evaluator, &plan->rows[i], page->table, page->script, &plan->result);
        if (rc != 0)
            return pl_operation_fail(page->op, rc, &shard->evaluator.why);
        if (shard->evaluator.change.len == 0)
            continue;
        has_stored = true;
        rc = append(page, PL_JOURNAL_GROW);
        plan->result.received += plan->result.received < plan->row_count;
        if (rc == 0 && i + 1 < plan->row_count &&
            (!pl_shard_pipeline_has_room(shard) || pl_shard_must_yield(shard, began_ns)))
            return 1;
    }
    return rc;
}

static void log_kept_items(const struct page *page)
{
    struct pl_evaluator *evaluator = &page->shard->evaluator;

    if (evaluator->kept_items > 0)
        pl_log(
            page->shard->options.logger, PL_LOG_WARN, "another region expired items early",
            "%.*s: %u stay here until their time. Correct the clocks; perilune region verify lists the items",
            (int)page->table->name.len, page->table->name.data, evaluator->kept_items);
    evaluator->kept_items = 0;
}

static int apply(struct page *page)
{
    const struct pl_region_request *request = &page->plan->request;
    struct pl_buf *change = &page->shard->evaluator.change;
    struct pl_region_channel_mark seen = { request->other, request->arc.index, request->to,
                                           pl_region_mark_decode(request->mark) };
    uint64_t complete = page->channel.complete;
    int rc;

    if (page->channel.position != request->after)
        return pl_operation_refuse(page->op, PL_EINUSE, "the channel is at another position");
    /* A row that was read before all regions had a tombstone could bring its item back once that is purged. */
    if (page->plan->row_count > 0 && page->head.gc_horizon != request->gc_horizon)
        return pl_operation_refuse(page->op, PL_EINUSE,
                                   "tombstones may have been purged since the pull was sent");
    rc = page->plan->row_count > 0 ? store_rows(page) : 0;
    log_kept_items(page);
    if (rc != 0)
        return rc;
    page->plan->result.duplicates = page->plan->row_count - page->plan->result.received;
    pl_buf_clear(change);
    if (request->clock_floor_us > page->head.clock_floor_us) {
        page->head.clock_floor_us = request->clock_floor_us;
        pl_region_head_set(change, page->table, request->partition, &page->head);
    }
    page->channel.position = request->to;
    if (request->is_caught_up)
        page->channel.complete = request->to + 1;
    if (request->to != request->after || page->channel.complete != complete) {
        pl_region_channel_set(change, page->table, request->partition, &page->channel);
        if (seen.mark.run != 0)
            pl_region_channel_mark_set(change, page->table, request->partition, &seen);
    }
    return append(page, PL_JOURNAL_SHRINK);
}

/*
 * The copy was made after the last acknowledgement that it has of this channel. Other channels may have a later one. But they may
 * also have gone on since the copy was put back, so their recent ones do not count.
 */
static int open_gap(struct page *page)
{
    enum { RECENT_MS = 300000 };
    struct pl_shard *shard = page->shard;
    const struct pl_incarnation *other = pl_global_find(page->table->global, page->channel.other);
    struct pl_history_gap gap = { page->table->created_ms, pl_clock_wall_ms(&shard->options.clock) + 1 };

    for (uint32_t p = 0; other != NULL && p < shard->partition_count; p++) {
        struct pl_region_channel channel = page->channel;
        bool is_witness = p == page->plan->request.partition;
        struct pl_arc first;
        uint64_t at_ms;
        int rc;

        pl_arcs_of(p, shard->partition_count, other->partition_count, &first);
        channel.arc_index = is_witness ? channel.arc_index : first.index;
        rc = pl_region_channel_time_get(&shard->evaluator.view, page->table, (uint16_t)p, &channel, &at_ms);
        if (rc != 0)
            return rc;
        if ((int64_t)at_ms > gap.after_ms && (int64_t)at_ms < gap.before_ms - (is_witness ? 0 : RECENT_MS))
            gap.after_ms = (int64_t)at_ms;
    }
    pl_shard_report_lost_history(shard, gap);
    return 0;
}

/* A position beyond the list would also acknowledge the tombstones that get those numbers later. */
static int acknowledge(struct page *page)
{
    const struct pl_region_request *request = &page->plan->request;
    struct pl_buf *change = &page->shard->evaluator.change;
    int rc;

    if (request->is_old_copy)
        return open_gap(page);
    if (request->after > pl_sequences_applied(&page->shard->sequences, request->partition))
        return pl_operation_refuse(page->op, PL_EINVALID, "the position is beyond the end of partition %u",
                                   request->partition);
    if (request->after <= page->channel.acknowledged)
        return 0;
    page->channel.acknowledged = request->after;
    pl_buf_clear(change);
    pl_region_channel_set(change, page->table, request->partition, &page->channel);
    pl_region_channel_time_set(change, page->table, request->partition, &page->channel,
                               (uint64_t)pl_clock_wall_ms(&page->shard->options.clock));
    rc = pl_region_runs_trim(&page->shard->evaluator.view, page->table, request->partition,
                             page->shard->partition_count, &page->channel, change);
    return rc != 0 ? rc : append(page, PL_JOURNAL_SHRINK);
}

int pl_shard_write_region(struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_region_plan *plan = op->asked.region.plan;
    struct page page = { .shard = shard,
                         .op = op,
                         .plan = plan,
                         .channel = { .other = plan->request.other, .arc_index = plan->request.arc.index } };
    int rc = pl_region_find_table(op, pl_shard_catalog(shard)->tables, &page.table);

    if (rc == 0)
        rc = pl_region_head_get(&shard->evaluator.view, page.table, op->plan.partition, &page.head);
    if (rc == 0)
        rc = pl_region_channel_get(&shard->evaluator.view, page.table, op->plan.partition, &page.channel);
    if (rc == 0)
        rc = plan->request.kind == PL_REGION_APPLY ? apply(&page) : acknowledge(&page);
    plan->result.gc_horizon = page.head.gc_horizon;
    return rc != 0 ? rc : pl_region_result_write(&plan->result, op);
}
