/* SPDX-License-Identifier: MIT */
#include "cli/transfer/backup_reader.h"
#include "cli/transfer/progress.h"
#include "cli/transfer/transfer.h"

/* An export is a backup of one table, written in another format: it is of one moment, and uses no throughput. */
struct source {
    struct pl_backup_reader reader;
    struct pl_progress_meter meter;
};

static int next_item(void *state, struct pl_item *out, struct pl_reason *why)
{
    struct source *source = state;
    int rc = pl_progress_show(&source->meter, source->reader.item_count, why);

    return rc != 0
               ? rc
               : pl_backup_reader_next_item(&source->reader, source->reader.manifest.tables->id, out, why);
}

/* No import can tell the two shapes apart. */
static int report_migration(const struct pl_table *table)
{
    struct pl_bytes name = table->migrations[table->migration_count - 1].name;

    pl_progress_note("the migration %.*s is unfinished, so the export may have items in both the old "
                     "and the new shape. Export again when it has finished",
                     (int)name.len, name.data);
    return PL_TRANSFER_PARTIAL;
}

int pl_transfer_export(const struct pl_transfer *transfer, struct pl_database *db, struct pl_reason *why)
{
    struct source source;
    const struct pl_backup_manifest *manifest = &source.reader.manifest;
    int rc = pl_backup_reader_request(&source.reader, db, transfer->table, why);

    if (rc == 0) {
        struct pl_write_job job = { .path = transfer->path,
                                    .format = transfer->format,
                                    .table = manifest->tables->definition,
                                    .at_ms = (int64_t)manifest->at_ms,
                                    .next = next_item,
                                    .state = &source };

        source.meter = pl_progress_begin("exported", manifest->item_count);
        rc = pl_format_write(&job, why);
    }
    if (rc == 0)
        pl_progress_end(&source.meter, manifest->item_count, "from", transfer->table);
    if (rc == 0 && manifest->tables->is_migrating)
        rc = report_migration(manifest->tables->definition);
    pl_backup_reader_close(&source.reader);
    return rc == 0 && pl_directory_may_lack_writes(db->directory) ? PL_TRANSFER_PARTIAL : rc;
}
