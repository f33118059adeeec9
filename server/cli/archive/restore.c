/* SPDX-License-Identifier: MIT */
#include "base/timestamp.h"
#include "cli/archive/archive.h"
#include "cli/format/output.h"
#include "node/archive/replay.h"
#include "storage/disk/backup_block.h"

#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

/*
 *     choose a base ─▸ replay its pages and the log ─▸ write a temporary backup ─▸ restore that like any other
 *
 * The commits of a base have pages and log side by side, but a group's pages must be replayed first. So the log waits in a file
 * until the base is complete, and no commit is downloaded twice.
 */
struct restore {
    const struct pl_archive_options *options;
    struct pl_timeline *timeline;
    struct pl_archive_commit head; /* the newest commit, or that of --commit */
    struct pl_archive_commit_base base;
    uint64_t at_ms;
    struct pl_archive_replay *replay;
    FILE *held_log; /* each piece is a size_t with its length, and then its data */
    const char *folder;
};

/* ---- choosing --------------------------------------------------------------------------------------- */

static int refuse(struct pl_reason *why, const char *problem, uint64_t from_ms, uint64_t until_ms,
                  const char *advice)
{
    char from[PL_TIMESTAMP_BYTES], until[PL_TIMESTAMP_BYTES];

    pl_timestamp_format((int64_t)from_ms, from);
    pl_timestamp_format((int64_t)until_ms, until);
    return pl_reason_set(why, PL_ERESTORETIME, "that time cannot be restored: %s from %s to %s%s", problem,
                         from, until, advice);
}

static int choose_by_time(struct restore *restore, struct pl_reason *why)
{
    const struct pl_archive_commit *head = &restore->head;
    const struct pl_archive_commit_base *newest = pl_archive_commit_newest_base(head), *base = newest;
    uint64_t at_ms = restore->at_ms;
    const struct pl_archive_commit_range *unsure = pl_archive_commit_find_range(head, PL_RANGE_UNSURE, at_ms);

    if (at_ms < head->bases[0].from_ms || at_ms > newest->until_ms)
        return refuse(why, "the archive reaches", head->bases[0].from_ms, newest->until_ms,
                      at_ms > newest->until_ms ? ". Use --at latest for its end" : "");
    while (base->from_ms > at_ms)
        base--;
    if (at_ms > base->until_ms)
        return refuse(why, "the archive has a gap", base->until_ms, base[1].from_ms, "");
    if (unsure != NULL)
        return refuse(why, "a clock of the database was in doubt", unsure->from_ms, unsure->until_ms,
                      ". Use another time, --at latest or --commit");
    if (pl_archive_commit_find_range(head, PL_RANGE_SET_BACK, at_ms) != NULL)
        pl_progress_note(
            "warning: a clock of the database was later set back to before that time. The restore goes by "
            "the clock as it was before, and has no write that was made after it was set back");
    restore->base = *base;
    return 0;
}

/* An earlier commit may take the place of an unreadable newest one only if it has the requested time. */
static int read_head(struct restore *restore, struct pl_reason *why)
{
    int64_t at_ms = restore->options->transfer.at_ms;
    struct pl_reason ignored = { { 0 } };
    int rc = pl_timeline_read_head(restore->timeline, &restore->head, why);

    if (restore->timeline->failed_commit == 0 || at_ms == PL_TRANSFER_LATEST ||
        pl_timeline_read_intact(restore->timeline, restore->timeline->failed_commit, &restore->head,
                                &ignored) != 0 ||
        restore->head.base_count == 0 ||
        pl_archive_commit_newest_base(&restore->head)->until_ms < (uint64_t)at_ms)
        return rc;
    pl_progress_note("warning: %s. That time does not need it", pl_reason_text(why, rc));
    why->text[0] = '\0';
    return 0;
}

static int choose(struct restore *restore, struct pl_reason *why)
{
    const struct pl_archive_options *options = restore->options;
    int rc = pl_timeline_choose(restore->timeline, options->timeline, why);

    if (rc == 0)
        rc = options->commit != 0 ? pl_timeline_read(restore->timeline, options->commit, &restore->head, why)
                                  : read_head(restore, why);
    if (rc != 0)
        return rc;
    if (restore->head.base_count == 0)
        return pl_reason_set(why, PL_ERESTORETIME,
                             "nothing can be restored: the first base is not complete at commit %" PRIu64,
                             restore->head.number);
    restore->base = *pl_archive_commit_newest_base(&restore->head);
    if (options->transfer.at_ms == PL_TRANSFER_LATEST) {
        restore->at_ms = restore->base.until_ms;
        return 0;
    }
    restore->at_ms = (uint64_t)options->transfer.at_ms;
    return choose_by_time(restore, why);
}

/* ---- replaying -------------------------------------------------------------------------------------- */

static int hold_log(struct restore *restore, struct pl_bytes data, struct pl_reason *why)
{
    if (fwrite(&data.len, sizeof data.len, 1, restore->held_log) != 1 ||
        fwrite(data.data, 1, data.len, restore->held_log) != data.len)
        return pl_file_failed("write to", restore->folder, why);
    return 0;
}

static int replay_held_log(struct restore *restore, struct pl_reason *why)
{
    struct pl_buf data = { 0 };
    size_t len;
    int rc =
        fseek(restore->held_log, 0, SEEK_SET) == 0 ? 0 : pl_file_failed("write to", restore->folder, why);

    while (rc == 0 && fread(&len, sizeof len, 1, restore->held_log) == 1) {
        char *to = pl_buf_reserve(&data, len);

        if (to == NULL)
            rc = PL_ENOMEM;
        else if (fread(to, 1, len, restore->held_log) != len)
            rc = pl_file_failed("read from", restore->folder, why);
        else
            rc = pl_archive_replay_add(restore->replay, pl_bytes(to, len), why);
    }
    pl_buf_deinit(&data);
    return rc == 0 && ferror(restore->held_log) ? pl_file_failed("read from", restore->folder, why) : rc;
}

static int replay_commit(void *state, const struct pl_archive_commit *commit, struct pl_bytes pieces,
                         struct pl_reason *why)
{
    struct restore *restore = state;
    const struct pl_archive_commit_base *base = pl_archive_commit_find_base(commit, restore->base.id);
    struct pl_archive_commit_piece piece;
    int rc = 0;

    while (rc == 0 && pl_archive_commit_take_piece(&pieces, &piece)) {
        if (piece.base == 0 && commit->number <= restore->base.usable_commit)
            rc = hold_log(restore, piece.data, why);
        else if (piece.base == 0 || piece.base == restore->base.id)
            rc = pl_archive_replay_add(restore->replay, piece.data, why);
    }
    if (rc == 0 && commit->number == restore->base.usable_commit)
        rc = replay_held_log(restore, why);
    return rc != 0 ? rc : base != NULL && base->until_ms >= restore->at_ms;
}

static int replay_commits(struct restore *restore, struct pl_reason *why)
{
    const struct pl_archive_commit_base *next = NULL;
    struct pl_timeline_walk walk = { restore->base.first_commit, restore->head.number, replay_commit, restore,
                                     "replayed" };
    char path[PATH_MAX];
    int rc = pl_path_format(path, why, "%s/log", restore->folder);

    if (rc != 0)
        return rc;
    for (size_t i = restore->head.base_count; i > 0 && restore->head.bases[i - 1].id > restore->base.id; i--)
        next = &restore->head.bases[i - 1];
    if (next != NULL)
        walk.last = next->usable_commit;
    restore->held_log = fopen(path, "w+e");
    if (restore->held_log == NULL)
        return pl_file_failed("write", path, why);
    unlink(path);
    rc = pl_timeline_walk(restore->timeline, &walk, why);
    fclose(restore->held_log);
    return rc;
}

/* ---- the temporary backup --------------------------------------------------------------------------- */

static int write_blocks(struct restore *restore, struct pl_reason *why)
{
    struct pl_progress_meter meter = pl_progress_begin("collected", 0);
    struct pl_buf block = { 0 };
    struct pl_output output;
    char path[PATH_MAX];
    uint64_t bytes = 0;
    int rc = pl_path_format(path, why, "%s/" PL_BACKUP_BLOCKS, restore->folder);

    if (rc == 0)
        rc = pl_output_open(&output, path, why);
    if (rc != 0)
        return rc;
    meter.unit = "MB";
    for (bool last = false; rc == 0 && !last;) {
        rc = pl_archive_replay_read(restore->replay, &block, &last);
        pl_buf_append_bytes(&output.pending, pl_buf_view(&block));
        bytes += block.len;
        if (rc == 0)
            rc = pl_output_drain(&output, why);
        if (rc == 0)
            rc = pl_progress_show(&meter, bytes >> 20, why);
    }
    pl_buf_deinit(&block);
    return pl_output_close(&output, rc, why);
}

static int write_backup(struct restore *restore, struct pl_reason *why)
{
    const char *table = restore->options->transfer.table;
    struct pl_buf manifest = { 0 };
    int rc = pl_archive_replay_finish(restore->replay, pl_str(table != NULL ? table : ""), &manifest, why);

    if (rc == PL_ENOTABLE && table != NULL)
        rc = pl_reason_set(why, rc, "there was no table %s at that time", table);
    if (rc == 0)
        rc = write_blocks(restore, why);
    if (rc == 0)
        rc = pl_output_write_file(restore->folder, PL_BACKUP_MANIFEST, pl_buf_view(&manifest), why);
    pl_buf_deinit(&manifest);
    return rc;
}

static int make_backup(void *state, const char *folder, struct pl_reason *why)
{
    struct restore *restore = state;
    struct pl_disk disk = pl_disk_system();
    char stores[PATH_MAX];
    int rc = pl_path_format(stores, why, "%s/stores", folder);

    if (rc != 0)
        return rc;
    if (mkdir(stores, 0700) != 0)
        return pl_file_failed("create the folder", stores, why);
    restore->folder = folder;
    rc = pl_archive_replay_open(&disk, stores, (int64_t)restore->at_ms, &restore->replay, why);
    if (rc == 0)
        rc = replay_commits(restore, why);
    if (rc == 0)
        rc = write_backup(restore, why);
    pl_archive_replay_close(restore->replay);
    pl_folder_remove(stores);
    return rc;
}

/* ---- restoring -------------------------------------------------------------------------------------- */

/* The database is opened first, so that a wrong address does not show only after a long replay. */
static int restore_table(struct restore *restore, struct pl_reason *why)
{
    struct pl_transfer transfer = restore->options->transfer;
    struct pl_database db;
    char folder[PATH_MAX];
    int rc = pl_database_open(&db, &transfer.database, why);

    if (rc == 0)
        rc = pl_folder_make_temporary(folder, why);
    if (rc == 0) {
        transfer.path = folder;
        rc = make_backup(restore, folder, why);
        if (rc == 0)
            rc = pl_transfer_restore_table(&transfer, &db, why);
        pl_folder_remove(folder);
    }
    pl_database_close(&db);
    return rc;
}

int pl_archive_restore(const struct pl_archive_options *options, struct pl_timeline *timeline,
                       struct pl_reason *why)
{
    struct restore restore = { .options = options, .timeline = timeline };
    char moment[PL_TIMESTAMP_BYTES];
    int rc = choose(&restore, why);

    if (rc == 0)
        rc = options->transfer.table != NULL
                 ? restore_table(&restore, why)
                 : pl_transfer_restore_made(&options->transfer, make_backup, &restore, why);
    if (rc == 0) {
        pl_timestamp_format((int64_t)restore.at_ms, moment);
        pl_progress_note("the data is as of %s", moment);
    }
    pl_archive_commit_deinit(&restore.head);
    return rc;
}
