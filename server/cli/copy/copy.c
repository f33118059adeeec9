/* SPDX-License-Identifier: MIT */
#include "cli/copy/copy.h"

#include "cli/copy/compare.h"
#include "cli/copy/follow.h"
#include "cli/copy/items.h"
#include "cli/copy/progress_file.h"
#include "cli/copy/report.h"
#include "cli/copy/schema.h"
#include "cli/format/cancel.h"
#include "cli/transfer/progress.h"

#include <stdlib.h>

enum {
    WRITERS_PER_SEGMENT = 8, /* a page has thousands of items, but a write only 25 */
    POLL_INTERVAL_MS = 250,
    INDEXING_INTERVAL_MS = 1000,
    SCAN_LAG_MAX_MS = 60000, /* beyond it the scan waits, because records expire and items do not */
    SUSPECTS_MAX = 20000,
};

typedef int (*table_fn)(struct pl_copy_table *table, struct pl_reason *why);

/* A failure's message gets the name of its table. */
static int for_each_table(struct pl_copy *copy, table_fn run, struct pl_reason *why)
{
    for (struct pl_copy_table *table = copy->tables; table < copy->tables + copy->table_count; table++) {
        struct pl_reason failure = { { 0 } };
        int rc = run(table, &failure);

        if (rc != 0)
            return pl_reason_set(why, rc, "%s: %s", table->sides[PL_COPY_SOURCE].name,
                                 pl_reason_text(&failure, rc));
    }
    return 0;
}

/* ---- before the first write ------------------------------------------------------------------------- */

static int describe(struct pl_copy_table *table, struct pl_reason *why)
{
    int rc = pl_copy_schema_describe(table, PL_COPY_SOURCE, why);

    if (rc == 0)
        rc = pl_copy_schema_describe_ttl(table, PL_COPY_SOURCE, why);
    if (rc != 0)
        return rc;
    rc = pl_copy_schema_describe(table, PL_COPY_TARGET, why);
    /* With --no-scan a new table would stay incomplete, and would hide a wrong name or endpoint. */
    if (rc == PL_ENOTFOUND && table->copy->options.writes && table->copy->options.scans)
        return 0;
    return rc != 0 ? rc : pl_copy_schema_describe_ttl(table, PL_COPY_TARGET, why);
}

static int begin(struct pl_copy_table *table, struct pl_reason *why)
{
    const struct pl_copy_options *options = &table->copy->options;
    int rc = 0;

    table->segment_count = options->segment_count;
    if (table->sides[PL_COPY_TARGET].description == NULL)
        table->creates_target = true;
    else if (options->scans && !options->compares)
        rc = pl_copy_schema_check_empty(table, why);
    return rc == 0 && options->follows ? pl_copy_follow_begin(table, why) : rc;
}

static void enter(struct pl_copy_table *table, enum pl_copy_phase phase)
{
    table->phase = phase;
    table->copy->has_unsaved_progress = true;
    for (size_t i = 0; i < table->segment_count; i++) {
        pl_buf_clear(&table->segments[i].last_key);
        table->segments[i].is_finished = false;
    }
}

static enum pl_copy_phase phase_after_creation(const struct pl_copy_table *table)
{
    return table->copy->options.scans ? PL_COPY_SCANNING_SOURCE : PL_COPY_INDEXING;
}

static int plan(struct pl_copy_table *table, struct pl_reason *why)
{
    int rc = table->sides[PL_COPY_TARGET].description == NULL ? 0 : pl_copy_schema_check_target(table, why);

    if (rc == 0)
        rc = pl_copy_progress_resume(table, why);
    if (rc == 0)
        pl_progress_note("%s: %s", table->sides[PL_COPY_SOURCE].name,
                         table->phase == PL_COPY_FINISHED
                             ? "this copy has already finished, so nothing is written"
                             : "resuming");
    if (rc != PL_ENOTFOUND)
        return rc;
    rc = begin(table, why);
    enter(table, table->creates_target ? PL_COPY_CREATING : phase_after_creation(table));
    return rc;
}

static int create(struct pl_copy_table *table, struct pl_reason *why)
{
    if (table->phase != PL_COPY_CREATING)
        return 0;
    enter(table, phase_after_creation(table));
    return pl_copy_schema_create(table, why);
}

/* All tables are checked before any is created. The first save lets a resumed copy know which tables it must complete. */
static int prepare(struct pl_copy *copy, struct pl_reason *why)
{
    int rc = pl_copy_workers_init(&copy->workers, (size_t)copy->options.segment_count * WRITERS_PER_SEGMENT,
                                  copy->endpoints);

    if (rc == 0)
        rc = pl_copy_progress_open(copy, why);
    if (rc == 0)
        rc = for_each_table(copy, describe, why);
    for (int side = 0; side < PL_COPY_SIDE_COUNT && (rc == 0 || rc == PL_ENOTFOUND); side++)
        pl_copy_endpoint_warn(&copy->endpoints[side]);
    if (rc == 0)
        rc = for_each_table(copy, plan, why);
    if (rc == 0)
        rc = pl_copy_progress_save(copy, why);
    if (rc == 0)
        rc = for_each_table(copy, create, why);
    return rc == 0 && copy->has_unsaved_progress ? pl_copy_progress_save(copy, why) : rc;
}

/* ---- rounds ----------------------------------------------------------------------------------------- */

static int write_scanned(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count,
                         struct pl_reason *why)
{
    if (table->copy->options.rate == 0)
        return pl_copy_items_write(table, rows, count, why);
    return pl_copy_items_slice(table, rows, count, pl_copy_items_write, why);
}

static int scan(struct pl_copy_table *table, struct pl_reason *why)
{
    const struct pl_copy_options *options = &table->copy->options;
    enum pl_copy_side side = table->phase == PL_COPY_SCANNING_SOURCE ? PL_COPY_SOURCE : PL_COPY_TARGET;
    int rc =
        pl_copy_items_scan(table, side, options->compares ? pl_copy_compare_scanned : write_scanned, why);
    bool is_finished = true;

    table->copy->has_backlog = table->copy->has_unsaved_progress = true;
    for (size_t i = 0; i < table->segment_count; i++)
        is_finished &= table->segments[i].is_finished;
    /* --verify pauses before it reads suspects again, so it gathers many. A repair must be complete when its position is saved. */
    if (rc == 0 && (is_finished || options->writes || table->suspects.count >= SUSPECTS_MAX))
        rc = pl_copy_compare_suspects(table, why);
    if (rc == 0 && is_finished)
        enter(table,
              options->compares && side == PL_COPY_SOURCE ? PL_COPY_SCANNING_TARGET : PL_COPY_INDEXING);
    return rc;
}

static int add_indexes(struct pl_copy_table *table, struct pl_reason *why)
{
    bool is_complete = true;
    int rc = table->creates_target ? pl_copy_schema_add_index(table, &is_complete, why) : 0;

    table->next_indexing_ms = pl_progress_now_ms() + INDEXING_INTERVAL_MS;
    if (rc != 0 || !is_complete)
        return rc;
    enter(table, PL_COPY_FOLLOWING);
    if (table->copy->options.follows)
        pl_progress_note("%s: %sfollowing the stream", table->sides[PL_COPY_SOURCE].name,
                         table->copy->options.scans ? "the scan is complete; " : "");
    return 0;
}

/* The descriptions show whether these are still the tables with which the copy began. */
static int finish(struct pl_copy_table *table, struct pl_reason *why)
{
    int rc = pl_copy_follow_resolve_doubts(table, why);

    if (rc == 0)
        rc = pl_copy_schema_describe(table, PL_COPY_SOURCE, why);
    enter(table, PL_COPY_FINISHED);
    table->lag_ms = 0;
    return rc != 0 ? rc : pl_copy_schema_describe(table, PL_COPY_TARGET, why);
}

static int advance(struct pl_copy_table *table, struct pl_reason *why)
{
    bool follows = table->copy->options.follows, is_loading = table->phase < PL_COPY_FOLLOWING;
    int rc = follows && table->phase != PL_COPY_FINISHED ? pl_copy_follow_step(table, why) : 0;

    table->has_gap = rc == PL_ETRIMMED;
    if (rc == 0 && table->phase < PL_COPY_INDEXING && table->lag_ms <= SCAN_LAG_MAX_MS)
        rc = scan(table, why);
    if (rc == 0 && table->phase == PL_COPY_INDEXING && pl_progress_now_ms() >= table->next_indexing_ms)
        rc = add_indexes(table, why);
    if (rc == 0 && table->phase == PL_COPY_FOLLOWING && (!follows || pl_copy_follow_is_finished(table)))
        rc = finish(table, why);
    if (is_loading)
        table->copy->active_ms = pl_progress_now_ms();
    return rc;
}

static bool is_quiet_at(const struct pl_copy *copy, uint64_t at_ms)
{
    return copy->options.quiet_s != 0 && at_ms >= copy->active_ms + (uint64_t)copy->options.quiet_s * 1000;
}

static bool are_all_finished(const struct pl_copy *copy)
{
    for (size_t i = 0; i < copy->table_count; i++)
        if (copy->tables[i].phase != PL_COPY_FINISHED)
            return false;
    return true;
}

/* A failed round is not saved, because its positions are ahead of the target. A gap is, because nothing resumes from it. */
static int run_rounds(struct pl_copy *copy, struct pl_reason *why)
{
    copy->active_ms = copy->shown_ms = pl_progress_now_ms();
    while (!pl_cancel_was_requested()) {
        uint64_t begun_ms = pl_progress_now_ms(), spent_ms;
        int rc;

        for (size_t i = 0; i < copy->table_count && is_quiet_at(copy, begun_ms); i++)
            copy->tables[i].next_listing_ms = 0; /* the last round must not miss a new shard */
        copy->has_backlog = false;
        rc = for_each_table(copy, advance, why);
        if (rc == 0 && is_quiet_at(copy, begun_ms))
            rc = for_each_table(copy, pl_copy_follow_resolve_doubts, why);
        if (rc == PL_ETRIMMED)
            (void)pl_copy_progress_save(copy, NULL);
        if (rc == 0 && copy->has_unsaved_progress)
            rc = pl_copy_progress_save(copy, why);
        if (rc != 0 || are_all_finished(copy) || is_quiet_at(copy, begun_ms))
            return rc;
        pl_copy_report_progress(copy);
        spent_ms = pl_progress_now_ms() - begun_ms;
        if (!copy->has_backlog && spent_ms < POLL_INTERVAL_MS)
            pl_cancel_sleep(POLL_INTERVAL_MS - spent_ms);
    }
    return PL_ECANCELLED;
}

/* ---- the end ---------------------------------------------------------------------------------------- */

static void report_failure(const struct pl_copy *copy, int rc, bool has_begun, const struct pl_reason *why)
{
    pl_progress_note("perilune copy: %s", rc == PL_ECANCELLED ? "interrupted" : pl_reason_text(why, rc));
    if (rc == PL_ETRIMMED)
        pl_progress_note("The copy has a gap, so the target may lack changes. Run it again with --follow "
                         "--repair%s, which compares all items. " PL_COPY_REPAIR_WARNING ".",
                         copy->options.scans ? "" : " and without --no-scan");
    else if (has_begun && copy->options.progress_path != NULL && rc != PL_EMISMATCH && rc != PL_ENOTFOUND)
        pl_progress_note("The copy is incomplete. The same command resumes it.");
    else if (has_begun && copy->options.writes)
        pl_progress_note("The copy is incomplete, and cannot be resumed. Copy to an empty table, or add "
                         "--repair. " PL_COPY_REPAIR_WARNING ".");
}

static void deinit_table(struct pl_copy_table *table)
{
    for (int side = 0; side < PL_COPY_SIDE_COUNT; side++)
        cJSON_Delete(table->sides[side].description);
    for (size_t i = 0; i < table->segment_count; i++)
        pl_buf_deinit(&table->segments[i].last_key);
    for (size_t i = 0; i < table->shard_count; i++)
        pl_buf_deinit(&table->shards[i].iterator);
    free(table->shards);
    pl_copy_rows_deinit(&table->suspects);
    pl_copy_rows_deinit(&table->in_doubt);
    pl_copy_report_close(table);
}

bool pl_copy_run(struct pl_copy *copy)
{
    struct pl_reason why = { { 0 } };
    int rc = prepare(copy, &why);
    bool has_begun = rc == 0, is_complete = true;

    if (has_begun)
        rc = run_rounds(copy, &why);
    if (rc != 0)
        report_failure(copy, rc, has_begun, &why);
    for (size_t i = 0; i < copy->table_count; i++) {
        is_complete &= rc == 0 && pl_copy_report_result(&copy->tables[i]);
        deinit_table(&copy->tables[i]);
    }
    pl_copy_progress_close(copy);
    pl_copy_workers_deinit(&copy->workers);
    return is_complete;
}
