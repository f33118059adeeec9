/* SPDX-License-Identifier: MIT */
#include "storage/disk/disk.h"

#include <stdlib.h>

/* Each call goes to the disk below, which is `state`, or gets the answer of a full disk: see pl_disk_read_only(). */

static int refuse(const char *path, struct pl_reason *why)
{
    return pl_reason_set(why, PL_EFULL, "%s would have to be changed, and it cannot be written to", path);
}

static int read_only_open(void *state, const char *path, int flags, struct pl_file **file,
                          struct pl_reason *why)
{
    (void)flags;
    return pl_disk_open(state, path, PL_DISK_READ, file, why);
}

static void read_only_close(void *state, struct pl_file *file)
{
    pl_disk_close(state, file);
}

static int read_only_read(void *state, struct pl_file *file, void *to, size_t len, uint64_t offset,
                          size_t *got, struct pl_reason *why)
{
    return pl_disk_read(state, file, to, len, offset, got, why);
}

/* Writing the same bytes again succeeds even though the disk is read-only. */
static int read_only_write(void *state, struct pl_file *file, const void *from, size_t len, uint64_t offset,
                           struct pl_reason *why)
{
    char *there = malloc(len);
    size_t got = 0;
    int rc = there == NULL ? PL_ENOMEM : pl_disk_read(state, file, there, len, offset, &got, why);

    if (rc == 0 && (got != len || memcmp(there, from, len) != 0))
        rc = refuse(file->path, why);
    free(there);
    return rc;
}

static int read_only_sync(void *state, struct pl_file *file, struct pl_reason *why)
{
    (void)state;
    (void)file;
    (void)why;
    return 0;
}

static int read_only_truncate(void *state, struct pl_file *file, uint64_t len, struct pl_reason *why)
{
    uint64_t bytes;
    int rc = pl_disk_size(state, file, &bytes, why);

    return rc != 0 ? rc : bytes == len ? 0 : refuse(file->path, why);
}

static int read_only_allocate(void *state, struct pl_file *file, uint64_t from, uint64_t to, bool paced,
                              struct pl_reason *why)
{
    (void)state;
    (void)from;
    (void)to;
    (void)paced;
    return refuse(file->path, why);
}

static int read_only_size(void *state, struct pl_file *file, uint64_t *bytes, struct pl_reason *why)
{
    return pl_disk_size(state, file, bytes, why);
}

static int read_only_lock(void *state, struct pl_file *file, struct pl_reason *why)
{
    return pl_disk_lock(state, file, why);
}

static int read_only_rename(void *state, const char *from, const char *to, struct pl_reason *why)
{
    (void)state;
    (void)to;
    return refuse(from, why);
}

/* A start removes files that are no longer needed. On a read-only disk they can stay. */
static int read_only_remove(void *state, const char *path, struct pl_reason *why)
{
    (void)state;
    (void)path;
    (void)why;
    return 0;
}

static int read_only_open_dir(void *state, const char *path, struct pl_file **dir, struct pl_reason *why)
{
    return pl_disk_open_dir(state, path, dir, why);
}

static int read_only_make_dir(void *state, const char *path, struct pl_reason *why)
{
    struct pl_file *there;
    int rc = pl_disk_open_dir(state, path, &there, NULL);

    if (rc != 0)
        return rc == PL_ENOTFOUND
                   ? pl_reason_set(
                         why, PL_EFULL,
                         "%s would have to be changed, and it cannot be written to: the folder is missing",
                         path)
                   : refuse(path, why);
    pl_disk_close(state, there);
    return PL_EINUSE;
}

static int read_only_list(void *state, const char *path, struct pl_names *names, struct pl_reason *why)
{
    return pl_disk_list(state, path, names, why);
}

static int read_only_free_bytes(void *state, const char *path, uint64_t *bytes, struct pl_reason *why)
{
    (void)state;
    (void)path;
    (void)why;
    *bytes = 0;
    return 0;
}

struct pl_disk pl_disk_read_only(struct pl_disk *below)
{
    return (struct pl_disk){
        .open = read_only_open,
        .close = read_only_close,
        .read = read_only_read,
        .write = read_only_write,
        .sync = read_only_sync,
        .truncate = read_only_truncate,
        .allocate = read_only_allocate,
        .size = read_only_size,
        .lock = read_only_lock,
        .rename = read_only_rename,
        .remove = read_only_remove,
        .make_dir = read_only_make_dir,
        .open_dir = read_only_open_dir,
        .sync_names = read_only_sync,
        .sync_all = read_only_sync,
        .list = read_only_list,
        .free_bytes = read_only_free_bytes,
        .state = below,
    };
}
