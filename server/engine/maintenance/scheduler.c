/* SPDX-License-Identifier: MIT */
#include "engine/maintenance/scheduler.h"

#include "base/timed_wait.h"
#include "base/timestamp.h"
#include "engine/catalog/catalog.h"
#include "engine/maintenance/cleanup.h"
#include "engine/maintenance/expiry.h"
#include "engine/maintenance/history_trim.h"
#include "engine/maintenance/migration.h"
#include "engine/maintenance/purge.h"
#include "engine/maintenance/tokens.h"
#include "engine/maintenance/trim.h"

#include <stdlib.h>

enum {
    RETRY_MS = 1000,
    TOKENS_PERIOD_MS = 1000,
    TRIM_PERIOD_MS = 250,
    HISTORY_PERIOD_MS = 1000,
    STOPPED_PERIOD_MS = 1000,
    BUSY_MS = 20,  /* clients count as active for this long after their last write */
    BUSY_REST = 9, /* while they are, a step is followed by a pause of this many times its duration */
};

enum timed_kind { EXPIRY, TOKENS, TRIM, PURGE, HISTORY, STOPPED, TIMED_KINDS };

struct timed_work {
    const char *what; /* as in "cannot <what>" */
    uint32_t period_ms;
    uint64_t due_ns;
    int failure; /* of the last step */
};

struct pl_maintenance {
    struct pl_maintenance_options options;
    bool is_stopped;

    enum pl_background_work background;
    struct pl_backfill backfill;
    struct pl_walk cleanup;
    bool is_pending; /* the catalog may ask for background work */
    struct pl_finished finished;
    uint32_t ended_fill_ids[PL_ENDED_FILLS_MAX], ended_fill_count;
    struct pl_stopped_fills stopped;
    bool has_finished;         /* all that the catalog asks for */
    uint64_t background_batch; /* the next step waits until this batch is applied */
    int background_failure;    /* of the last step */
    uint64_t failed_ns;        /* when that step failed; 0: no retry is waiting */

    enum { MIGRATIONS_UNKNOWN, MIGRATIONS_NONE, MIGRATIONS_WALKING, MIGRATIONS_RESTING } migrations;
    struct pl_migration_round round;
    uint64_t migration_batch; /* the next step waits until this batch is applied */
    uint64_t migration_due_ns;
    int migration_failure; /* of the last step */

    struct timed_work timed[TIMED_KINDS];
    struct pl_reaper reaper;
    struct pl_token_sweeper tokens;
    struct pl_trim trim;
    struct pl_purge purge;
    struct pl_history_trim history;
    enum timed_kind next_timed;
    uint64_t timed_batch; /* the next step waits until this batch is applied */
    bool is_busy;         /* clients are active */
    uint64_t busy_ns;     /* when they were last seen */
};

struct pl_maintenance *pl_maintenance_new(const struct pl_maintenance_options *options)
{
    struct pl_maintenance *m = malloc(sizeof *m);

    if (m == NULL)
        return NULL;
    *m = (struct pl_maintenance){
        .options = *options,
        .is_pending = true,
        .timed = { [EXPIRY] = { "delete what has expired", options->expiry_period_ms },
                   [TOKENS] = { "forget the tokens of transactions", TOKENS_PERIOD_MS },
                   [TRIM] = { "trim streams", TRIM_PERIOD_MS },
                   [PURGE] = { "purge tombstones", options->purge_period_ms },
                   [HISTORY] = { "trim histories", HISTORY_PERIOD_MS },
                   [STOPPED] = { "continue stopped fills", STOPPED_PERIOD_MS } },
        .history.is_due = true,
        .purge.period_ms = options->purge_period_ms,
        .reaper.cursors.partition_count = options->partition_count,
        .trim.retention_ms = options->stream_retention_ms,
    };
    m->options.backfill.stopped = &m->stopped;
    return m;
}

static void end_background_work(struct pl_maintenance *m)
{
    pl_backfill_deinit(&m->backfill);
    pl_walk_deinit(&m->cleanup);
    m->background = PL_BACKGROUND_IDLE;
}

void pl_maintenance_free(struct pl_maintenance *m)
{
    if (m == NULL)
        return;
    end_background_work(m);
    pl_finished_deinit(&m->finished);
    pl_stopped_fills_deinit(&m->stopped);
    pl_expiry_cursors_deinit(&m->reaper.cursors);
    free(m);
}

static void note_load(struct pl_maintenance *m, bool has_clients, uint64_t now_ns)
{
    if (has_clients) {
        m->is_busy = true;
        m->busy_ns = now_ns;
    } else if (m->is_busy && pl_timed_wait_passed(now_ns, m->busy_ns, BUSY_MS)) {
        m->is_busy = false;
    }
}

/* ---- background work ---------------------------------------------------------------------------------- */

/* A backfill makes the store larger, so on a full disk it waits, and cleanup goes first. True: a step can run now. */
static bool choose_background_work(struct pl_maintenance *m, const struct pl_writer *writer,
                                   const struct pl_maintenance_conditions *conditions)
{
    if (conditions->is_full && m->background == PL_BACKGROUND_FILLING && writer->catalog->garbage_count > 0)
        end_background_work(m);
    if (m->background != PL_BACKGROUND_IDLE)
        return !conditions->is_full || m->background == PL_BACKGROUND_SWEEPING;
    if (!m->is_pending)
        return false;
    if (!writer->shares_catalog ||
        pl_finished_count_missing(&(struct pl_finished){ 0 }, writer->catalog) == 0)
        pl_finished_deinit(&m->finished);
    if (!conditions->is_full && pl_backfill_begin(&m->backfill, &m->options.backfill, &m->finished, writer)) {
        m->background = PL_BACKGROUND_FILLING;
    } else if (pl_cleanup_begin(&m->cleanup, &m->finished, writer)) {
        m->background = PL_BACKGROUND_SWEEPING;
    } else {
        m->is_pending = conditions->is_full;
        m->has_finished = pl_finished_count_missing(&m->finished, writer->catalog) == 0;
        return false;
    }
    /* The catalog that asked for the work may still be in flight, and so may writes from before it. */
    m->background_batch = conditions->newest_batch;
    return m->background_batch <= conditions->applied_batch;
}

/* The step is blocked or has failed. A failure is logged once, however often the step is retried. */
static void postpone_background_work(struct pl_maintenance *m, int rc, uint64_t now_ns)
{
    if (rc < 0 && rc != m->background_failure)
        pl_log(m->options.logger, PL_LOG_WARN,
               m->background != PL_BACKGROUND_FILLING ? "what was dropped cannot be swept for now"
               : m->backfill.is_restore               ? "a restore or backup cannot continue for now"
                                                      : "an index cannot be filled for now",
               "%s", pl_reason_text(NULL, rc));
    m->background_failure = rc;
    m->failed_ns = now_ns;
}

/* Returns PL_STEP_FINISHES, or PL_ENOMEM. */
static int note_finished(struct pl_maintenance *m)
{
    bool is_backfill = m->background == PL_BACKGROUND_FILLING;
    int rc =
        pl_finished_add(&m->finished, is_backfill ? m->backfill.fill_id : m->cleanup.space.id, is_backfill);

    return rc != 0 ? rc : PL_STEP_FINISHES;
}

static bool step_background_work(struct pl_maintenance *m, struct pl_writer *writer,
                                 const struct pl_maintenance_conditions *conditions)
{
    int rc;

    if (m->background_batch > conditions->applied_batch || !conditions->has_memory ||
        !choose_background_work(m, writer, conditions) ||
        (m->background == PL_BACKGROUND_FILLING && conditions->has_undelivered))
        return false;
    note_load(m, conditions->has_clients, pl_clock_monotonic_ns(writer->clock));
    rc = writer->renew_view(writer);
    if (rc == 0)
        rc = m->background == PL_BACKGROUND_FILLING ? pl_backfill_step(&m->backfill, writer, m->is_busy)
                                                    : pl_cleanup_step(&m->cleanup, writer);
    if (writer->last_batch != 0)
        m->background_batch = writer->last_batch;
    else if (rc == PL_STEP_FINISHES || rc == PL_STEP_AWAITS_BATCH)
        m->background_batch = conditions->newest_batch;
    if (rc == PL_STEP_AWAITS_BATCH)
        rc = PL_STEP_CONTINUES;
    if (rc == PL_STEP_FINISHES && writer->shares_catalog)
        rc = note_finished(m);
    if (rc == PL_STEP_FINISHES && m->background == PL_BACKGROUND_FILLING)
        m->ended_fill_ids[m->ended_fill_count++ % PL_ENDED_FILLS_MAX] = m->backfill.fill_id;
    /* An index whose module was removed waits for it, but must not hold up the others. */
    if (rc == PL_STEP_FINISHES || rc == PL_ESCRIPT) {
        end_background_work(m);
        rc = 0;
    }
    m->is_pending = rc == 0;
    if (rc == 0)
        m->background_failure = 0;
    else
        postpone_background_work(m, rc, pl_clock_monotonic_ns(writer->clock));
    return rc == 0 && m->background_batch <= conditions->applied_batch;
}

void pl_maintenance_tick(struct pl_maintenance *m, uint64_t now_ns)
{
    pl_backfill_make_room(&m->backfill);
    if (m->failed_ns == 0 || !pl_timed_wait_passed(now_ns, m->failed_ns, RETRY_MS))
        return;
    m->failed_ns = 0;
    m->is_pending = true;
}

/* ---- timed work --------------------------------------------------------------------------------------- */

/* Once a future time has come, the history no longer shows that it was wrong. Only the log does. */
static void watch_history_clock(const struct pl_maintenance *m, const struct pl_writer *writer)
{
    struct pl_history_clock *clock = &writer->evaluator->history;
    int64_t now_ms = pl_clock_wall_ms(writer->clock);
    char ahead[PL_TIMESTAMP_BYTES];

    if (!pl_history_clock_is_ahead(clock, now_ms)) {
        clock->ahead_since_ms = 0;
        return;
    }
    if (clock->ahead_since_ms != 0)
        return;
    clock->ahead_since_ms = now_ms;
    pl_timestamp_format(clock->last_ms, ahead);
    pl_log(m->options.logger, PL_LOG_WARN, "writes get a time in the future",
           "a clock was wrong: for point-in-time recovery, all writes until %s count as made at that time",
           ahead);
}

/* 1: there is more to do. 0: nothing until the next period. */
static int run_timed(struct pl_maintenance *m, enum timed_kind kind, struct pl_writer *writer)
{
    int rc = writer->renew_view(writer);

    if (rc != 0)
        return rc;
    if (kind == EXPIRY)
        return pl_reaper_step(&m->reaper, writer, m->is_busy);
    if (kind == HISTORY) {
        watch_history_clock(m, writer);
        return pl_history_trim_step(&m->history, writer);
    }
    if (kind == STOPPED)
        return pl_stopped_fills_step(&m->stopped, writer);
    if (kind == PURGE)
        return pl_purge_step(&m->purge, writer);
    return kind == TOKENS ? pl_token_sweeper_step(&m->tokens, writer) : pl_trim_step(&m->trim, writer);
}

/* True if the next step of this kind may follow at once. */
static bool step_timed(struct pl_maintenance *m, enum timed_kind kind, struct pl_writer *writer,
                       uint64_t start_ns)
{
    struct timed_work *work = &m->timed[kind];
    uint64_t end_ns;
    int rc;

    writer->last_batch = 0;
    rc = run_timed(m, kind, writer);
    if (writer->last_batch != 0)
        m->timed_batch = writer->last_batch;
    if (rc < 0 && rc != work->failure)
        pl_log(m->options.logger, PL_LOG_WARN, "timed work has failed for now", "cannot=%s %s", work->what,
               pl_reason_text(NULL, rc));
    work->failure = rc < 0 ? rc : 0;
    end_ns = pl_clock_monotonic_ns(writer->clock);
    if (rc != 1)
        work->due_ns = end_ns + work->period_ms * PL_MS_NS;
    else if (m->is_busy && (kind != EXPIRY || m->reaper.earned == 0))
        work->due_ns = end_ns + BUSY_REST * (end_ns - start_ns);
    return rc == 1 && !m->is_busy;
}

void pl_maintenance_hasten(struct pl_maintenance *m)
{
    m->is_busy = false;
    m->migration_due_ns = 0;
    for (int i = 0; i < TIMED_KINDS; i++)
        m->timed[i].due_ns = 0;
}

bool pl_maintenance_expire_until(struct pl_maintenance *m, int64_t wall_ms, uint64_t applied_batch)
{
    if (m->reaper.expiry_id == 0 && !m->reaper.more && m->reaper.now_ms >= wall_ms)
        return m->timed_batch <= applied_batch;
    pl_maintenance_hasten(m);
    return false;
}

void pl_maintenance_forget_expiry_round(struct pl_maintenance *m)
{
    m->reaper.now_ms = 0;
}

static bool step_timed_work(struct pl_maintenance *m, struct pl_writer *writer,
                            const struct pl_maintenance_conditions *conditions)
{
    uint64_t now_ns = pl_clock_monotonic_ns(writer->clock);
    bool more = false;

    if (!conditions->allows_timed_work)
        return false;
    note_load(m, conditions->has_clients, now_ns);
    if (m->is_busy && !conditions->joins_client_batch)
        return false; /* the next client would have to wait for the sync of this step's own batch */
    for (int i = 0; i < TIMED_KINDS && m->timed_batch <= conditions->applied_batch; i++) {
        enum timed_kind kind = m->next_timed;

        m->next_timed = (kind + 1) % TIMED_KINDS;
        if (now_ns >= m->timed[kind].due_ns)
            more = step_timed(m, kind, writer, now_ns) || more;
    }
    return more && m->timed_batch <= conditions->applied_batch;
}

/* ---- migrations --------------------------------------------------------------------------------------- */

static void pace_migrations(struct pl_maintenance *m, int rc, uint64_t start_ns, uint64_t end_ns)
{
    if (rc < 0 && rc != m->migration_failure)
        pl_log(m->options.logger, PL_LOG_WARN, "timed work has failed for now", "cannot=migrate items %s",
               pl_reason_text(NULL, rc));
    m->migration_failure = rc < 0 ? rc : 0;
    if (rc == 1) {
        m->migrations = MIGRATIONS_WALKING;
        m->migration_due_ns = m->is_busy ? end_ns + BUSY_REST * (end_ns - start_ns) : 0;
        return;
    }
    m->migrations = MIGRATIONS_RESTING;
    m->migration_due_ns = end_ns + RETRY_MS * PL_MS_NS;
    m->round = (struct pl_migration_round){ 0 };
}

static bool step_migrations(struct pl_maintenance *m, struct pl_writer *writer,
                            const struct pl_maintenance_conditions *conditions)
{
    uint64_t now_ns;
    int rc;

    if (m->migrations == MIGRATIONS_UNKNOWN) {
        m->migrations = pl_migration_is_wanted(writer->catalog) && !m->options.holds_migrations
                            ? MIGRATIONS_WALKING
                            : MIGRATIONS_NONE;
        m->round = (struct pl_migration_round){ 0 };
        m->migration_due_ns = 0;
        m->migration_batch = conditions->newest_batch; /* it may have items from before the migration */
    }
    if (m->migrations == MIGRATIONS_NONE || m->migration_batch > conditions->applied_batch ||
        !conditions->has_memory || conditions->is_full || conditions->has_undelivered)
        return false;
    now_ns = pl_clock_monotonic_ns(writer->clock);
    note_load(m, conditions->has_clients, now_ns);
    if (now_ns < m->migration_due_ns || (m->is_busy && !conditions->joins_client_batch))
        return false;
    writer->last_batch = 0;
    rc = writer->renew_view(writer);
    if (rc == 0)
        rc = pl_migration_step(&m->round, writer, m->options.logger, m->is_busy);
    if (writer->last_batch != 0)
        m->migration_batch = writer->last_batch;
    if (m->migrations != MIGRATIONS_UNKNOWN) /* it is after the step has changed the catalog */
        pace_migrations(m, rc, now_ns, pl_clock_monotonic_ns(writer->clock));
    return rc == 1 && !m->is_busy && m->migration_batch <= conditions->applied_batch;
}

/* ---- the interface ------------------------------------------------------------------------------------ */

bool pl_maintenance_step(struct pl_maintenance *m, struct pl_writer *writer,
                         const struct pl_maintenance_conditions *conditions)
{
    bool more;

    if (m->is_stopped)
        return false;
    more = step_background_work(m, writer, conditions);
    more = step_migrations(m, writer, conditions) || more;
    return step_timed_work(m, writer, conditions) || more;
}

void pl_maintenance_wake(struct pl_maintenance *m)
{
    m->is_pending = m->history.is_due = true;
    m->has_finished = false;
    m->migrations = MIGRATIONS_UNKNOWN;
}

bool pl_maintenance_has_finished(const struct pl_maintenance *m, uint64_t applied_batch)
{
    return m->has_finished && m->background_batch <= applied_batch;
}

int pl_maintenance_conclude(struct pl_maintenance *m, struct pl_writer *writer)
{
    struct pl_catalog next;
    struct pl_buf change = { 0 };
    int rc = pl_catalog_copy(writer->catalog, &next);

    if (rc != 0)
        return rc;
    rc = pl_finished_conclude(&m->finished, &next, &change);
    return writer->change_catalog(writer, rc, &next, &change);
}

bool pl_maintenance_is_pending(const struct pl_maintenance *m)
{
    return (m->is_pending || m->migrations == MIGRATIONS_WALKING) && !m->is_stopped;
}

void pl_maintenance_stop(struct pl_maintenance *m)
{
    m->is_stopped = true;
}

bool pl_maintenance_is_stopped(const struct pl_maintenance *m)
{
    return m->is_stopped;
}

void pl_maintenance_reset(struct pl_maintenance *m)
{
    end_background_work(m);
    pl_expiry_cursors_reset(&m->reaper.cursors);
    pl_finished_deinit(&m->finished);
    memset(m->ended_fill_ids, 0, sizeof m->ended_fill_ids);
    pl_stopped_fills_deinit(&m->stopped);
    m->has_finished = false;
    m->tokens = (struct pl_token_sweeper){ 0 };
    m->purge = (struct pl_purge){ .period_ms = m->purge.period_ms };
    m->background_batch = m->timed_batch = 0;
    m->migrations = MIGRATIONS_UNKNOWN;
}

struct pl_backfill *pl_maintenance_listener(struct pl_maintenance *m)
{
    return pl_backfill_listens(&m->backfill) ? &m->backfill : NULL;
}

void pl_maintenance_note_stop(struct pl_maintenance *m, uint32_t fill_id, uint64_t now_ns)
{
    pl_stopped_fills_note_report(&m->stopped, fill_id, now_ns);
}

void pl_maintenance_note_expiry(struct pl_maintenance *m, struct pl_bytes key)
{
    pl_reaper_note_put(&m->reaper, key);
    if (m->reaper.earned > 0)
        m->timed[EXPIRY].due_ns = 0;
}

bool pl_maintenance_name_backlog(const struct pl_maintenance *m, const struct pl_tables *tables,
                                 struct pl_reason *out)
{
    const struct pl_table *table = pl_tables_find_id(tables, m->trim.holder.table_id);
    const struct pl_trigger *trigger = pl_table_trigger_by_id(table, m->trim.holder.trigger_id);

    if (trigger != NULL)
        pl_reason_set(out, 0, "; the trigger %.*s/%.*s keeps old stream records: let it run, or remove it",
                      (int)table->name.len, table->name.data, (int)trigger->name.len, trigger->name.data);
    return trigger != NULL;
}

struct pl_maintenance_stats pl_maintenance_stats(const struct pl_maintenance *m)
{
    bool is_filling = m->background == PL_BACKGROUND_FILLING;
    struct pl_maintenance_stats stats = { .background = m->background,
                                          .background_id =
                                              is_filling ? m->backfill.fill_id : m->cleanup.space.id,
                                          .background_done =
                                              is_filling ? m->backfill.walk.done : m->cleanup.done,
                                          .fill = pl_backfill_progress(&m->backfill),
                                          .expired = m->reaper.expired,
                                          .expiry_lag_ms = m->reaper.last_lag_ms };

    memcpy(stats.ended_fill_ids, m->ended_fill_ids, sizeof stats.ended_fill_ids);
    return stats;
}
