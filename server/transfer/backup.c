/* SPDX-License-Identifier: MIT */
#include "format/output.h"
#include "transfer/backup_reader.h"
#include "transfer/progress.h"
#include "transfer/transfer.h"

#include <sys/stat.h>

static int write_blocks(struct pl_backup_reader *reader, const char *folder, struct pl_progress_meter *meter,
                        struct pl_reason *why)
{
    struct pl_output output;
    char path[PATH_MAX];
    int rc = pl_path_format(path, why, "%s/" PL_BACKUP_BLOCKS, folder);

    if (rc == 0)
        rc = pl_output_open(&output, path, why);
    if (rc != 0)
        return rc;
    while (rc == 0 && (rc = pl_backup_reader_next_block(reader, why)) == 1) {
        pl_buf_append_bytes(&output.pending, pl_buf_view(&reader->block));
        rc = pl_output_drain(&output, why);
        if (rc == 0)
            rc = pl_progress_show(meter, reader->item_count, why);
    }
    return pl_output_close(&output, rc, why);
}

static int fill(struct pl_database *db, const char *folder, struct pl_progress_meter *meter,
                struct pl_reason *why)
{
    struct pl_backup_reader reader;
    int rc = pl_backup_reader_request(&reader, db, "", why);

    meter->total = reader.manifest.item_count;
    if (rc == 0)
        rc = write_blocks(&reader, folder, meter, why);
    if (rc == 0)
        rc = pl_output_write_file(folder, PL_BACKUP_MANIFEST, pl_buf_view(&reader.manifest_text), why);
    pl_backup_reader_close(&reader);
    return rc != 0 ? rc : pl_backup_verify(folder, why);
}

int pl_transfer_backup(const struct pl_transfer *transfer, struct pl_database *db, struct pl_reason *why)
{
    struct pl_progress_meter meter = pl_progress_begin("backed up", 0);
    struct pl_new_folder folder;
    int rc;

    umask(0077); /* as private as a data directory */
    rc = pl_new_folder_open(&folder, transfer->path, why);
    if (rc == 0)
        rc = pl_new_folder_close(&folder, fill(db, folder.staging, &meter, why), PL_BACKUP_MANIFEST, why);
    if (rc == 0)
        pl_progress_end(&meter, meter.total, "to", transfer->path);
    return rc;
}
