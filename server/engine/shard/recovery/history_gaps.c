/* SPDX-License-Identifier: MIT */
#include "engine/shard/recovery/history_gaps.h"

#include "base/feature.h"
#include "base/timed_wait.h"
#include "base/timestamp.h"
#include "base/trusted_clock.h"
#include "engine/records/history.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/dispatch.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/ring/catalog_sync.h"
#include "engine/shard/ring/cross_group.h"
#include "engine/shard/ring/rebalance.h"
#include "model/pending_gaps.h"

#include <stdlib.h>

enum {
    LOOK_MS = 500,
    RESERVE_MS = 10000, /* while new writes lengthen a gap, so that not every look changes the catalog */
    LOST_REPEAT_MS = 60000,
    WARN_AGAIN_MS = 60000,
    ASK_AGAIN_MS = 200,
    ANSWER_MS = 4000, /* longer than it takes to notice that a group has no leader */
};

/* The table keeps its version, because no request in flight is affected. It may be freed. */
static int store_history(struct pl_shard *shard, const struct pl_table *table,
                         const struct pl_table_history *history, struct pl_reason *why)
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
    return pl_shard_adopt_catalog(shard, rc, &next, &change, PL_JOURNAL_SHRINK, why);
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

static void log_gap(struct pl_shard *shard, const struct pl_table *table, struct pl_history_gap gap,
                    const char *delay)
{
    char after[PL_TIMESTAMP_BYTES], before[PL_TIMESTAMP_BYTES];

    pl_timestamp_format(gap.after_ms, after);
    pl_timestamp_format(gap.before_ms, before);
    pl_log(shard->options.logger, PL_LOG_WARN, "a history has a gap",
           "a clock was wrong, or this data directory is an old copy, so the table %.*s cannot be restored "
           "to times between %s and %s%s%s",
           (int)table->name.len, table->name.data, after, before,
           delay[0] != '\0' ? ". The nodes remember this until that can be stored: " : "", delay);
}

static int store_gap(struct pl_shard *shard, const struct pl_table *table,
                     const struct pl_table_history *history, struct pl_history_gap gap)
{
    uint64_t now_ns = pl_shard_now_ns(shard), *warned_ns = &shard->gap_watch.warned_ns;
    struct pl_reason why = { 0 };
    int rc = store_history(shard, table, history, &why);

    if (rc == 0 && history->gap_count > table->history.gap_count) {
        log_gap(shard, table, gap, "");
    } else if (rc != 0 && rc != PL_EINUSE &&
               (*warned_ns == 0 || pl_timed_wait_passed(now_ns, *warned_ns, WARN_AGAIN_MS))) {
        *warned_ns = now_ns;
        log_gap(shard, table, gap, pl_reason_text(&why, rc));
    }
    return rc;
}

/* The caller holds a reference to `table`. */
static void add_gap(struct pl_shard *shard, const struct pl_table *table, struct pl_history_gap gap)
{
    struct pl_table_history history = table->history;
    bool is_set_back;
    int rc = 0;

    if (!pl_recovery_add_gap(&history, gap))
        return;
    shard->gap_watch.is_unstored = true;
    is_set_back = pl_trusted_clock_step_ms(shard->options.trust) < 0;
    if (is_set_back) {
        gap.before_ms += RESERVE_MS;
        pl_recovery_add_gap(&history, gap);
    }
    if (shard->is_meta)
        rc = store_gap(shard, table, &history, gap);
    else
        send_gap(shard, history.id, gap);
    /* A member's change may never be committed. A step back that is in doubt may be undone, and a restart finds its gap again. */
    if ((rc != 0 || shard->member) && !is_set_back)
        pl_pending_gaps_add(shard->options.pending_gaps, (struct pl_pending_gap){ history.id, gap });
}

static void add_to_histories(struct pl_shard *shard, struct pl_pending_gap pending)
{
    struct pl_tables *tables = pl_tables_ref(pl_shard_catalog(shard)->tables);
    const struct pl_table *table;
    struct pl_history_gap gap;

    for (uint32_t i = 0; (table = pl_tables_stored_at(tables, i)) != NULL; i++)
        if (pl_pending_gap_of(&pending, table, &gap))
            add_gap(shard, table, gap);
    pl_tables_unref(tables);
}

void pl_shard_take_history_gap(struct pl_shard *shard, struct pl_bytes body)
{
    struct pl_fields in = { .rest = body };
    uint32_t history_id = pl_fields_take_u32(&in);
    struct pl_history_gap gap;

    gap.after_ms = (int64_t)pl_fields_take(&in, 8, PL_HISTORY_TIME_MS_MAX);
    gap.before_ms = (int64_t)pl_fields_take(&in, 8, PL_HISTORY_TIME_MS_MAX);
    if (in.failed || !shard->is_meta || history_id == 0)
        return;
    /* The sender may have seen a jump before this group's next tick, which would take the gap for an older one. */
    pl_shard_drop_view(shard);
    pl_shard_watch_history_gaps(shard, pl_shard_now_ns(shard));
    add_to_histories(shard, (struct pl_pending_gap){ history_id, gap });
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

static bool find_gap(struct pl_shard *shard, const struct pl_table *table, int64_t now_ms,
                     struct pl_history_gap *out)
{
    return pl_shard_renew_view(shard) == 0 &&
           pl_history_find_gap(shard->evaluator.view.snapshot, &table->history, shard->partition_count,
                               now_ms, 0, out) == 0;
}

/* A clock that is before the beginning of the history is behind, or the history has no time yet that could be restored. */
static bool look_for_gap(struct pl_shard *shard, const struct pl_table *table, int64_t now_ms,
                         int64_t step_ms, struct pl_history_gap *out)
{
    const struct pl_history_clock *clock = &shard->evaluator.history;
    struct pl_history_gap suspect = shard->gap_watch.steps.suspect;
    bool is_ahead = step_ms < 0 ? clock->last_ms > now_ms : pl_history_clock_is_ahead(clock, now_ms);
    int64_t after_ms = suspect.after_ms;

    if (table->recovery_days == 0 || now_ms < table->history.since_ms)
        return false;
    if (is_ahead && find_gap(shard, table, now_ms, out)) {
        const struct pl_clock_jump *jump = &shard->gap_watch.steps.jump;

        if (!shard->is_spread)
            out->after_ms =
                pl_history_clock_narrow(clock, pl_history_gap_begin_ms(&table->history, *out, now_ms), now_ms,
                                        pl_shard_now_ns(shard));
        else if (jump->undone_ns != 0 && out->after_ms < jump->right_until_ms)
            out->after_ms = jump->right_until_ms;
        if (suspect.before_ms != 0 && suspect.after_ms < out->after_ms)
            out->after_ms = suspect.after_ms;
        return true;
    }
    if (suspect.before_ms == 0 || !find_gap(shard, table, suspect.after_ms, out))
        return false;
    /* The earlier leader has stopped before it could store when its clock stepped back. */
    if (shard->gap_watch.steps.is_inherited &&
        pl_recovery_find_gap(&table->history, suspect.after_ms + 1) == NULL)
        after_ms -= PL_HISTORY_AHEAD_MS_MAX;
    out->after_ms = out->after_ms > after_ms ? out->after_ms : after_ms;
    out->after_ms = out->after_ms < suspect.after_ms ? out->after_ms : suspect.after_ms;
    out->before_ms = out->before_ms < suspect.before_ms ? out->before_ms : suspect.before_ms;
    return true;
}

/* The gap ends at the true time of the table's last write with a time that is too early. */
static bool look_for_lag(struct pl_shard *shard, const struct pl_table *table, struct pl_history_gap *out)
{
    const struct pl_lag_watch *lag = &shard->gap_watch.steps.lag;
    struct pl_history_gap found;
    int64_t newest_ms;

    if (lag->ms == 0 || table->recovery_days == 0 || !find_gap(shard, table, lag->after_ms, &found))
        return false;
    newest_ms = found.before_ms;
    if (find_gap(shard, table, lag->until_ms, &found))
        newest_ms = found.after_ms;
    out->after_ms = lag->after_ms > table->history.since_ms ? lag->after_ms : table->history.since_ms;
    out->before_ms = newest_ms + lag->ms < lag->corrected_ms ? newest_ms + lag->ms : lag->corrected_ms;
    return newest_ms > out->after_ms;
}

/* While a step is in doubt, the earlier of the two times may be the right one. */
static struct pl_clock_reading read_earlier(const struct pl_shard *shard, int64_t step_ms)
{
    struct pl_clock clock =
        step_ms < 0 ? pl_trusted_clock_source(shard->options.trust) : shard->options.clock;

    return pl_clock_read(&clock);
}

/* True if more is suspect now. */
static bool tick_steps(struct pl_shard *shard, int64_t doubted_ms, struct pl_clock_reading now)
{
    struct pl_trusted_clock *trust = shard->options.trust;
    struct pl_clock_tick tick = {
        .now = now,
        .write_ms = pl_clock_wall_ms(&shard->options.clock),
        .doubted_ms = doubted_ms,
        .noise_ms = pl_trusted_clock_noise_ms(trust),
        .inherited_since_ms = trust != NULL ? pl_trusted_clock_inherited_since_ms(trust) : 0,
        .is_in_doubt = pl_trusted_clock_is_in_doubt(trust),
        .believes_steps = pl_trusted_clock_believes_steps(trust),
        .was_set_back = shard->gap_watch.is_set_back,
        .has_unstored_gap = shard->gap_watch.is_unstored,
        .is_leader = pl_shard_leads(shard),
        .is_member = shard->member,
        .is_meta = shard->is_meta,
        .is_spread = shard->is_spread,
        .tables = pl_shard_catalog(shard)->tables,
        .history = &shard->evaluator.history,
        .pending = shard->options.pending_gaps,
    };

    return pl_clock_steps_tick(&shard->gap_watch.steps, &tick);
}

/* True if there were any. */
static bool remove_jumped_gaps(struct pl_shard *shard, const struct pl_table *table, int64_t from_ms,
                               int64_t to_ms)
{
    const struct pl_tables *before = shard->gap_watch.before_behind;
    const struct pl_table *old = before != NULL ? pl_tables_find_stored(before, table->id) : NULL;
    struct pl_table_history history = table->history;

    if (!pl_recovery_remove_gaps(&history, from_ms, to_ms + RESERVE_MS + PL_HISTORY_AHEAD_MS_MAX))
        return false;
    for (uint32_t i = 0; old != NULL && old->history.id == history.id && i < old->history.gap_count; i++) {
        struct pl_history_gap gap = old->history.gaps[i];

        if (gap.before_ms == INT64_MAX) /* the rejoin may have ended since */
            gap.before_ms = to_ms;
        pl_recovery_add_gap(&history, gap);
    }
    /* A gap that stays only refuses too much. */
    (void)store_history(shard, table, &history, &(struct pl_reason){ 0 });
    return true;
}

/* The gaps of a clock that is behind end in its future. Those of a rejoin or an old copy must stay, even if others then stay too. */
static void remember_gaps(struct pl_shard *shard, int64_t now_ms)
{
    struct pl_gap_watch *watch = &shard->gap_watch;
    struct pl_tables *tables = pl_shard_catalog(shard)->tables;
    const struct pl_table *table;
    int64_t end_ms = 0;

    for (uint32_t i = 0; (table = pl_tables_stored_at(tables, i)) != NULL; i++)
        if (table->history.gap_count > 0 &&
            table->history.gaps[table->history.gap_count - 1].before_ms > end_ms)
            end_ms = table->history.gaps[table->history.gap_count - 1].before_ms;
    if (watch->before_behind == NULL || (end_ms <= now_ms && !watch->is_set_back) || end_ms == INT64_MAX ||
        now_ms < watch->lost.before_ms + LOST_REPEAT_MS) {
        pl_tables_unref(watch->before_behind);
        watch->before_behind = pl_tables_ref(tables);
    }
}

/* Members first wait for the gaps that are still pending. The gap of an old copy may begin before the jump, and must stay. */
static void shorten_gaps(struct pl_shard *shard, uint64_t now_ns)
{
    struct pl_clock_jump *jump = &shard->gap_watch.steps.jump;
    struct pl_table_history history;
    const struct pl_table *table;
    struct pl_tables *tables;
    int rc = 0;

    if (jump->tables == NULL || jump->undone_ns == 0 || shard->gap_watch.lost.before_ms != 0 ||
        (shard->member && now_ns < jump->undone_ns + PL_GAP_REPEAT_MS * PL_MS_NS))
        return;
    tables = pl_tables_ref(pl_shard_catalog(shard)->tables);
    for (uint32_t i = 0; rc == 0 && (table = pl_tables_stored_at(tables, i)) != NULL; i++)
        if (pl_clock_jump_shorten_gaps(jump, table, &history))
            rc = store_history(shard, table, &history, &(struct pl_reason){ 0 });
    pl_tables_unref(tables);
    if (rc != 0)
        return;
    pl_tables_unref(jump->tables);
    jump->tables = NULL;
}

/* Each of these needs the tables with the gaps that the one before it has stored. */
static void add_other_gaps(struct pl_shard *shard, int64_t now_ms)
{
    struct pl_gap_list pending = pl_pending_gaps_list(shard->is_meta ? shard->options.pending_gaps : NULL);
    struct pl_tables *tables = pl_tables_ref(pl_shard_catalog(shard)->tables);
    const struct pl_table *table;
    struct pl_history_gap gap;

    for (uint32_t i = 0; (table = pl_tables_stored_at(tables, i)) != NULL; i++)
        if (look_for_lag(shard, table, &gap))
            add_gap(shard, table, gap);
    pl_tables_unref(tables);
    if (now_ms < shard->gap_watch.lost.before_ms + LOST_REPEAT_MS)
        add_to_histories(shard, (struct pl_pending_gap){ .gap = shard->gap_watch.lost });
    for (uint32_t i = 0; i < pending.count; i++)
        add_to_histories(shard, pending.each[i]);
}

void pl_shard_watch_history_gaps(struct pl_shard *shard, uint64_t now_ns)
{
    struct pl_gap_watch last;
    struct pl_clock_reading now;
    struct pl_tables *tables;
    const struct pl_table *table;
    struct pl_history_gap gap;
    int64_t now_ms, step_ms;
    bool has_jumped;

    if ((pl_shard_catalog(shard)->features & PL_FEATURE_RECOVERY) == 0)
        return;
    last = shard->gap_watch;
    step_ms = pl_trusted_clock_step_ms(shard->options.trust);
    now = read_earlier(shard, step_ms);
    now_ms = now.wall_ms;
    if (!tick_steps(shard, step_ms, now) && last.looked_ns != 0 && last.is_set_back == (step_ms < 0) &&
        !pl_timed_wait_passed(now_ns, last.looked_ns, LOOK_MS))
        return;
    has_jumped = shard->is_meta && last.looked_ns != 0 &&
                 now_ms - last.looked_ms - (int64_t)((now_ns - last.looked_ns) / PL_MS_NS) > PL_CLOCK_STEP_MS;
    shard->gap_watch.looked_ns = now_ns;
    shard->gap_watch.looked_ms = now_ms;
    shard->gap_watch.is_set_back = step_ms < 0;
    shard->gap_watch.is_unstored = false;
    if (shard->is_meta && !has_jumped)
        remember_gaps(shard, now_ms);
    if (!pl_shard_leads(shard) || pl_shard_check_running(shard) != 0 ||
        pl_maintenance_is_stopped(shard->maintenance))
        return;
    tables = pl_tables_ref(pl_shard_catalog(shard)->tables);
    for (uint32_t i = 0; (table = pl_tables_stored_at(tables, i)) != NULL; i++)
        if ((!has_jumped ||
             !remove_jumped_gaps(shard, table, last.is_set_back ? 0 : last.looked_ms, now_ms)) &&
            look_for_gap(shard, table, now_ms, step_ms, &gap))
            add_gap(shard, table, gap);
    pl_tables_unref(tables);
    add_other_gaps(shard, now_ms);
    if (step_ms == 0)
        shorten_gaps(shard, now_ns);
}

/* ---- asking all groups before a restore --------------------------------------------------------------- */

/* In its operation's arena. */
struct pl_gap_question {
    struct pl_gap_question *next;
    struct pl_operation *op;
    uint32_t history_id;
    uint64_t since_ns; /* it also names the question */
    uint64_t asked_ns;
    struct pl_history_gap gap; /* that a group has found; zeroes: none yet */
    uint32_t silent_count;
    uint16_t silent[PL_RING_GROUPS_MAX]; /* the groups that have not answered */
};

static bool contains(struct pl_history_gap gap, int64_t at_ms)
{
    return gap.after_ms < at_ms && at_ms < gap.before_ms;
}

static bool is_in_pending_gap(struct pl_shard *shard, const struct pl_table *table, int64_t at_ms,
                              struct pl_history_gap *out)
{
    struct pl_gap_list pending = pl_pending_gaps_list(shard->options.pending_gaps);

    for (uint32_t i = 0; i < pending.count; i++)
        if (pl_pending_gap_of(&pending.each[i], table, out) && contains(*out, at_ms))
            return true;
    return false;
}

/*
 * A client that asks for a time beyond a step forward that is in doubt believes in that step, and gets the latest state. That is
 * wrong if a write was later by the client's clock.
 */
static bool is_before_doubted_write(struct pl_shard *shard, const struct pl_table *table, int64_t at_ms,
                                    int64_t now_ms, int64_t step_ms, struct pl_history_gap *out)
{
    int64_t since_ms = shard->gap_watch.steps.lag.since_ms;
    int64_t written_ms = at_ms - step_ms > since_ms ? at_ms - step_ms : since_ms;

    if (step_ms <= 0 || at_ms <= now_ms ||
        !find_gap(shard, table, written_ms < at_ms ? written_ms : at_ms, out))
        return false;
    *out = (struct pl_history_gap){ now_ms, out->before_ms + step_ms };
    return true;
}

/*
 * The times that a doubted clock has given are never stored as a gap, because the clock may yet be confirmed. A client that asks for
 * a time which only that clock has reached agrees with it.
 */
static bool is_in_unstored_gap(struct pl_shard *shard, const struct pl_table *table, int64_t at_ms,
                               int64_t now_ms, int64_t step_ms, struct pl_history_gap *out)
{
    struct pl_clock_lead lead = pl_trusted_clock_suspected_lead(shard->options.trust);

    if (step_ms < 0 && at_ms > now_ms + PL_CLOCK_STEP_MS) /* the client does not believe in that step */
        return is_in_pending_gap(shard, table, at_ms, out);
    return (look_for_gap(shard, table, now_ms, step_ms, out) && contains(*out, at_ms)) ||
           (look_for_lag(shard, table, out) && contains(*out, at_ms)) ||
           is_in_pending_gap(shard, table, at_ms, out) ||
           is_before_doubted_write(shard, table, at_ms, now_ms, step_ms, out) ||
           (lead.since_ms != 0 && at_ms < lead.until_ms + PL_CLOCK_STEP_MS / 2 &&
            find_gap(shard, table, lead.since_ms, out) && contains(*out, at_ms));
}

int64_t pl_shard_unstored_gaps_begin_ms(struct pl_shard *shard)
{
    struct pl_gap_list pending = pl_pending_gaps_list(shard->options.pending_gaps);
    int64_t lead_ms = pl_trusted_clock_suspected_lead(shard->options.trust).since_ms;
    int64_t begin_ms = lead_ms != 0 ? lead_ms : INT64_MAX;
    struct pl_slow_spell spell =
        pl_pending_gaps_spell(shard->options.pending_gaps, pl_clock_wall_ms(&shard->options.clock));

    if (spell.until_ms != 0 && spell.after_ms < begin_ms)
        begin_ms = spell.after_ms;
    for (uint32_t i = 0; i < pending.count; i++)
        if (pending.each[i].gap.after_ms < begin_ms)
            begin_ms = pending.each[i].gap.after_ms;
    return begin_ms;
}

/* Zeroes: the time is in none. */
static struct pl_history_gap find_unstored_gap(struct pl_shard *shard, uint32_t history_id, int64_t at_ms)
{
    int64_t step_ms = pl_trusted_clock_step_ms(shard->options.trust), now_ms;
    const struct pl_table *table;
    struct pl_history_gap gap;

    pl_shard_drop_view(shard);
    pl_shard_watch_history_gaps(shard, pl_shard_now_ns(shard)); /* a step may be newer than the last tick */
    now_ms = read_earlier(shard, step_ms).wall_ms;
    for (uint32_t i = 0; (table = pl_tables_stored_at(pl_shard_catalog(shard)->tables, i)) != NULL; i++)
        if (table->history.id == history_id && pl_recovery_find_gap(&table->history, at_ms) == NULL &&
            is_in_unstored_gap(shard, table, at_ms, now_ms, step_ms, &gap))
            return gap;
    return (struct pl_history_gap){ 0 };
}

static int refuse_gap(const struct pl_shard *shard, struct pl_operation *op, struct pl_history_gap gap)
{
    char after[PL_TIMESTAMP_BYTES], before[PL_TIMESTAMP_BYTES];

    pl_timestamp_format(gap.after_ms, after);
    pl_timestamp_format(gap.before_ms, before);
    return pl_operation_refuse(
        op, PL_ERESTORETIME,
        "a clock was wrong, so the table's history has a gap up to %s: restore a later "
        "time, or a time up to %s%s",
        before, after,
        pl_trusted_clock_suspected_lead(shard->options.trust).since_ms != 0 ||
                pl_trusted_clock_step_ms(shard->options.trust) > 0
            ? ". If this clock is right, send NODE CONFIRM CLOCK"
            : "");
}

static uint32_t find_silent(const struct pl_gap_question *question, uint16_t group)
{
    uint32_t i = 0;

    while (i < question->silent_count && question->silent[i] != group)
        i++;
    return i;
}

/* A group that has given away its last partition may be removed, and would never answer. */
static bool owns_any(const struct pl_shard *shard, uint16_t group)
{
    for (uint32_t p = 0; p < shard->partition_count; p++)
        if (pl_rpc_queue_owner(&shard->rpcs, pl_shard_epochs(shard), (uint16_t)p) == group)
            return true;
    return false;
}

static void ask(struct pl_shard *shard, struct pl_gap_question *question)
{
    question->asked_ns = pl_shard_now_ns(shard);
    for (uint32_t i = question->silent_count; i-- > 0;) {
        struct pl_buf rpc = { 0 };

        if (!owns_any(shard, question->silent[i])) {
            question->silent[i] = question->silent[--question->silent_count];
            continue;
        }
        pl_group_rpc_write_head(&rpc, PL_GROUP_RPC_ASK_GAP, PL_META_GROUP);
        pl_fields_put(&rpc, question->since_ns, 8);
        pl_fields_put(&rpc, question->history_id, 4);
        pl_fields_put(&rpc, (uint64_t)question->op->asked.recovery->at_ms, 8);
        pl_rpc_queue_add(&shard->rpcs, question->silent[i], &rpc);
    }
}

/* NULL: the operation reads no history up to a time, or will be refused anyway. */
static const struct pl_table *find_timed_source(const struct pl_shard *shard, const struct pl_operation *op)
{
    const struct pl_recovery_request *request = op->asked.recovery;
    const struct pl_tables *tables = pl_shard_catalog(shard)->tables;
    const struct pl_table *source;

    if (!shard->is_meta || request->action != PL_RECOVERY_RESTORE || !request->has_time)
        return NULL;
    source = request->backup_id != 0 ? pl_tables_find_backup(tables, request->backup_id)
                                     : pl_tables_find_recoverable(tables, op->asked.table_name);
    return source != NULL && source->recovery_days != 0 ? source : NULL;
}

static int ask_all_groups(struct pl_shard *shard, struct pl_operation *op, uint32_t history_id)
{
    struct pl_gap_question *question, *newest = shard->gap_watch.questions;
    int rc = pl_shard_check_groups(shard, pl_operation_why(op));

    if (rc != 0)
        return rc;
    question = pl_arena_alloc(&op->arena, sizeof *question);
    if (question == NULL)
        return PL_ENOMEM;
    *question = (struct pl_gap_question){ newest, op, history_id, pl_shard_now_ns(shard) };
    if (newest != NULL && question->since_ns <= newest->since_ns)
        question->since_ns = newest->since_ns + 1;
    for (uint32_t p = 0; p < shard->partition_count && question->silent_count < PL_RING_GROUPS_MAX; p++) {
        uint16_t group = pl_rpc_queue_owner(&shard->rpcs, pl_shard_epochs(shard), (uint16_t)p);

        if (group != PL_META_GROUP && find_silent(question, group) == question->silent_count)
            question->silent[question->silent_count++] = group;
    }
    question->gap = find_unstored_gap(shard, question->history_id, op->asked.recovery->at_ms);
    shard->gap_watch.questions = question;
    ask(shard, question);
    return 1;
}

int pl_shard_ask_about_gaps(struct pl_shard *shard, struct pl_operation *op)
{
    const struct pl_table *source = find_timed_source(shard, op);
    struct pl_history_gap gap;

    if (source == NULL)
        return 0;
    if (shard->is_spread)
        return ask_all_groups(shard, op, source->history.id);
    gap = find_unstored_gap(shard, source->history.id, op->asked.recovery->at_ms);
    return gap.before_ms != 0 ? refuse_gap(shard, op, gap) : pl_shard_renew_view(shard);
}

void pl_shard_answer_about_gap(struct pl_shard *shard, struct pl_bytes body)
{
    struct pl_fields in = { .rest = body };
    uint64_t question = pl_fields_take_u64(&in);
    uint32_t history_id = pl_fields_take_u32(&in);
    int64_t at_ms = (int64_t)pl_fields_take_u64(&in);
    struct pl_history_gap gap;
    struct pl_buf rpc = { 0 };

    if (in.failed || !pl_shard_leads(shard))
        return;
    gap = find_unstored_gap(shard, history_id, at_ms);
    pl_group_rpc_write_head(&rpc, PL_GROUP_RPC_TELL_GAP, (uint16_t)shard->options.number);
    pl_fields_put(&rpc, question, 8);
    pl_fields_put(&rpc, (uint64_t)gap.after_ms, 8);
    pl_fields_put(&rpc, (uint64_t)gap.before_ms, 8);
    pl_rpc_queue_add_after(&shard->rpcs, PL_META_GROUP, &rpc, pl_shard_confirming_batch(shard));
}

void pl_shard_take_gap_answer(struct pl_shard *shard, uint16_t from, struct pl_bytes body)
{
    struct pl_fields in = { .rest = body };
    uint64_t since_ns = pl_fields_take_u64(&in);
    struct pl_gap_question *question = shard->gap_watch.questions;
    struct pl_history_gap gap;
    uint32_t i;

    gap.after_ms = (int64_t)pl_fields_take(&in, 8, PL_HISTORY_TIME_MS_MAX);
    gap.before_ms = (int64_t)pl_fields_take(&in, 8, PL_HISTORY_TIME_MS_MAX);
    while (question != NULL && question->since_ns != since_ns)
        question = question->next;
    if (in.failed || question == NULL)
        return;
    if (gap.before_ms != 0)
        question->gap = gap;
    i = find_silent(question, from);
    if (i < question->silent_count)
        question->silent[i] = question->silent[--question->silent_count];
}

/* 1: it goes on waiting. */
static int conclude(struct pl_shard *shard, struct pl_gap_question *question)
{
    uint64_t now_ns = pl_shard_now_ns(shard);

    if (question->gap.before_ms != 0)
        return refuse_gap(shard, question->op, question->gap);
    if (question->silent_count == 0)
        return 0;
    if (now_ns < question->since_ns + ANSWER_MS * PL_MS_NS) {
        if (pl_timed_wait_passed(now_ns, question->asked_ns, ASK_AGAIN_MS))
            ask(shard, question);
        return 1;
    }
    return pl_operation_refuse(question->op, PL_ECLOSED,
                               "a time cannot be restored while g%u does not answer: see perilune ring",
                               question->silent[0]);
}

void pl_shard_step_gap_questions(struct pl_shard *shard)
{
    struct pl_gap_question **at = &shard->gap_watch.questions;

    while (*at != NULL) {
        struct pl_gap_question *question = *at;
        int rc = pl_shard_check_writable(shard);

        if (rc == 0 && (!pl_shard_leads(shard) || pl_maintenance_is_stopped(shard->maintenance)))
            rc = pl_shard_leads(shard) ? PL_ECLOSED : PL_ENOTLEADER;
        if (rc != 0) {
            *at = question->next;
            pl_operation_fail(question->op, rc, NULL);
            pl_shard_finish(shard, question->op);
            continue;
        }
        if (shard->holds_writes || !pl_shard_memory_has_room(shard) || !pl_shard_pipeline_has_room(shard))
            return;
        rc = conclude(shard, question);
        if (rc == 1) {
            at = &question->next;
            continue;
        }
        *at = question->next;
        if (rc == 0)
            rc = pl_shard_renew_view(shard);
        if (rc == 0 && shard->crosses_groups)
            rc = pl_shard_admit(shard, question->op);
        pl_shard_evaluate(shard, question->op, rc);
    }
}
