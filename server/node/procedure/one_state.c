/* SPDX-License-Identifier: MIT */
#include "node/procedure/one_state.h"

#include "base/feature.h"
#include "engine/execute/scan_version.h"
#include "node/procedure/runner.h"

#include <stdlib.h>

constexpr uint32_t QUESTIONS_AT_ONCE = 64;

struct pl_scanned_table {
    struct pl_scanned_table *next;
    struct pl_bytes name;
    struct scanned_partition {
        uint64_t version;
        bool has_version, is_read;
    } partitions[];
};

static int conflict(struct pl_reason *why)
{
    return pl_reason_set(why, PL_ECONFLICT, "%s", pl_error_sentence(PL_ECONFLICT));
}

/* ---- one group ---------------------------------------------------------------------------------------- */

void pl_one_state_pin(struct pl_runner *runner)
{
    struct pl_executor *executor = runner->executor;
    struct pl_tables *tables = pl_tables_ref((struct pl_tables *)executor->tables(executor));

    executor->pin(executor, true);
    if (executor->pinned != NULL)
        runner->one_state.tables = tables;
    else
        pl_tables_unref(tables);
}

static int check_earlier_reads(const struct pl_runner *runner)
{
    struct pl_write_view view = { .snapshot = runner->executor->pinned };
    struct pl_bytes rest = pl_buf_view(&runner->reads.entries);
    struct pl_read read;
    int rc = pl_buf_status(&runner->reads.entries);

    while (rc == 0 && pl_read_set_take(&rest, &read))
        rc = pl_read_check(&read, runner->reads.seed, &view);
    return rc;
}

/* In an engine without threads, nothing is written during a run. */
static int hold_state(struct pl_runner *runner)
{
    int rc = 0;

    if (runner->one_state.tables == NULL && runner->executor->run_lock != NULL) {
        pl_one_state_pin(runner);
        rc = runner->one_state.tables == NULL ? PL_ECONFLICT : check_earlier_reads(runner);
    }
    runner->one_state.is_final = rc == 0;
    return rc;
}

/* Newer tables may have an index or a migration that the snapshot lacks. Unvalidated reads would not notice that. */
static int conclude_snapshot(struct pl_runner *runner, int rc, struct pl_reason *why)
{
    struct pl_executor *executor = runner->executor;

    if (executor->is_spread(executor) || executor->tables(executor) != runner->one_state.tables)
        return conflict(why);
    if (executor->pinned != NULL && runner->buffer.count == 0)
        pl_read_set_clear(&runner->reads);
    if (executor->pinned != NULL || !runner->one_state.is_final)
        return rc;
    if (runner->options.conflicts + 1 < PL_RUNNER_CONFLICTS_MAX)
        return conflict(why);
    return pl_reason_set(why, PL_EOVERLOAD,
                         "a table is being migrated, and the items of a scan or a global index are not "
                         "ready yet: try again, or pass unvalidated = true");
}

/* ---- several groups ----------------------------------------------------------------------------------- */

/* Remember the versions in `span` that are still unknown. With `compares`, PL_ECONFLICT instead if a partition that was read has another. */
static int ask_versions(struct pl_executor *executor, struct pl_scanned_table *table, struct pl_span span,
                        bool compares, struct pl_reason *why)
{
    struct pl_operation *questions = calloc(QUESTIONS_AT_ONCE, sizeof *questions);
    int rc = questions == NULL ? pl_reason_set(why, PL_ENOMEM, "%s", pl_error_sentence(PL_ENOMEM)) : 0;

    for (uint32_t p = span.first, count = 0; rc == 0 && p <= span.last; count = 0) {
        for (; p <= span.last && count < QUESTIONS_AT_ONCE; p++) {
            if (compares ? !table->partitions[p].is_read : table->partitions[p].has_version)
                continue;
            pl_operation_init(&questions[count], PL_OP_SCAN);
            pl_scan_version_ask(&questions[count], table->name, (uint16_t)p, executor->partition_count);
            executor->submit(executor, &questions[count++]);
        }
        executor->wait(executor);
        for (struct pl_operation *op = questions; op < questions + count; pl_operation_deinit(op++)) {
            struct scanned_partition *partition = &table->partitions[op->asked.walk.segment];

            if (rc == 0 && op->reply.rc != 0)
                rc = pl_reason_set(why, op->reply.rc, "%s", pl_reply_sentence(&op->reply));
            else if (!compares)
                *partition = (struct scanned_partition){ .version = op->reply.count, .has_version = true };
            else if (rc == 0 && (partition->version == 0 || partition->version != op->reply.count))
                rc = conflict(why);
        }
    }
    free(questions);
    return rc;
}

static struct pl_scanned_table *find_scanned(const struct pl_runner *runner, struct pl_bytes name)
{
    struct pl_scanned_table *table = runner->one_state.scanned;

    while (table != NULL && !pl_bytes_equal(table->name, name))
        table = table->next;
    return table;
}

/* NULL: no memory. */
static struct pl_scanned_table *add_scanned(struct pl_runner *runner, struct pl_bytes name)
{
    struct pl_scanned_table *table = pl_arena_zalloc(
        &runner->arena, 1, sizeof *table + runner->executor->partition_count * sizeof table->partitions[0]);

    if (table == NULL || (table->name = pl_arena_copy(&runner->arena, name)).data == NULL)
        return NULL;
    table->next = runner->one_state.scanned;
    return runner->one_state.scanned = table;
}

/* The partitions that the page of a prepared scan may read, or has read if it has its reply. */
static struct pl_span span_of(struct pl_runner *runner, const struct pl_table *table,
                              const struct pl_operation *scan)
{
    const struct pl_asked_walk *asked = &scan->asked.walk;
    uint32_t count = runner->executor->partition_count;
    struct pl_arena arena = { 0 };
    struct pl_place place;
    struct pl_span span;
    uint64_t first = 0, last = UINT64_MAX;

    if (asked->segment < asked->segment_count) /* the scan itself reports wrong ones */
        pl_read_segment(asked, &first, &last);
    span = (struct pl_span){ pl_key_partition(first, count), pl_key_partition(last, count) };
    if (asked->has_start_key && pl_read_locate_item(table, count, asked->start_key, &arena, &place) == 0)
        span.first = pl_get_be16(place.key.data);
    if (scan->reply.has_last_key &&
        pl_read_locate_item(table, count, scan->reply.last_key, &arena, &place) == 0)
        span.last = pl_get_be16(place.key.data);
    pl_arena_deinit(&arena);
    return span;
}

/* NULL unless `walk` scans a table or a local index. */
static const struct pl_table *find_table(struct pl_executor *executor, const struct pl_operation *walk)
{
    const struct pl_table *table = pl_tables_find(executor->tables(executor), walk->asked.table_name);
    const struct pl_index *index = table == NULL ? NULL : pl_table_index(table, walk->asked.walk.index_name);

    return walk->name == PL_OP_SCAN && (index == NULL || !index->global) ? table : NULL;
}

static int note_versions(struct pl_runner *runner, struct pl_operation *walk)
{
    struct pl_executor *executor = runner->executor;
    const struct pl_table *table = find_table(executor, walk);
    struct pl_scanned_table *scanned = find_scanned(runner, walk->asked.table_name);
    struct pl_reason why;
    int rc;

    if (table == NULL || !executor->has_feature(executor, PL_FEATURE_RELEASE_8))
        return 0;
    if (scanned == NULL && (scanned = add_scanned(runner, walk->asked.table_name)) == NULL)
        return pl_operation_fail(walk, PL_ENOMEM, NULL);
    rc = ask_versions(executor, scanned, span_of(runner, table, walk), false, &why);
    return rc == 0 ? 0 : pl_operation_fail(walk, rc, &why);
}

/* The other reads must be true at a moment between the two questions for versions, and the call's own commit comes after both. */
static int validate_reads(struct pl_runner *runner, struct pl_reason *why)
{
    struct pl_commit commit = { .reads = pl_buf_view(&runner->reads.entries), .seed = runner->reads.seed };
    struct pl_operation op;
    int rc;

    if (commit.reads.len == 0)
        return 0;
    pl_operation_init(&op, PL_OP_COMMIT);
    op.plan.commit = &commit;
    rc = pl_executor_run(runner->executor, &op);
    if (rc != 0)
        pl_reason_set(why, rc, "%s", pl_reply_sentence(&op.reply));
    pl_operation_deinit(&op);
    return rc;
}

static int compare_versions(struct pl_runner *runner, struct pl_reason *why)
{
    struct pl_span all = { 0, (uint16_t)(runner->executor->partition_count - 1) };
    int rc = validate_reads(runner, why);

    for (struct pl_scanned_table *table = runner->one_state.scanned; table != NULL && rc == 0;
         table = table->next) {
        rc = ask_versions(runner->executor, table, all, true, why);
        runner->one_state.has_outdated_scan = rc == PL_ECONFLICT;
    }
    return rc;
}

/* ---- the interface ------------------------------------------------------------------------------------ */

int pl_one_state_begin_page(struct pl_runner *runner, struct pl_operation *walk)
{
    int rc;

    if (runner->one_state.is_final || runner->executor->is_direct)
        return 0;
    if (runner->one_state.scanned != NULL || runner->executor->is_spread(runner->executor))
        return note_versions(runner, walk);
    rc = hold_state(runner);
    return rc == 0 ? 0 : pl_operation_fail(walk, rc, NULL);
}

void pl_one_state_end_page(struct pl_runner *runner, const struct pl_operation *walk)
{
    struct pl_scanned_table *scanned = find_scanned(runner, walk->asked.table_name);
    const struct pl_table *table = scanned == NULL ? NULL : find_table(runner->executor, walk);
    struct pl_span span;

    if (table == NULL)
        return;
    span = span_of(runner, table, walk);
    for (uint32_t p = span.first; p <= span.last; p++)
        scanned->partitions[p].is_read = true;
}

int pl_one_state_conclude(struct pl_runner *runner, int rc, struct pl_reason *why)
{
    int failure;

    if (runner->one_state.tables != NULL)
        return conclude_snapshot(runner, rc, why);
    if (runner->one_state.scanned == NULL || pl_runner_is_transient(rc))
        return rc;
    failure = compare_versions(runner, why);
    return failure != 0 ? failure : rc;
}

void pl_one_state_end(struct pl_runner *runner)
{
    if (runner->one_state.tables != NULL) {
        runner->executor->pin(runner->executor, false);
        pl_tables_unref(runner->one_state.tables);
    }
    runner->one_state = (struct pl_one_state){ 0 };
}
