/* SPDX-License-Identifier: MIT */
#include "engine/shard/backup/backup.h"
#include "cli/format/output.h"
#include "cli/transfer/backup_reader.h"
#include "cli/transfer/progress.h"
#include "cli/transfer/transfer.h"
#include "engine/shard/run_gate.h"
#include "model/record.h"
#include "node/scripts.h"
#include "storage/disk/backup_block.h"
#include "storage/store/strays.h"

#include <sys/stat.h>

/* Append a block with these modules, or the empty last block. */
static int append_block(struct pl_buf *out, struct pl_bytes modules, uint64_t *chain)
{
    static const char header[PL_BACKUP_HEADER_BYTES];
    struct pl_buf block = { 0 };
    int rc;

    pl_buf_append(&block, header, sizeof header);
    rc = pl_buf_status(&block) != 0 ? PL_ENOMEM : pl_backup_add_modules(&block, modules);
    if (rc == 0) {
        pl_backup_block_seal(&block, chain);
        pl_buf_append_bytes(out, pl_buf_view(&block));
    }
    pl_buf_deinit(&block);
    return rc;
}

/*
 * A single server's directory holds no modules, so those of --scripts are added here. They are not loaded, because
 * that could change the tables.
 */
static int append_end(const struct pl_backup_reader *reader, struct pl_bytes modules, uint64_t chain,
                      struct pl_buf *out)
{
    int rc = 0;

    if (reader->modules.len == 0 && modules.len > 0)
        rc = append_block(out, modules, &chain);
    else if (reader->modules.len == 0 && reader->manifest.needs_modules)
        pl_progress_note("warning: the backup lacks the Lua modules of its tables: keep a copy of them%s",
                         reader->db->directory != NULL ? ", or add --scripts DIR" : "");
    return rc != 0 ? rc : append_block(out, pl_str(""), &chain);
}

static int write_blocks(struct pl_backup_reader *reader, struct pl_bytes modules, const char *folder,
                        struct pl_progress_meter *meter, struct pl_reason *why)
{
    uint64_t chain = reader->chain;
    struct pl_output output;
    char path[PATH_MAX];
    int rc = pl_path_format(path, why, "%s/" PL_BACKUP_BLOCKS, folder);

    if (rc == 0)
        rc = pl_output_open(&output, path, why);
    if (rc != 0)
        return rc;
    while (rc == 0 && (rc = pl_backup_reader_next_block(reader, why)) == 1) {
        if (reader->ended) {
            rc = append_end(reader, modules, chain, &output.pending);
            continue;
        }
        chain = reader->chain;
        pl_buf_append_bytes(&output.pending, pl_buf_view(&reader->block));
        rc = pl_output_drain(&output, why);
        if (rc == 0)
            rc = pl_progress_show(meter, reader->item_count, why);
    }
    return pl_output_close(&output, rc, why);
}

static int fill(struct pl_database *db, struct pl_bytes modules, const char *folder,
                struct pl_progress_meter *meter, struct pl_reason *why)
{
    struct pl_backup_reader reader;
    int rc = pl_backup_reader_request(&reader, db, "", why);

    meter->total = reader.manifest.item_count;
    if (rc == 0)
        rc = write_blocks(&reader, modules, folder, meter, why);
    if (rc == 0)
        rc = pl_output_write_file(folder, PL_BACKUP_MANIFEST, pl_buf_view(&reader.manifest_text), why);
    if (rc == 0)
        pl_backup_manifest_warn(&reader.manifest);
    pl_backup_reader_close(&reader);
    return rc != 0 ? rc : pl_backup_verify(folder, why);
}

/* The items of a table whose definition is lost. */
struct orphan {
    struct pl_backup_reader reader;
    uint32_t id;
    unsigned long long count;
};

static int next_orphaned_item(void *state, struct pl_item *out, struct pl_reason *why)
{
    struct orphan *orphan = state;
    int rc = pl_backup_reader_next_item(&orphan->reader, orphan->id, out, why);

    orphan->count += rc == 1;
    return rc;
}

/* The backup has them only as garbage, which no restore brings back. */
static int export_orphan(struct pl_rescue *rescue, uint32_t id, struct pl_reason *why)
{
    struct orphan orphan = { .id = id };
    char path[PATH_MAX];
    struct pl_write_job job = {
        .path = path, .format = PL_FORMAT_JSON, .next = next_orphaned_item, .state = &orphan
    };
    int rc = pl_path_format(path, why, "%s/table-%u.jsonl", rescue->folder, id);

    if (rc != 0)
        return rc;
    rc = pl_backup_reader_open(&orphan.reader, rescue->folder, why);
    if (rc == 0)
        rc = pl_format_write(&job, why);
    pl_backup_reader_close(&orphan.reader);
    pl_buf_append_format(&rescue->report,
                         "table-%u.jsonl has %llu readable item%s of a table whose definition is lost: "
                         "create the table again, and import them\n",
                         id, orphan.count, orphan.count == 1 ? "" : "s");
    return rc;
}

/* The strays of one table. The walk stands at the record in `cursor`, and `rc` is the result of its last step. */
struct strays {
    struct pl_rescue *rescue;
    struct pl_stray_walk walk;
    struct pl_record_cursor cursor;
    bool is_in_record;
    int rc;
    uint32_t id;
    unsigned long long count;
};

static int next_stray_item(void *state, struct pl_item *out, struct pl_reason *why)
{
    struct strays *strays = state;
    struct pl_record_entry entry;

    (void)why;
    while (strays->rc == 0 && strays->walk.table_id == strays->id) {
        if (!strays->is_in_record)
            strays->is_in_record = pl_record_open(strays->walk.record, &strays->cursor) == 0;
        if (strays->is_in_record && pl_record_next(&strays->cursor, &entry)) {
            *out = entry.item;
            strays->count++;
            return 1;
        }
        strays->is_in_record = false;
        strays->rc = pl_stray_walk_step(&strays->walk, strays->rescue);
    }
    return strays->rc == PL_ENOTFOUND ? 0 : strays->rc;
}

static struct pl_bytes name_table(const struct pl_backup_manifest *manifest, uint32_t id)
{
    for (size_t i = 0; i < manifest->table_count; i++)
        if (manifest->tables[i].id == id)
            return manifest->tables[i].definition->name;
    return pl_str("not in the backup");
}

static int export_strays(struct pl_rescue *rescue, struct pl_reason *why)
{
    struct strays strays = { .rescue = rescue };
    char path[PATH_MAX];
    const struct pl_write_job job = {
        .path = path, .format = PL_FORMAT_JSON, .next = next_stray_item, .state = &strays
    };
    struct pl_backup_reader reader;
    int rc = pl_backup_reader_open(&reader, rescue->folder, why);

    strays.rc = pl_stray_walk_step(&strays.walk, rescue);
    while (rc == 0 && strays.rc == 0) {
        struct pl_bytes table = name_table(&reader.manifest, strays.walk.table_id);

        strays.id = strays.walk.table_id;
        strays.count = 0;
        rc = pl_path_format(path, why, "%s/uncertain-%u.jsonl", rescue->folder, strays.id);
        if (rc == 0)
            rc = pl_format_write(&job, why);
        pl_buf_append_format(&rescue->report,
                             "uncertain-%u.jsonl has %llu readable item%s that may be outdated or deleted: "
                             "look at the file before you import it with --if-absent. Its table is %.*s\n",
                             strays.id, strays.count, strays.count == 1 ? "" : "s", (int)table.len,
                             table.data);
    }
    pl_stray_walk_end(&strays.walk);
    pl_backup_reader_close(&reader);
    return rc != 0 || strays.rc == PL_ENOTFOUND ? rc : strays.rc;
}

/* The backup keeps the list too, for whoever restores it later. */
static int report_losses(struct pl_rescue *rescue, struct pl_reason *why)
{
    struct pl_buf *report = &rescue->report;

    if (report->len == 0)
        pl_buf_append_bytes(report, pl_str("no item is lost\n"));
    if (report->failed)
        return PL_ENOMEM;
    pl_progress_note("warning: %s", rescue->cause.text);
    for (const char *line = report->data, *end = line + report->len, *newline; line < end;
         line = newline + 1) {
        newline = memchr(line, '\n', (size_t)(end - line));
        pl_progress_note("%.*s", (int)(newline - line), line);
    }
    return pl_output_write_file(rescue->folder, "lost.txt", pl_buf_view(report), why);
}

static int fill_by_salvage(struct pl_database_options options, struct pl_bytes modules, const char *folder,
                           struct pl_progress_meter *meter, bool *is_partial, struct pl_reason *why)
{
    struct pl_rescue *rescue = options.directory.rescue;
    struct pl_database db;
    int rc;

    rescue->folder = folder;
    rc = pl_database_open(&db, &options, why);
    if (rc == 0)
        rc = fill(&db, modules, folder, meter, why);
    *is_partial = pl_directory_may_lack_writes(db.directory);
    pl_database_close(&db);
    for (size_t at = 0; rc == 0 && at < rescue->orphans.len; at += 4)
        rc = export_orphan(rescue, pl_get_le32(rescue->orphans.data + at), why);
    if (rc == 0)
        rc = export_strays(rescue, why);
    if (rc == 0 && !pl_rescue_has_losses(rescue) && rescue->cause.text[0] != '\0')
        pl_progress_note("warning: %s. Nothing is lost", rescue->cause.text);
    *is_partial |= pl_rescue_has_losses(rescue);
    return rc == 0 && pl_rescue_has_losses(rescue) ? report_losses(rescue, why) : rc;
}

/* A salvage has no `db` yet, because it needs the new folder for its copy of the store. */
int pl_transfer_backup(const struct pl_transfer *transfer, struct pl_database *db, struct pl_reason *why)
{
    struct pl_progress_meter meter = pl_progress_begin("backed up", 0);
    struct pl_scripts scripts = { 0 };
    struct pl_new_folder folder;
    bool is_partial = db != NULL && pl_directory_may_lack_writes(db->directory);
    int rc = transfer->scripts == NULL ? 0 : pl_scripts_read(&scripts, transfer->scripts, why);

    umask(0077); /* as private as a data directory */
    if (rc == 0)
        rc = pl_new_folder_open(&folder, transfer->path, why);
    if (rc == 0) {
        struct pl_bytes modules = pl_buf_view(&scripts.packed);

        rc = db != NULL
                 ? fill(db, modules, folder.staging, &meter, why)
                 : fill_by_salvage(transfer->database, modules, folder.staging, &meter, &is_partial, why);
        rc = pl_new_folder_close(&folder, rc, PL_BACKUP_MANIFEST, why);
    }
    if (rc == 0)
        pl_progress_end(&meter, meter.total, "to", transfer->path);
    else if (db != NULL && strstr(pl_reason_text(why, rc), pl_error_sentence(PL_ECORRUPT)) != NULL)
        pl_progress_note("hint: CHECK names the damaged table, and backup --salvage saves what is readable");
    pl_scripts_deinit(&scripts);
    return rc == 0 && is_partial ? PL_TRANSFER_PARTIAL : rc;
}

int pl_transfer_salvage(const struct pl_transfer *transfer, struct pl_reason *why)
{
    struct pl_transfer salvage = *transfer;
    struct pl_rescue rescue = { .run_kinds = pl_runs_kinds(), .item_kind = PL_KIND_ITEM };
    int rc;

    salvage.database.directory.rescue = &rescue;
    rc = pl_transfer_backup(&salvage, NULL, why);
    pl_rescue_deinit(&rescue);
    return rc;
}
