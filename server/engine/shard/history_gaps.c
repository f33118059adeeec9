/* SPDX-License-Identifier: MIT */
#include "engine/shard/history_gaps.h"

#include "base/deadline.h"
#include "base/timestamp.h"
#include "base/trusted_clock.h"
#include "engine/records/history.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"

enum {
    LOOK_MS = 500,
    RESERVE_MS = 10000, /* while new writes lengthen a gap, so that not every look changes the catalog */
    REPEAT_MS = 5000,   /* after the end of a suspected gap, in case its RPC was lost */
    LOST_REPEAT_MS = 60000,
};

/* The table keeps its version, because no request in flight is affected. It may be freed. */
static int store_history(struct pl_shard *shard, const struct pl_table *table,
                         const struct pl_table_history *history)
{
    struct pl_buf change = { 0 };
    struct pl_table *copy = NULL;
    struct pl_catalog next;
    int rc = shard->holds_writes ? PL_EINUSE : pl_catalog_copy(pl_shard_catalog(shard), &next);

    if (rc != 0)
        return rc;
    rc = pl_table_copy(table, &copy);
    if (rc == 0) {
        copy->history = *history;
        rc = pl_catalog_set_table(&next, copy, pl_catalog_code(&next, copy->id), &change);
    }
    pl_table_unref(copy);
    return pl_shard_adopt_catalog(shard, rc, &next, &change, PL_JOURNAL_SHRINK, &(struct pl_reason){ 0 });
}

static void send_gap(struct pl_shard *shard, uint32_t history_id, struct pl_history_gap gap)
{
    struct pl_buf rpc = { 0 };

    pl_group_rpc_write_head(&rpc, PL_GROUP_RPC_HISTORY_GAP, (uint16_t)shard->options.number);
    pl_fields_put(&rpc, history_id, 4);
    pl_fields_put(&rpc, (uint64_t)gap.after_ms, 8);
    pl_fields_put(&rpc, (uint64_t)gap.before_ms, 8);
    pl_rpc_queue_add(&shard->rpcs, PL_META_GROUP, &rpc);
}

/* The caller holds a reference to `table`. */
static void add_gap(struct pl_shard *shard, const struct pl_table *table, struct pl_history_gap gap)
{
    struct pl_table_history history = table->history;
    char after[PL_TIMESTAMP_BYTES], before[PL_TIMESTAMP_BYTES];

    if (!pl_recovery_add_gap(&history, gap))
        return;
    if (pl_trusted_clock_step_ms(shard->options.trust) < 0) {
        gap.before_ms += RESERVE_MS;
        pl_recovery_add_gap(&history, gap);
    }
    if (!shard->is_meta) {
        send_gap(shard, history.id, gap);
        return;
    }
    if (store_history(shard, table, &history) != 0 || history.gap_count <= table->history.gap_count)
        return;
    pl_timestamp_format(gap.after_ms, after);
    pl_timestamp_format(gap.before_ms, before);
    pl_log(shard->options.logger, PL_LOG_WARN, "a history has a gap",
           "a clock was wrong, or this data directory is an old copy, so the table %.*s cannot be restored "
           "to times between %s and %s",
           (int)table->name.len, table->name.data, after, before);
}

void pl_shard_take_history_gap(struct pl_shard *shard, struct pl_bytes body)
{
    struct pl_fields in = { .rest = body };
    uint32_t history_id = pl_fields_take_u32(&in);
    struct pl_history_gap gap;
    struct pl_tables *tables;
    const struct pl_table *table;

    gap.after_ms = (int64_t)pl_fields_take(&in, 8, PL_HISTORY_TIME_MS_MAX);
    gap.before_ms = (int64_t)pl_fields_take(&in, 8, PL_HISTORY_TIME_MS_MAX);
    if (in.failed || !shard->is_meta)
        return;
    tables = pl_tables_ref(pl_shard_catalog(shard)->tables);
    for (uint32_t i = 0; (table = pl_tables_stored_at(tables, i)) != NULL; i++)
        if (table->history.id == history_id && table->recovery_days != 0)
            add_gap(shard, table, gap);
    pl_tables_unref(tables);
}

/* Several channels may report it. Each knows a time that was before the copy, so the latest one is right. */
void pl_shard_report_lost_history(struct pl_shard *shard, struct pl_history_gap gap)
{
    struct pl_history_gap *lost = &shard->gap_watch.lost;

    if (gap.before_ms < lost->before_ms + LOST_REPEAT_MS && gap.after_ms < lost->after_ms)
        gap.after_ms = lost->after_ms;
    *lost = gap;
    shard->gap_watch.looked_ns = 0;
}

static void add_lost_history(struct pl_shard *shard, const struct pl_table *table, int64_t now_ms)
{
    struct pl_history_gap gap = shard->gap_watch.lost;

    if (gap.after_ms < table->history.since_ms)
        gap.after_ms = table->history.since_ms;
    if (table->recovery_days != 0 && now_ms < gap.before_ms + LOST_REPEAT_MS)
        add_gap(shard, table, gap);
}

static bool find_gap(struct pl_shard *shard, const struct pl_table *table, int64_t now_ms,
                     struct pl_history_gap *out)
{
    return pl_shard_renew_view(shard) == 0 &&
           pl_history_find_gap(shard->evaluator.view.snapshot, &table->history, shard->partition_count,
                               now_ms, 0, out) == 0;
}

/* A clock that is before the beginning of the history is behind, or the history has no time yet that could be restored. */
static void look_for_gap(struct pl_shard *shard, const struct pl_table *table, int64_t now_ms, bool is_ahead)
{
    struct pl_history_gap gap, suspect = shard->gap_watch.suspect;

    if (table->recovery_days == 0 || now_ms < table->history.since_ms)
        return;
    if (is_ahead && find_gap(shard, table, now_ms, &gap)) {
        if (!shard->is_spread)
            gap.after_ms = pl_history_clock_narrow(&shard->evaluator.history, gap.after_ms, now_ms,
                                                   pl_shard_now_ns(shard));
        add_gap(shard, table, gap);
    } else if (suspect.before_ms != 0 && find_gap(shard, table, suspect.after_ms, &gap)) {
        suspect.before_ms = gap.before_ms < suspect.before_ms ? gap.before_ms : suspect.before_ms;
        add_gap(shard, table, suspect);
    }
}

/* A step back that soon follows a small step forward shows that the times in between were too late. True if more is suspect now. */
static bool notice_steps(struct pl_shard *shard, int64_t now_ms, uint64_t now_ns)
{
    struct pl_gap_watch *watch = &shard->gap_watch;
    struct pl_history_clock *clock = &shard->evaluator.history;
    int64_t slack_ms = pl_history_slack_ms(shard->options.trust), after_ms = now_ms;
    int64_t step_ms = watch->ticked_ns == 0
                          ? 0
                          : now_ms - watch->ticked_ms - (int64_t)((now_ns - watch->ticked_ns) / PL_MS_NS);
    bool is_behind = clock->was_raised && clock->last_ms > now_ms + slack_ms;

    if (now_ms > watch->suspect.before_ms + REPEAT_MS || step_ms > PL_CLOCK_STEP_MS)
        watch->suspect = (struct pl_history_gap){ 0 };
    if (now_ms > watch->stepped_from_ms + PL_CLOCK_SETTLE_MS)
        watch->stepped_from_ms = 0;
    if (step_ms > slack_ms && step_ms <= PL_CLOCK_STEP_MS && watch->stepped_from_ms == 0)
        watch->stepped_from_ms = watch->ticked_ms;
    watch->ticked_ns = now_ns;
    watch->ticked_ms = now_ms;
    clock->was_raised = false;
    if (step_ms >= -slack_ms && !is_behind)
        return false;
    if (step_ms < -slack_ms) {
        after_ms =
            watch->stepped_from_ms != 0 && watch->stepped_from_ms < now_ms ? watch->stepped_from_ms : now_ms;
        watch->stepped_from_ms = 0;
    }
    if (watch->suspect.before_ms != 0 && watch->suspect.after_ms < after_ms)
        after_ms = watch->suspect.after_ms;
    if (clock->last_ms <= after_ms)
        return false;
    watch->suspect = (struct pl_history_gap){ after_ms, clock->last_ms };
    return true;
}

/* True if there were any. */
static bool remove_jumped_gaps(struct pl_shard *shard, const struct pl_table *table, int64_t from_ms,
                               int64_t to_ms)
{
    struct pl_table_history history = table->history;

    if (!pl_recovery_remove_gaps(&history, from_ms, to_ms + RESERVE_MS + PL_HISTORY_AHEAD_MS_MAX))
        return false;
    (void)store_history(shard, table, &history); /* a gap that stays only refuses too much */
    return true;
}

void pl_shard_watch_history_gaps(struct pl_shard *shard, uint64_t now_ns)
{
    struct pl_gap_watch last = shard->gap_watch;
    struct pl_tables *tables;
    const struct pl_table *table;
    int64_t now_ms, step_ms;
    bool has_jumped, is_ahead;

    if ((pl_shard_catalog(shard)->features & PL_FEATURE_RECOVERY) == 0)
        return;
    now_ms = pl_clock_wall_ms(&shard->options.clock);
    if (!notice_steps(shard, now_ms, pl_shard_now_ns(shard)) && last.looked_ns != 0 &&
        !pl_deadline_passed(now_ns, last.looked_ns, LOOK_MS))
        return;
    /* While a step is in doubt, the earlier of the two times may be the right one. */
    step_ms = pl_trusted_clock_step_ms(shard->options.trust);
    now_ms += step_ms < 0 ? step_ms : 0;
    shard->gap_watch.looked_ns = now_ns;
    shard->gap_watch.looked_ms = now_ms;
    is_ahead = step_ms < 0 ? shard->evaluator.history.last_ms > now_ms
                           : pl_history_clock_is_ahead(&shard->evaluator.history, now_ms);
    if (!pl_shard_leads(shard) || pl_shard_check_running(shard) != 0 ||
        pl_maintenance_is_stopped(shard->maintenance))
        return;
    has_jumped = shard->is_meta && last.looked_ns != 0 &&
                 now_ms - last.looked_ms - (int64_t)((now_ns - last.looked_ns) / PL_MS_NS) > PL_CLOCK_STEP_MS;
    tables = pl_tables_ref(pl_shard_catalog(shard)->tables);
    for (uint32_t i = 0; (table = pl_tables_stored_at(tables, i)) != NULL; i++)
        if (!has_jumped || !remove_jumped_gaps(shard, table, last.looked_ms, now_ms))
            look_for_gap(shard, table, now_ms, is_ahead);
    pl_tables_unref(tables);
    tables = pl_tables_ref(pl_shard_catalog(shard)->tables); /* with the gaps that were just stored */
    for (uint32_t i = 0; (table = pl_tables_stored_at(tables, i)) != NULL; i++)
        add_lost_history(shard, table, now_ms);
    pl_tables_unref(tables);
}
