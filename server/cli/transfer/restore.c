/* SPDX-License-Identifier: MIT */
#include "cli/format/cancel.h"
#include "cli/format/output.h"
#include "cli/transfer/backup_reader.h"
#include "cli/transfer/progress.h"
#include "cli/transfer/restore_check.h"
#include "cli/transfer/transfer.h"
#include "engine/catalog/catalog.h"
#include "engine/script/modules/pack.h"
#include "engine/shard/heads.h"
#include "storage/raft/state_transfer.h"
#include "storage/store/recovery.h"
#include "storage/store/tree_writer.h"

#include <errno.h>
#include <sys/stat.h>
#include <time.h>

#define SCRIPTS "scripts"
#define BACKUP  "backup"

/*
 * A backup becomes a one-node database. Its records go straight into the store of a new directory, and one
 * checkpoint makes them durable. They are checked as they pass, and the directory is opened once before it gets its place.
 */
struct restore {
    const struct pl_transfer *transfer;
    pl_transfer_make_fn make; /* may be NULL */
    void *make_state;
    char made_path[PATH_MAX];
    struct pl_backup_reader reader;
    struct pl_progress_meter meter;
    bool has_modules; /* a file was written to SCRIPTS */
    struct pl_catalog_restore catalog;
    struct pl_tree_writer *writer;
    struct pl_restore_check *check;
    bool is_sound; /* that check has proved it */
    struct pl_reason *why;
};

static int put_record(struct restore *restore, struct pl_bytes key, struct pl_bytes value, int64_t now_ms)
{
    struct pl_buf changed = { 0 };
    uint8_t head[PL_HEAD_BYTES];
    int rc = pl_catalog_restore_record(key, value, &restore->catalog, &changed);

    value = pl_heads_restored_value(key, rc == 1 ? pl_buf_view(&changed) : value, now_ms, head);
    if (rc >= 0)
        rc = pl_tree_writer_put(restore->writer, key, value);
    pl_restore_check_note(restore->check, key, value);
    pl_buf_deinit(&changed);
    return rc;
}

/* Only a cluster keeps Lua modules and the bookmark of a backfill in its catalog. */
static int put_records(struct restore *restore, struct pl_bytes records)
{
    struct pl_clock clock = pl_clock_system();
    int64_t now_ms = pl_clock_wall_ms(&clock), made_ms = (int64_t)restore->reader.manifest.at_ms;
    struct pl_bytes key, value;
    int rc = 0;

    restore->catalog.gap = (struct pl_history_gap){ (int64_t)restore->reader.manifest.gap_after_ms,
                                                    now_ms > made_ms ? now_ms : made_ms };
    while (rc == 0 && pl_state_transfer_take_record(&records, &key, &value) == 1)
        if (!pl_catalog_is_of_cluster(key))
            rc = put_record(restore, key, value, now_ms);
    if (rc != 0 || !pl_tree_writer_is_due(restore->writer))
        return rc;
    rc = pl_tree_writer_commit(restore->writer);
    if (rc == 0)
        pl_restore_check_advance(restore->check);
    return rc;
}

static int cannot_write(const struct restore *restore, int rc)
{
    return pl_reason_set(restore->why, rc, "cannot write to %s: %s", restore->transfer->destination,
                         rc == PL_EFULL ? "the disk is full" : pl_error_sentence(rc));
}

static int put_blocks(struct restore *restore)
{
    int rc = 0;

    while (rc == 0 && (rc = pl_backup_reader_next_block(&restore->reader, restore->why)) == 1) {
        rc = put_records(restore, restore->reader.records);
        if (rc != 0)
            return cannot_write(restore, rc);
        rc = pl_progress_show(&restore->meter, restore->reader.item_count, restore->why);
    }
    if (rc != 0)
        return rc;
    rc = pl_tree_writer_finish(restore->writer);
    return rc != 0 ? cannot_write(restore, rc) : 0;
}

static int fill_store(struct restore *restore, struct pl_recovered *files)
{
    int rc;

    restore->writer = pl_tree_writer_new(files->store);
    restore->check = pl_restore_check_new(files->store, (uint32_t)restore->reader.manifest.partition_count);
    rc = restore->writer == NULL || restore->check == NULL ? PL_ENOMEM : put_blocks(restore);
    restore->is_sound = rc == 0 && pl_restore_check_finish(restore->check);
    pl_restore_check_free(restore->check);
    pl_tree_writer_free(restore->writer);
    return rc != 0 ? rc : pl_recovery_checkpoint(files, restore->why);
}

static int make_directory(struct restore *restore, const char *path)
{
    struct pl_datadir_options options = { .partition_count =
                                              (uint32_t)restore->reader.manifest.partition_count,
                                          .random = pl_random_system() };
    struct pl_recovery_options recovery = { .journal.random = options.random };
    struct pl_disk disk = pl_disk_system();
    struct pl_recovered files;
    struct pl_datadir *dir;
    int rc = pl_datadir_open(&disk, path, &options, &dir, restore->why);

    if (rc != 0)
        return rc;
    rc = pl_datadir_add_features(dir, PL_FEATURES_BASE | restore->reader.manifest.features, restore->why);
    if (rc == 0)
        rc = pl_recovery_open(&disk, dir, 0, &recovery, NULL, NULL, &files, restore->why);
    if (rc == 0) {
        rc = fill_store(restore, &files);
        pl_recovery_close(&files);
    }
    pl_datadir_close(dir);
    return rc;
}

/* Make the folders in `name` that end with a slash, under `root`. */
static int make_folders(const char *root, const char *name, struct pl_reason *why)
{
    char path[PATH_MAX];
    int rc = 0;

    for (const char *end = strchr(name, '/'); rc == 0 && end != NULL; end = strchr(end + 1, '/')) {
        rc = pl_path_format(path, why, "%s/%.*s", root, (int)(end - name), name);
        if (rc == 0 && mkdir(path, 0700) == 0)
            rc = pl_file_sync_name(path, why);
        else if (rc == 0 && errno != EEXIST)
            rc = pl_file_failed("create the folder", path, why);
    }
    return rc;
}

static int refuse_modules(struct pl_reason *why)
{
    return pl_reason_set(why, PL_ECORRUPT, "the Lua modules of the backup cannot be read");
}

static int write_module(const char *root, struct pl_script_file file, struct pl_reason *why)
{
    char name[PATH_MAX];
    int rc = pl_path_format(name, why, SCRIPTS "/%.*s", (int)file.name.len, file.name.data);

    /* A backup may come from anywhere. No real module has a part that begins with a dot, such as "..". */
    if (rc != 0 || strstr(name, "/.") != NULL)
        return refuse_modules(why);
    rc = make_folders(root, name, why);
    return rc != 0 ? rc : pl_output_write_file(root, name, file.text, why);
}

static int write_modules(struct restore *restore, const char *root)
{
    struct pl_bytes packed = pl_buf_view(&restore->reader.modules);
    struct pl_script_file file;
    size_t offset = 0;
    int rc = packed.len == 0 ? 0 : make_folders(root, SCRIPTS "/", restore->why);

    while (rc == 0 && pl_pack_next(packed, &offset, &file)) {
        rc = write_module(root, file, restore->why);
        restore->has_modules = true;
    }
    return rc == 0 && packed.len > 1 && offset != packed.len ? refuse_modules(restore->why) : rc;
}

/*
 * The backup is intact by its checksums, so a fault here was in the original too. That is reported, but must not
 * keep anybody from their data.
 */
static int check_directory(const struct restore *restore, const char *path)
{
    struct pl_buf report = { 0 };
    int rc;

    if (restore->is_sound)
        return pl_directory_try(path, restore->why);
    pl_progress_phase(&restore->meter, "checking the restored data");
    rc = pl_directory_check(path, &report, restore->why);
    if (rc == 0 && report.len > 0)
        pl_progress_note("warning: the database had faults when it was backed up: %.*s", (int)report.len,
                         report.data);
    pl_buf_deinit(&report);
    return rc;
}

static int open_backup(struct restore *restore, const char *path)
{
    int rc = pl_backup_reader_open(&restore->reader, path, restore->why);

    restore->meter = pl_progress_begin("restored", restore->reader.manifest.item_count);
    return rc;
}

/* The reader keeps its file open, so the folder can go before the data directory is made in its place. */
static int make_backup(struct restore *restore, const char *root)
{
    int rc = pl_path_format(restore->made_path, restore->why, "%s/" BACKUP, root);

    if (rc == 0)
        rc = make_folders(root, BACKUP "/", restore->why);
    if (rc == 0)
        rc = restore->make(restore->make_state, restore->made_path, restore->why);
    if (rc != 0)
        return rc;
    rc = open_backup(restore, restore->made_path);
    pl_folder_remove(restore->made_path);
    return rc;
}

static int fill_folder(struct restore *restore)
{
    struct pl_new_folder folder;
    int rc = pl_new_folder_open(&folder, restore->transfer->destination, restore->why);

    if (rc != 0)
        return rc;
    if (restore->make != NULL)
        rc = make_backup(restore, folder.staging);
    if (rc == 0)
        rc = make_directory(restore, folder.staging);
    if (rc == 0)
        rc = write_modules(restore, folder.staging);
    if (rc == 0)
        rc = check_directory(restore, folder.staging);
    if (rc == 0)
        rc = pl_cancel_check(restore->why);
    return pl_new_folder_close(&folder, rc, "format", restore->why);
}

static void warn_of_new_ids(const struct pl_table *table)
{
    for (uint32_t i = 0; i < table->trigger_count; i++)
        if (table->triggers[i].deliver)
            pl_progress_note("warning: the webhook %.*s/%.*s gets new record ids, so its receiver cannot "
                             "recognize a record that is sent again",
                             (int)table->name.len, table->name.data, (int)table->triggers[i].name.len,
                             table->triggers[i].name.data);
}

/* Jobs are not in the manifest, so any module may have some. */
static void warn_of_background_work(const struct restore *restore)
{
    const struct pl_backup_manifest *manifest = &restore->reader.manifest;
    bool expires = false, runs_lua = restore->has_modules || manifest->needs_modules;

    for (size_t i = 0; i < manifest->table_count; i++)
        expires |= manifest->tables[i].definition->ttl_attribute.len > 0;
    if (expires || runs_lua)
        pl_progress_note(
            "a server on this directory at once %s%s%s. To see the data as it was, start it with --hold yes",
            expires ? "deletes expired items" : "", expires && runs_lua ? ", and " : "",
            runs_lua ? "runs any triggers and jobs" : "");
}

static void tell_result(const struct restore *restore)
{
    const struct pl_backup_manifest *manifest = &restore->reader.manifest;
    time_t seconds = (time_t)(manifest->at_ms / 1000);
    struct tm calendar;
    char moment[48];

    strftime(moment, sizeof moment, "%F %T UTC", gmtime_r(&seconds, &calendar));
    pl_progress_end(&restore->meter, manifest->item_count, "to", restore->transfer->destination);
    /* The data can be older: the backup may be of directories whose nodes had stopped long before. */
    if (restore->make == NULL)
        pl_progress_note(
            "the backup was made at %s%s", moment,
            manifest->needs_modules ? "; serve the data with --scripts and its tables' Lua modules" : "");
    pl_backup_manifest_warn(manifest);
    if (restore->transfer->is_trial)
        return;
    for (size_t i = 0; i < manifest->table_count; i++)
        warn_of_new_ids(manifest->tables[i].definition);
    warn_of_background_work(restore);
    if (restore->has_modules)
        pl_progress_note("the Lua modules are in %s/" SCRIPTS, restore->transfer->destination);
    if (restore->catalog.has_global_tables)
        pl_progress_note(
            "global tables are detached and refuse writes: run perilune region rejoin for each, or keep "
            "if all regions are lost");
}

int pl_transfer_restore_made(const struct pl_transfer *transfer, pl_transfer_make_fn make, void *state,
                             struct pl_reason *why)
{
    struct restore restore = { .transfer = transfer, .make = make, .make_state = state, .why = why };
    int rc = make != NULL ? 0 : open_backup(&restore, transfer->path);

    if (rc == 0)
        rc = fill_folder(&restore);
    if (rc == 0)
        tell_result(&restore);
    pl_backup_reader_close(&restore.reader);
    return rc;
}

int pl_transfer_restore(const struct pl_transfer *transfer, struct pl_reason *why)
{
    return pl_transfer_restore_made(transfer, NULL, NULL, why);
}
