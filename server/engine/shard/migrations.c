/* SPDX-License-Identifier: MIT */
#include "engine/shard/migrations.h"

#include "base/timed_wait.h"
#include "engine/execute/migration_record.h"
#include "engine/maintenance/migration.h"
#include "engine/records/history.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/maintain.h"
#include "engine/shard/ring/cross_group.h"

#include <stdlib.h>

enum { REPORT_MS = 250 };

struct pl_migration_tally {
    struct pl_migration_tally *next;
    uint32_t id, done_count;
    int64_t latest_ms;
    bool is_done[]; /* by partition */
};

static bool has_feature(const struct pl_shard *shard)
{
    return (pl_shard_catalog(shard)->features & PL_FEATURE_MIGRATIONS) != 0;
}

int pl_shard_migrate_for(struct pl_shard *shard, struct pl_operation *op, const struct pl_operation *parts,
                         uint32_t count, struct pl_bytes reads)
{
    struct pl_writer writer;

    if (!has_feature(shard) || !pl_migration_is_wanted(pl_shard_catalog(shard)))
        return 0;
    writer = pl_shard_writer(shard);
    return pl_migrate_for_transaction(&writer, writer.catalog->tables, op, parts, count, reads);
}

int pl_shard_run_trial(struct pl_shard *shard, struct pl_script *script, struct pl_trial *trial)
{
    int rc;

    if (!pl_shard_leads(shard) || (shard->crosses_groups && !pl_shard_has_loaded(shard)))
        return 1;
    rc = pl_shard_renew_view(shard);
    if (rc == 0)
        rc = pl_trial_run(trial, pl_shard_writer(shard), script);
    pl_shard_drop_view(shard);
    return rc != 0
               ? rc
               : shard->is_spread && trial->migration.is_exhausted && trial->migration.others.data == NULL;
}

/* ---- the meta group ----------------------------------------------------------------------------------- */

void pl_migration_watch_deinit(struct pl_migration_watch *watch)
{
    while (watch->tallies != NULL) {
        struct pl_migration_tally *tally = watch->tallies;

        watch->tallies = tally->next;
        free(tally);
    }
}

static const struct pl_table *find_table(const struct pl_shard *shard, uint32_t migration_id)
{
    const struct pl_tables *tables = pl_shard_catalog(shard)->tables;

    for (uint32_t i = 0; migration_id != 0 && i < tables->count; i++)
        if (pl_table_migration_id(tables->tables[i]) == migration_id)
            return tables->tables[i];
    return NULL;
}

/* Tallies of migrations that are over are freed on the way. NULL: no memory. */
static struct pl_migration_tally *find_tally(struct pl_shard *shard, uint32_t id)
{
    struct pl_migration_tally **at = &pl_shard_migration_watch(shard)->tallies;

    while (*at != NULL && (*at)->id != id) {
        struct pl_migration_tally *tally = *at;

        if (find_table(shard, tally->id) != NULL) {
            at = &tally->next;
        } else {
            *at = tally->next;
            free(tally);
        }
    }
    if (*at == NULL && (*at = calloc(1, sizeof **at + shard->partition_count * sizeof(bool))) != NULL)
        (*at)->id = id;
    return *at;
}

/* After a failure, the next report tries again. */
void pl_shard_take_migration_report(struct pl_shard *shard, struct pl_bytes body)
{
    struct pl_fields in = { .rest = body };
    uint32_t id = pl_fields_take_u32(&in);
    int64_t at_ms = (int64_t)pl_fields_take(&in, 8, PL_HISTORY_TIME_MS_MAX);
    const struct pl_table *table = in.failed || !shard->is_meta ? NULL : find_table(shard, id);
    struct pl_migration_tally *tally = table == NULL ? NULL : find_tally(shard, id);
    struct pl_writer writer;

    while (tally != NULL && pl_fields_remain(&in)) {
        uint64_t partition = pl_fields_take(&in, 2, shard->partition_count - 1);

        if (in.failed || tally->is_done[partition])
            continue;
        tally->is_done[partition] = true;
        tally->done_count++;
        tally->latest_ms = at_ms > tally->latest_ms ? at_ms : tally->latest_ms;
    }
    if (tally == NULL || tally->done_count < shard->partition_count || shard->holds_writes)
        return;
    writer = pl_shard_writer(shard);
    (void)pl_migration_finish(&writer, table, tally->latest_ms, shard->options.logger);
}

/* ---- every group -------------------------------------------------------------------------------------- */

/* Only what is applied is reported, because a failover may lose the rest. */
static void write_report(struct pl_shard *shard, uint32_t id, struct pl_buf *out)
{
    struct pl_write_view applied = { .snapshot = shard->evaluator.view.snapshot };
    struct pl_writer writer = pl_shard_writer(shard);
    struct pl_migration_cursor cursor;

    pl_fields_put(out, id, 4);
    pl_fields_put(out, (uint64_t)pl_history_clock_now(&shard->evaluator.history, writer.clock), 8);
    for (uint32_t p = 0; p < shard->partition_count; p++)
        if (pl_writer_owns(&writer, p) && pl_migration_cursor_get(&applied, id, (uint16_t)p, &cursor) == 0 &&
            cursor.is_done)
            pl_fields_put(out, p, 2);
}

static void report(struct pl_shard *shard, uint32_t id)
{
    struct pl_buf rpc = { 0 };

    if (!shard->is_meta)
        pl_group_rpc_write_head(&rpc, PL_GROUP_RPC_MIGRATED, (uint16_t)shard->options.number);
    write_report(shard, id, &rpc);
    if (!shard->is_meta) {
        pl_rpc_queue_add(&shard->rpcs, PL_META_GROUP, &rpc);
        return;
    }
    if (pl_buf_status(&rpc) == 0)
        pl_shard_take_migration_report(shard, pl_buf_view(&rpc));
    pl_buf_deinit(&rpc);
}

void pl_shard_report_migrations(struct pl_shard *shard, uint64_t now_ns)
{
    struct pl_tables *tables;

    if (!has_feature(shard) || !shard->is_spread ||
        !pl_timed_wait_passed(now_ns, pl_shard_migration_watch(shard)->reported_ns, REPORT_MS))
        return;
    pl_shard_migration_watch(shard)->reported_ns = now_ns;
    if (!pl_shard_leads(shard) || pl_shard_check_running(shard) != 0 || !pl_shard_has_loaded(shard) ||
        pl_maintenance_is_stopped(shard->maintenance))
        return;
    /* Once the migration is finished, functions trust the entries of global indexes. */
    if (pl_shard_cross_group_stats(shard).outbox.is_gated)
        return;
    tables = pl_tables_ref(pl_shard_catalog(shard)->tables);
    for (uint32_t i = 0; i < tables->count; i++)
        if (pl_table_migration_id(tables->tables[i]) != 0 && pl_shard_renew_view(shard) == 0)
            report(shard, pl_table_migration_id(tables->tables[i]));
    pl_tables_unref(tables);
}
