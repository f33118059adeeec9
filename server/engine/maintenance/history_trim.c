/* SPDX-License-Identifier: MIT */
#include "engine/maintenance/history_trim.h"

#include "engine/catalog/schema_recovery.h"
#include "engine/records/change.h"
#include "engine/records/history.h"

enum { STEP_PARTITIONS = 64, STEP_RECORDS = 1024 };

static int age_catalog(struct pl_writer *writer, int64_t now_ms)
{
    struct pl_catalog next;
    struct pl_buf change = { 0 };
    int rc = pl_catalog_copy(writer->catalog, &next);

    if (rc != 0)
        return rc;
    rc = pl_schema_age_recovery(&next, now_ms, &change);
    rc = writer->change_catalog(writer, rc, &next, &change);
    return rc != 0 ? rc : 1;
}

/*
 * The time of the newest write that is at least a day old, or 0. A wrong clock must hold for a day, over any number of runs, before
 * its times count here.
 */
static int64_t proven_ms(const struct pl_writer *writer, int64_t now_ms)
{
    const struct pl_table *table;
    int64_t newest_ms = 0;

    for (uint32_t i = 0; (table = pl_tables_stored_at(writer->catalog->tables, i)) != NULL; i++)
        for (uint32_t p = 0; table->history.id != 0 && p < writer->partition_count; p++) {
            struct pl_history_walk walk = { writer->view->snapshot, table->history.id, (uint16_t)p };

            if (pl_history_seek_time(&walk, now_ms - PL_DAY_MS) == 0 && walk.record.stored.at_ms > newest_ms)
                newest_ms = walk.record.stored.at_ms;
        }
    return newest_ms;
}

/* A table that was dropped while the clock was in doubt has too early an expiry. Ageing stops short of that until it is really due. */
static int64_t spare_young_backups(const struct pl_writer *writer, int64_t now_ms)
{
    const struct pl_tables *tables = writer->catalog->tables;
    int64_t until_ms = now_ms;

    for (uint32_t i = 0; i < tables->backup_count; i++) {
        const struct pl_table_backup *backup = &tables->backups[i]->backup;

        if (backup->kind == PL_BACKUP_SYSTEM && backup->expires_ms <= until_ms &&
            pl_trusted_clock_age_ms(writer->trust, backup->created_ms, now_ms) <
                backup->expires_ms - backup->created_ms)
            until_ms = backup->expires_ms - 1;
    }
    return until_ms;
}

/* The time by which histories and system backups are to be aged now. 0: they are not. */
static int64_t ageing_ms(const struct pl_writer *writer)
{
    int64_t now_ms = spare_young_backups(writer, pl_clock_wall_ms(writer->clock));

    if (writer->copies_catalog || !pl_schema_recovery_is_due(writer->catalog->tables, now_ms))
        return 0;
    if (pl_trusted_clock_allows(writer->trust, PL_GUARDED_RECOVERY))
        return now_ms;
    if (!pl_trusted_clock_has_short_runs(writer->trust) || pl_trusted_clock_is_in_doubt(writer->trust))
        return 0;
    now_ms = proven_ms(writer, now_ms);
    return pl_schema_recovery_is_due(writer->catalog->tables, now_ms) ? now_ms : 0;
}

/* Delete at most `*left` records, and subtract them from that. */
static int trim_partition(struct pl_writer *writer, const struct pl_table_history *history,
                          uint16_t partition, int64_t *left)
{
    struct pl_history_walk walk = { writer->view->snapshot, history->id, partition };
    struct pl_buf change = { 0 };
    int64_t count = 0, size_bytes = 0;
    int rc = pl_history_first(&walk);

    while (rc == 0 && walk.record.stored.at_ms <= history->since_ms && count < *left) {
        pl_change_delete(&change, walk.key);
        count++;
        size_bytes += (int64_t)walk.value.len;
        pl_snapshot_release_step(walk.snapshot);
        rc = pl_history_next(&walk);
    }
    if (rc == PL_ENOTFOUND)
        rc = 0;
    if (rc == 0 && count > 0) {
        pl_change_count(&change, partition, history->id, -count, -size_bytes);
        rc = pl_buf_status(&change) != 0
                 ? PL_ENOMEM
                 : writer->append(writer, partition, pl_buf_view(&change), PL_JOURNAL_SHRINK);
    }
    pl_buf_deinit(&change);
    *left -= count;
    return rc;
}

/* The table with the lowest history id from the round's on. NULL: the round is over. */
static const struct pl_table *find_table(struct pl_history_trim *trim, const struct pl_tables *tables)
{
    const struct pl_table *found = NULL;

    for (uint32_t i = 0; i < tables->count; i++) {
        const struct pl_table *table = tables->tables[i];

        if (table->history.id >= trim->history_id && (found == NULL || table->history.id < found->history.id))
            found = table;
    }
    if (found == NULL || found->history.id != trim->history_id)
        *trim = (struct pl_history_trim){ trim->is_due, found != NULL ? found->history.id : 0 };
    return found;
}

static int trim_table(struct pl_history_trim *trim, struct pl_writer *writer, const struct pl_table *table)
{
    int64_t left = STEP_RECORDS;
    int rc = 0;

    if (pl_tables_find_reader(writer->catalog->tables, table->id) != NULL)
        trim->partition = writer->partition_count;
    for (int i = 0; rc == 0 && i < STEP_PARTITIONS && left > 0 && trim->partition < writer->partition_count;
         i++) {
        if (pl_writer_owns(writer, trim->partition))
            rc = trim_partition(writer, &table->history, (uint16_t)trim->partition, &left);
        /* A damaged partition does not affect the others. */
        trim->partition += rc == PL_ECORRUPT || (rc == 0 && left > 0);
    }
    if (trim->partition == writer->partition_count)
        *trim = (struct pl_history_trim){ trim->is_due, trim->history_id + 1 };
    return rc != 0 ? rc : 1;
}

int pl_history_trim_step(struct pl_history_trim *trim, struct pl_writer *writer)
{
    const struct pl_table *table;
    int64_t now_ms;

    if ((writer->catalog->features & PL_FEATURE_RECOVERY) == 0)
        return 0;
    now_ms = ageing_ms(writer);
    if (now_ms != 0)
        return age_catalog(writer, now_ms);
    if (trim->history_id == 0 && trim->is_due)
        *trim = (struct pl_history_trim){ .history_id = 1 };
    table = trim->history_id == 0 ? NULL : find_table(trim, writer->catalog->tables);
    return table == NULL ? trim->is_due : trim_table(trim, writer, table);
}
