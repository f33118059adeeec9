/* SPDX-License-Identifier: MIT */
#include "storage/journal/journal_durable.h"

#include "storage/disk/disk_memory.h"
#include "storage/disk/xxh3.h"

#include <stdlib.h>

#define FILE_NAME "durable"

enum { AT_IDENTITY = 0, AT_POSITION = 8, AT_CHECKSUM = 16, FILE_BYTES = 24 };

/* The message of an expected failure must not stay in `why`, where it would explain a later one. */
static int report_unless(bool is_expected, int rc, const struct pl_reason *failure, struct pl_reason *why)
{
    if (rc == 0 || is_expected)
        return 0;
    return failure->text[0] == '\0' ? rc : pl_reason_set(why, rc, "%s", failure->text);
}

static int open_file(const struct pl_journal_files *files, int flags, struct pl_file **file,
                     struct pl_reason *why)
{
    char *path = pl_disk_join(files->dir, FILE_NAME);
    int rc = path == NULL ? PL_ENOMEM : pl_disk_open(files->disk, path, flags, file, why);

    free(path);
    return rc;
}

int pl_journal_durable_read(const struct pl_journal_files *files, struct pl_journal_durable_facts *facts,
                            struct pl_reason *why)
{
    struct pl_reason failure = { 0 };
    struct pl_file *file = NULL;
    char bytes[FILE_BYTES];
    size_t got = 0;
    int rc = open_file(files, PL_DISK_READ, &file, &failure);

    if (rc == 0)
        rc = pl_disk_read(files->disk, file, bytes, sizeof bytes, 0, &got, &failure);
    pl_disk_close(files->disk, file);
    *facts = (struct pl_journal_durable_facts){ 0 };
    if (rc == 0 && got == sizeof bytes &&
        pl_get_le64(bytes + AT_CHECKSUM) == XXH3_64bits(bytes, AT_CHECKSUM)) {
        facts->identity = pl_get_le64(bytes + AT_IDENTITY);
        facts->position = pl_get_le64(bytes + AT_POSITION);
    }
    if (rc == PL_EIO)
        return pl_reason_set(why, rc, "%s. This file holds no data: delete it if it is damaged",
                             failure.text);
    return report_unless(rc == PL_ENOTFOUND, rc, &failure, why);
}

int pl_journal_durable_open(const struct pl_journal_files *files, struct pl_journal_durable_file *durable,
                            struct pl_reason *why)
{
    struct pl_reason failure = { 0 };
    int rc;

    if (pl_disk_is_memory(files->disk))
        return 0;
    rc = open_file(files, PL_DISK_WRITE | PL_DISK_CREATE, &durable->file, &failure);
    /* A read-only disk does not create the file, and so does not find it. */
    return report_unless(rc == PL_EFULL || rc == PL_ENOTFOUND, rc, &failure, why);
}

static int write_position(const struct pl_journal_files *files, struct pl_file *file, uint64_t position,
                          struct pl_reason *why)
{
    char bytes[FILE_BYTES];

    pl_put_le64(bytes + AT_IDENTITY, files->identity);
    pl_put_le64(bytes + AT_POSITION, position);
    pl_put_le64(bytes + AT_CHECKSUM, XXH3_64bits(bytes, AT_CHECKSUM));
    return pl_disk_write(files->disk, file, bytes, sizeof bytes, 0, why);
}

/* The disk may have room for the file by now. If it has none, the file stays closed for the next attempt. */
static int open_late(const struct pl_journal_files *files, struct pl_journal_durable_file *durable,
                     struct pl_reason *why)
{
    struct pl_reason failure = { 0 };
    int rc;

    (void)pl_journal_durable_open(files, durable, NULL);
    if (durable->file == NULL)
        return 0;
    rc = pl_disk_sync_names(files->disk, files->names, &failure);
    if (rc != 0)
        pl_journal_durable_close(files, durable);
    return report_unless(rc == PL_EFULL, rc, &failure, why);
}

int pl_journal_durable_write(const struct pl_journal_files *files, struct pl_journal_durable_file *durable,
                             uint64_t position, bool must_sync, struct pl_reason *why)
{
    struct pl_reason failure;
    int rc = durable->file == NULL && must_sync ? open_late(files, durable, why) : 0;

    if (durable->file == NULL || position == durable->synced)
        return rc;
    failure.text[0] = '\0';
    rc = write_position(files, durable->file, position, &failure);
    if (rc == 0)
        durable->written = position;
    if (rc == 0 && must_sync)
        rc = pl_disk_sync(files->disk, durable->file, &failure);
    if (rc == 0 && must_sync)
        durable->synced = position;
    return report_unless(rc == PL_EFULL, rc, &failure, why);
}

void pl_journal_durable_close(const struct pl_journal_files *files, struct pl_journal_durable_file *durable)
{
    if (durable->written != durable->synced)
        (void)pl_disk_sync(files->disk, durable->file, NULL); /* a failure leaves an earlier position */
    pl_disk_close(files->disk, durable->file);
    *durable = (struct pl_journal_durable_file){ 0 };
}

int pl_journal_durable_remove(const struct pl_journal_files *files, struct pl_reason *why)
{
    char *path = pl_disk_join(files->dir, FILE_NAME);
    struct pl_reason failure = { 0 };
    int rc = path == NULL ? PL_ENOMEM : pl_disk_remove(files->disk, path, &failure);

    free(path);
    if (rc == 0)
        rc = pl_disk_sync_names(files->disk, files->names, &failure);
    return report_unless(rc == PL_ENOTFOUND, rc, &failure, why);
}
