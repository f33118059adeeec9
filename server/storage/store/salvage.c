/* SPDX-License-Identifier: MIT */
#include "storage/store/salvage.h"

#include <stdlib.h>

#define KEPT_NAME "kept-checkpoint"

enum { KEPT_BYTES_MAX = 1024 };

static int read_kept(const struct pl_disk *disk, const char *path, struct pl_checkpoint_facts *facts,
                     struct pl_reason *why)
{
    char bytes[KEPT_BYTES_MAX];
    struct pl_reason failure;
    struct pl_file *file;
    size_t len;
    int rc = pl_disk_open(disk, path, PL_DISK_READ, &file, &failure);

    if (rc != 0)
        return rc == PL_ENOTFOUND ? rc : pl_reason_set(why, rc, "%s", failure.text);
    rc = pl_disk_read(disk, file, bytes, sizeof bytes, 0, &len, why);
    pl_disk_close(disk, file);
    return rc != 0 ? rc : pl_checkpoint_read(pl_bytes(bytes, len), facts, why);
}

static int keep_newest(const struct pl_disk *disk, const char *folder, const char *path,
                       struct pl_reason *why)
{
    char *fresh_path = pl_disk_join(folder, KEPT_NAME ".new");
    struct pl_buf payload = { 0 };
    int rc = fresh_path == NULL ? PL_ENOMEM
                                : pl_journal_find_last(disk, folder, PL_JOURNAL_CHECKPOINT, &payload, why);

    if (rc == 0)
        rc = pl_disk_replace(disk, folder, fresh_path, path, pl_buf_view(&payload), why);
    pl_buf_deinit(&payload);
    free(fresh_path);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* A record that an interrupted call has kept may be the only copy by now. */
static int keep_if_damaged(const struct pl_disk *disk, const char *folder, struct pl_reason *why)
{
    char *path = pl_disk_join(folder, KEPT_NAME);
    struct pl_checkpoint_facts facts;
    struct pl_journal_extent extent;
    int rc = path == NULL ? PL_ENOMEM : read_kept(disk, path, &facts, why);

    if (rc == PL_ENOTFOUND) {
        rc = pl_journal_verify(disk, folder, NULL, NULL, &extent, why);
        if (rc == PL_ECORRUPT)
            rc = keep_newest(disk, folder, path, why);
    }
    free(path);
    return rc;
}

static int note_checkpoint(void *facts, const struct pl_journal_record *record)
{
    return record->kind == PL_JOURNAL_CHECKPOINT ? pl_checkpoint_read(record->payload, facts, NULL) : 0;
}

int pl_salvage_would_tear(const struct pl_disk *disk, const char *folder, struct pl_checkpoint_facts *newest,
                          struct pl_reason *why)
{
    struct pl_checkpoint_facts sound = { 0 };
    struct pl_journal_extent extent;
    struct pl_buf payload = { 0 };
    int rc = pl_journal_verify(disk, folder, note_checkpoint, &sound, &extent, why);

    if (rc != PL_ECORRUPT)
        return rc == PL_ENOTFOUND ? 0 : rc;
    rc = pl_journal_find_last(disk, folder, PL_JOURNAL_CHECKPOINT, &payload, why);
    if (rc == 0)
        rc = pl_checkpoint_read(pl_buf_view(&payload), newest, why);
    pl_buf_deinit(&payload);
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    return newest->is_partial && sound.txn_id < newest->txn_id;
}

static int put_back(const struct pl_disk *disk, const char *folder, struct pl_checkpoint_facts *kept,
                    struct pl_reason *why)
{
    struct pl_checkpoint_facts last = { 0 };
    struct pl_buf payload = { 0 };
    struct pl_journal *journal;
    int rc = pl_journal_open(folder, &(struct pl_journal_options){ .disk = disk }, note_checkpoint, &last,
                             &journal, why);

    if (rc != 0)
        return rc;
    if (kept->replay_from > pl_journal_end(journal))
        kept->replay_from = pl_journal_end(journal);
    pl_checkpoint_write(kept, &payload);
    rc = pl_buf_status(&payload);
    if (rc == 0 && last.txn_id < kept->txn_id)
        rc = pl_checkpoint_append(journal, pl_buf_view(&payload), PL_JOURNAL_SALVAGED, why);
    pl_buf_deinit(&payload);
    pl_journal_close(journal);
    return rc;
}

bool pl_salvage_is_unfinished(const struct pl_disk *disk, const char *folder)
{
    char *path = pl_disk_join(folder, KEPT_NAME);
    struct pl_file *file = NULL;
    bool is_kept = path != NULL && pl_disk_open(disk, path, PL_DISK_READ, &file, NULL) == 0;

    pl_disk_close(disk, file);
    free(path);
    return is_kept;
}

int pl_salvage_finish(const struct pl_disk *disk, const char *folder, struct pl_reason *why)
{
    char *path = pl_disk_join(folder, KEPT_NAME);
    struct pl_checkpoint_facts facts = { 0 };
    int rc = path == NULL ? PL_ENOMEM : read_kept(disk, path, &facts, why);

    if (rc == 0)
        rc = put_back(disk, folder, &facts, why);
    if (rc == 0)
        rc = pl_disk_remove(disk, path, why);
    free(path);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

int pl_salvage(const struct pl_disk *disk, const char *folder, uint64_t *end, struct pl_reason *why)
{
    int rc = keep_if_damaged(disk, folder, why);

    if (rc == 0)
        rc = pl_journal_cut(disk, folder, end, why);
    return rc == 0 ? pl_salvage_finish(disk, folder, why) : rc;
}
