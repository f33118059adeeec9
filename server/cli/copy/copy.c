/* SPDX-License-Identifier: MIT */
#include "cli/copy/copy.h"

#include "cli/copy/advice.h"
#include "cli/copy/compare.h"
#include "cli/copy/conclusion.h"
#include "cli/copy/definition.h"
#include "cli/copy/follow.h"
#include "cli/copy/items.h"
#include "cli/copy/migrations.h"
#include "cli/copy/progress_file.h"
#include "cli/copy/rejections.h"
#include "cli/copy/report.h"
#include "cli/copy/sample.h"
#include "cli/copy/scan.h"
#include "cli/copy/schema.h"
#include "cli/copy/write.h"
#include "cli/format/cancel.h"
#include "cli/transfer/progress.h"

#include <stdlib.h>

enum {
    WRITERS_PER_SEGMENT = 8, /* a page has thousands of items, but a write only 25 */
    POLL_INTERVAL_MS = 250,
    INDEXING_INTERVAL_MS = 1000,
    SCAN_LAG_MAX_MS = 60000, /* beyond it the scan waits, because records expire and items do not */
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
    pl_copy_scan_rewind(table);
}

static enum pl_copy_phase phase_after_creation(const struct pl_copy_table *table)
{
    return table->copy->options.scans ? PL_COPY_SCANNING_SOURCE : PL_COPY_INDEXING;
}

static int plan(struct pl_copy_table *table, struct pl_reason *why)
{
    int rc = table->sides[PL_COPY_TARGET].description == NULL ? 0 : pl_copy_schema_check_target(table, why);

    if (rc == 0)
        rc = pl_copy_migrations_check(table, why);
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
    if (!table->creates_target)
        pl_copy_definition_compare(table);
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
        rc = pl_copy_workers_init(&copy->readers, copy->options.segment_count, copy->endpoints);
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

static int write_paced(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count,
                       struct pl_reason *why)
{
    return pl_copy_items_slice(table, rows, count, pl_copy_write, why);
}

static int scan(struct pl_copy_table *table, struct pl_reason *why)
{
    const struct pl_copy_options *options = &table->copy->options;
    enum pl_copy_side side = table->phase == PL_COPY_SCANNING_SOURCE ? PL_COPY_SOURCE : PL_COPY_TARGET;
    int rc;

    pl_copy_follow_stop_skipping(table);
    if (options->compares)
        rc = pl_copy_compare_pages(table, side, options->writes, why);
    else
        rc = options->rate != 0 ? pl_copy_scan_pages(table, side, write_paced, why)
                                : pl_copy_scan_ahead(table, pl_copy_write, why);
    table->copy->has_backlog = table->copy->has_unsaved_progress = true;
    if (rc == 0 && pl_copy_scan_is_complete(table))
        enter(table,
              options->compares && side == PL_COPY_SOURCE ? PL_COPY_SCANNING_TARGET : PL_COPY_INDEXING);
    return rc;
}

/* A cut-over disables the stream only after the message below. An earlier end is an accident, which hides changes. */
static int begin_following(struct pl_copy_table *table, struct pl_reason *why)
{
    const struct pl_copy_options *options = &table->copy->options;
    int rc = options->follows ? pl_copy_schema_describe_both(table, why) : 0;

    enter(table, PL_COPY_FOLLOWING);
    if (rc != 0 || !options->follows)
        return rc;
    pl_copy_definition_compare(table);
    if (options->scans && pl_copy_follow_has_stream_ended(table))
        pl_copy_demand_comparison(table, "the stream was disabled before the scan was complete");
    else
        pl_progress_note("%s: %sfollowing the stream", table->sides[PL_COPY_SOURCE].name,
                         options->scans ? "the scan is complete; " : "");
    return 0;
}

static bool has_index_to_add(const struct pl_copy_table *table)
{
    return table->creates_target && (table->is_adding_index || pl_copy_schema_lacks_index(table));
}

/* A target that refuses an index which came after the scan may have got a module since. It then keeps its definition. */
static int add_indexes(struct pl_copy_table *table, struct pl_reason *why)
{
    bool is_complete = true;
    int rc = table->creates_target ? pl_copy_schema_add_index(table, &is_complete, why) : 0;

    table->next_indexing_ms = pl_progress_now_ms() + INDEXING_INTERVAL_MS;
    table->is_adding_index = !is_complete;
    if (table->phase == PL_COPY_FOLLOWING && (rc == PL_EREJECTED || rc == PL_EDENIED)) {
        pl_progress_note("%s: warning: %s", table->sides[PL_COPY_SOURCE].name, why->text);
        table->creates_target = false;
        return 0;
    }
    return rc == 0 && is_complete && table->phase == PL_COPY_INDEXING ? begin_following(table, why) : rc;
}

/* A retry can leave new writes in doubt, so it comes first. */
static int repeat_failed_writes(struct pl_copy_table *table, struct pl_reason *why)
{
    int rc = pl_copy_rejections_retry(table, why);

    return rc != 0 ? rc : pl_copy_follow_resolve_doubts(table, why);
}

/* The check describes both sides again, so it can also find a new index. */
static int finish(struct pl_copy_table *table, struct pl_reason *why)
{
    int rc;

    if (pl_copy_follow_awaits_writes(table, pl_progress_now_ms())) {
        pl_copy_follow_announce_wait(table);
        return 0;
    }
    rc = pl_copy_sample_check(table, why);
    if (rc == 0)
        rc = repeat_failed_writes(table, why);
    if (rc != 0 || has_index_to_add(table) || table->in_doubt.count > 0)
        return rc;
    pl_copy_sample_give_up(table);
    enter(table, PL_COPY_FINISHED);
    table->lag_ms = 0;
    return 0;
}

/* A target that this copy has created got the source's time to live, which its last description may not show yet. */
static void check_clocks(struct pl_copy_table *table)
{
    const struct pl_copy *copy = table->copy;
    int64_t ahead_ms = copy->clock_offsets_ms[PL_COPY_TARGET] - copy->clock_offsets_ms[PL_COPY_SOURCE];
    bool expires_items = table->sides[PL_COPY_TARGET].ttl_attribute[0] != '\0' ||
                         (table->creates_target && table->sides[PL_COPY_SOURCE].ttl_attribute[0] != '\0');

    if (copy->options.writes && expires_items && ahead_ms > PL_COPY_CLOCK_SKEW_MS_MAX)
        pl_copy_demand_comparison(
            table, "the target's clock is ahead of the source's, so items may expire early there");
}

static int advance(struct pl_copy_table *table, struct pl_reason *why)
{
    bool follows = pl_copy_follows(table), is_loading = table->phase < PL_COPY_FOLLOWING;
    int rc = pl_copy_sample_is_check_due(table) ? pl_copy_sample_check(table, why) : 0;

    if (rc != 0 || table->phase == PL_COPY_FINISHED)
        return rc;
    if (follows)
        rc = pl_copy_follow_step(table, why);
    table->has_gap = rc == PL_ETRIMMED;
    if (rc == 0 && table->phase < PL_COPY_INDEXING && table->lag_ms <= SCAN_LAG_MAX_MS)
        rc = scan(table, why);
    if (rc == 0 &&
        (table->phase == PL_COPY_INDEXING ||
         (table->phase == PL_COPY_FOLLOWING && has_index_to_add(table))) &&
        pl_progress_now_ms() >= table->next_indexing_ms)
        rc = add_indexes(table, why);
    if (is_loading || has_index_to_add(table))
        table->copy->active_ms = pl_progress_now_ms();
    if (rc == 0 && table->phase == PL_COPY_FOLLOWING && !has_index_to_add(table) &&
        (!follows || pl_copy_follow_is_finished(table)))
        rc = finish(table, why);
    else if (rc == 0 && pl_progress_now_ms() >= table->rejections.next_retry_ms)
        rc = pl_copy_rejections_retry(table, why);
    if (rc == 0)
        check_clocks(table);
    return rc;
}

static bool is_quiet_at(const struct pl_copy *copy, uint64_t at_ms)
{
    return copy->options.quiet_s != 0 && at_ms >= copy->active_ms + (uint64_t)copy->options.quiet_s * 1000;
}

/* --until-quiet ends the copy only when no write can arrive later. */
static bool can_end_quietly(struct pl_copy *copy, uint64_t at_ms)
{
    bool can_end = is_quiet_at(copy, at_ms);

    for (size_t i = 0; i < copy->table_count && is_quiet_at(copy, at_ms); i++) {
        can_end &= !pl_copy_follow_awaits_writes(&copy->tables[i], at_ms);
        pl_copy_follow_announce_wait(&copy->tables[i]);
    }
    return can_end;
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
        bool is_last = can_end_quietly(copy, begun_ms);
        int rc;

        /* The last round must not miss a new shard, or a restore. */
        for (size_t i = 0; i < copy->table_count && is_last; i++) {
            copy->tables[i].next_listing_ms = 0;
            copy->tables[i].wants_check |= copy->tables[i].phase != PL_COPY_FINISHED;
        }
        copy->has_backlog = false;
        rc = for_each_table(copy, advance, why);
        if (rc == 0 && is_last && can_end_quietly(copy, begun_ms))
            rc = for_each_table(copy, repeat_failed_writes, why);
        if (rc == PL_ETRIMMED)
            (void)pl_copy_progress_save(copy, NULL);
        if (rc == 0 && copy->has_unsaved_progress)
            rc = pl_copy_progress_save(copy, why);
        if (rc != 0 || are_all_finished(copy) || (is_last && can_end_quietly(copy, begun_ms)))
            return rc;
        pl_copy_report_progress(copy);
        spent_ms = pl_progress_now_ms() - begun_ms;
        if (!copy->has_backlog && spent_ms < POLL_INTERVAL_MS)
            pl_cancel_sleep(POLL_INTERVAL_MS - spent_ms);
    }
    return PL_ECANCELLED;
}

/* ---- the end ---------------------------------------------------------------------------------------- */

static int conclude(struct pl_copy *copy, struct pl_reason *why)
{
    int rc = for_each_table(copy, pl_copy_conclude, why);

    copy->has_ended = true;
    return rc != 0 ? rc : pl_copy_progress_save(copy, why);
}

static int describe_source(struct pl_copy_table *table, struct pl_reason *why)
{
    return pl_copy_schema_describe(table, PL_COPY_SOURCE, why);
}

/* A deleted source can also look like a gap. A repair from its successor would empty the target. */
static bool has_lost_source(struct pl_copy *copy, int failure)
{
    bool is_possible = failure == PL_EMISMATCH || failure == PL_ENOTFOUND || failure == PL_ETRIMMED;
    int rc = is_possible ? for_each_table(copy, describe_source, NULL) : 0;

    return rc == PL_EMISMATCH || rc == PL_ENOTFOUND;
}

static void report_failure(struct pl_copy *copy, int rc, bool has_begun, const struct pl_reason *why)
{
    pl_progress_note("perilune copy: %s", rc == PL_ECANCELLED ? "interrupted" : pl_reason_text(why, rc));
    if (rc != PL_ETRIMMED && (!has_begun || !copy->options.writes))
        return;
    if (has_lost_source(copy, rc)) {
        pl_progress_note(
            "The copy is incomplete, and cannot be resumed. The target may now have the only copy of the "
            "source's items, so keep it as it is.");
    } else if (rc == PL_ETRIMMED) {
        pl_progress_note("The copy has a gap, so the target may lack changes. Run it again with --follow "
                         "--repair%s, which compares all items. " PL_COPY_REPAIR_WARNING ".",
                         copy->options.scans ? "" : " and without --no-scan");
        pl_copy_advise_repair(copy, NULL, true);
    } else if (copy->options.progress_path != NULL && rc != PL_EMISMATCH && rc != PL_ENOTFOUND) {
        pl_progress_note("The copy is incomplete. The same command resumes it.");
    } else {
        pl_progress_note("The copy is incomplete, and cannot be resumed. Copy to an empty table, or add "
                         "--repair. " PL_COPY_REPAIR_WARNING ".");
        pl_copy_advise_repair(copy, NULL, false);
    }
}

static void deinit_table(struct pl_copy_table *table)
{
    for (int side = 0; side < PL_COPY_SIDE_COUNT; side++)
        cJSON_Delete(table->sides[side].description);
    for (size_t i = 0; i < table->segment_count; i++)
        pl_buf_deinit(&table->segments[i].last_key);
    for (size_t i = 0; i < table->shard_count; i++)
        pl_buf_deinit(&table->shards[i].iterator);
    for (size_t i = 0; i < PL_COPY_SAMPLE_SLOTS; i++)
        pl_buf_deinit(&table->sample[i].key);
    free(table->shards);
    pl_copy_rows_deinit(&table->suspects);
    pl_copy_rows_deinit(&table->in_doubt);
    pl_copy_rejections_deinit(&table->rejections);
    pl_copy_report_close(table);
}

bool pl_copy_run(struct pl_copy *copy)
{
    struct pl_reason why = { { 0 } };
    int rc = prepare(copy, &why);
    bool has_begun = rc == 0, is_complete = true;

    if (has_begun)
        rc = run_rounds(copy, &why);
    if (rc == 0)
        rc = conclude(copy, &why);
    if (rc != 0)
        report_failure(copy, rc, has_begun, &why);
    for (size_t i = 0; i < copy->table_count; i++)
        is_complete &= rc == 0 && pl_copy_report_result(&copy->tables[i]);
    for (size_t i = 0; i < copy->table_count; i++)
        deinit_table(&copy->tables[i]);
    pl_copy_progress_close(copy);
    pl_copy_workers_deinit(&copy->workers);
    pl_copy_workers_deinit(&copy->readers);
    return is_complete;
}
