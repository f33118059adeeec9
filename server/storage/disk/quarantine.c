/* SPDX-License-Identifier: MIT */
#include "storage/disk/quarantine.h"

#include "base/folder.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

#define KEPT      PL_DATADIR_DAMAGED
#define DISCARDED KEPT ".old"

enum { NEW_JOURNAL_BYTES = 256 << 20, STAT_BLOCK_BYTES = 512 };

/* In the order in which they are moved. */
static const struct {
    const char *name, *kept;
} parts[] = { { "format", KEPT "/format" },
              { "journal", KEPT "/journal" },
              { "data", KEPT "/data" },
              { "ring", KEPT "/ring" } };

enum { PART_COUNT = sizeof parts / sizeof parts[0] };

/* A path that is too long becomes empty, so that it names no other file. */
static const char *join(char out[PATH_MAX], const char *path, const char *name)
{
    return snprintf(out, PATH_MAX, "%s/%s", path, name) < PATH_MAX ? out : "";
}

/* True when in doubt. */
static bool exists(const char *path, const char *name)
{
    char full[PATH_MAX];
    struct stat info;

    return lstat(join(full, path, name), &info) == 0 || errno != ENOENT;
}

/* Of group 0. A store with sorted runs has holes where its items were. */
static uint64_t store_bytes(const struct pl_disk *disk, const char *path)
{
    char folder[PATH_MAX], full[PATH_MAX];
    struct pl_names names = { 0 };
    uint64_t bytes = 0;
    struct stat file;

    (void)pl_disk_list(disk, join(folder, path, "data"), &names, NULL);
    for (size_t i = 0; i < names.count; i++)
        if (pl_bytes_has_prefix(pl_str(names.names[i]), pl_str("0.mdb-piece")) &&
            stat(join(full, folder, names.names[i]), &file) == 0)
            bytes += (uint64_t)file.st_size;
    pl_names_deinit(&names);
    if (stat(join(full, folder, "0.mdb"), &file) != 0)
        return bytes;
    return bytes + (uint64_t)(bytes > 0 ? file.st_blocks * STAT_BLOCK_BYTES : file.st_size);
}

static int check_space(const struct pl_disk *disk, const char *path, struct pl_reason *why)
{
    uint64_t needed_bytes = NEW_JOURNAL_BYTES + store_bytes(disk, path), free_bytes;
    int rc = pl_disk_free_bytes(disk, path, &free_bytes, why);

    if (rc != 0 || free_bytes >= needed_bytes)
        return rc;
    return pl_reason_set(why, PL_EFULL, "%s has too little disk space for a second copy of the data", path);
}

int pl_quarantine_check(const struct pl_disk *disk, const char *path, struct pl_reason *why)
{
    struct stat dir, part;
    char full[PATH_MAX];

    if (stat(path, &dir) != 0 || !exists(path, "format"))
        return pl_reason_set(why, PL_ENOTFOUND, "there is no data directory at %s", path);
    for (size_t i = 0; i < PART_COUNT; i++) {
        if (exists(path, parts[i].kept))
            return pl_reason_set(why, PL_EINUSE, "%s/" KEPT " holds the files of an unfinished rebuild",
                                 path);
        if (lstat(join(full, path, parts[i].name), &part) == 0 &&
            (S_ISLNK(part.st_mode) || (S_ISDIR(part.st_mode) && part.st_dev != dir.st_dev)))
            return pl_reason_set(why, PL_ECONFIG, "%s/%s is a link or a mount point", path, parts[i].name);
    }
    return check_space(disk, path, why);
}

/* The caller closes `*file`, also after a failure. */
static int lock(const struct pl_disk *disk, const char *path, struct pl_file **file, struct pl_reason *why)
{
    char full[PATH_MAX];
    int rc = pl_disk_open(disk, join(full, path, "lock"), PL_DISK_WRITE | PL_DISK_CREATE, file, why);

    return rc != 0 ? rc : pl_disk_lock(disk, *file, why);
}

static int move_parts(const struct pl_disk *disk, const char *path, struct pl_reason *why)
{
    char from[PATH_MAX], to[PATH_MAX];
    int rc = 0;

    for (size_t i = 0; i < PART_COUNT && rc == 0; i++) {
        if (exists(path, parts[i].name))
            rc = pl_disk_rename(disk, join(from, path, parts[i].name), join(to, path, parts[i].kept), why);
        if (rc == 0)
            rc = pl_disk_sync_dir(disk, join(to, path, KEPT), why);
        if (rc == 0)
            rc = pl_disk_sync_dir(disk, path, why);
    }
    return rc;
}

int pl_quarantine_begin(const struct pl_disk *disk, const char *path, struct pl_reason *why)
{
    struct pl_file *file = NULL;
    char kept[PATH_MAX];
    int rc = lock(disk, path, &file, why);

    if (rc == 0)
        rc = pl_quarantine_check(disk, path, why);
    if (rc == 0 && !exists(path, KEPT))
        rc = pl_disk_make_dir(disk, join(kept, path, KEPT), why);
    if (rc == 0)
        rc = pl_disk_sync_dir(disk, path, why);
    if (rc == 0)
        rc = move_parts(disk, path, why);
    pl_disk_close(disk, file);
    return rc;
}

static int remove_discarded(const char *path, struct pl_reason *why)
{
    char full[PATH_MAX];

    if (pl_folder_remove(join(full, path, DISCARDED)))
        return 0;
    return pl_reason_set(why, PL_EIO, "removing %s/" DISCARDED ": %s", path, strerror(errno));
}

int pl_quarantine_resume(const struct pl_disk *disk, const char *path, struct pl_datadir_facts *former,
                         struct pl_reason *why)
{
    struct pl_file *file = NULL;
    char kept[PATH_MAX];
    struct stat info;
    int rc;

    *former = (struct pl_datadir_facts){ 0 };
    (void)remove_discarded(path, NULL); /* usually there is nothing to remove */
    if (stat(join(kept, path, KEPT "/format"), &info) != 0)
        return 0;
    rc = lock(disk, path, &file, why);
    if (rc == 0 && !exists(path, "format"))
        rc = move_parts(disk, path, why);
    pl_disk_close(disk, file);
    return rc != 0 ? rc : pl_datadir_look(disk, join(kept, path, KEPT), former, why);
}

/* Renamed first, so that a crash leaves nothing that looks like a usable copy. */
int pl_quarantine_discard(const struct pl_disk *disk, const char *path, struct pl_reason *why)
{
    char from[PATH_MAX], to[PATH_MAX];
    int rc = pl_disk_rename(disk, join(from, path, KEPT), join(to, path, DISCARDED), why);

    if (rc == 0)
        rc = pl_disk_sync_dir(disk, path, why);
    return rc != 0 ? rc : remove_discarded(path, why);
}

/* Hidden files hold no items, and empty folders `depth` levels down do not count. True when in doubt. */
static bool has_files(const struct pl_disk *disk, const char *path, const char *name, int depth)
{
    struct pl_names names = { 0 };
    char folder[PATH_MAX];
    bool has_any = pl_disk_list(disk, join(folder, path, name), &names, NULL) != 0;

    for (size_t i = 0; i < names.count && !has_any; i++)
        has_any =
            names.names[i][0] != '.' && (depth == 0 || has_files(disk, folder, names.names[i], depth - 1));
    pl_names_deinit(&names);
    return has_any;
}

bool pl_quarantine_has_replica(const struct pl_disk *disk, const char *path)
{
    return has_files(disk, path, KEPT "/data", 0) || has_files(disk, path, KEPT "/journal", 1);
}

int pl_quarantine_retain(const struct pl_disk *disk, const char *path, struct pl_reason *why)
{
    char folder[PATH_MAX], from[PATH_MAX], to[PATH_MAX];
    struct stat info;
    int rc = pl_path_format(folder, why, "%s/" PL_QUARANTINE_REMOVED, path);

    if (rc == 0 && !exists(path, PL_QUARANTINE_REMOVED))
        rc = pl_disk_make_dir(disk, folder, why);
    if (rc == 0)
        rc = pl_disk_sync_dir(disk, path, why);
    for (uint32_t number = 1; rc == 0; number++) {
        rc = pl_path_format(to, why, "%s/%u", folder, number);
        if (rc == 0 && lstat(to, &info) != 0)
            break;
    }
    if (rc == 0)
        rc = pl_disk_rename(disk, join(from, path, KEPT), to, why);
    if (rc == 0)
        rc = pl_disk_sync_dir(disk, folder, why);
    return rc != 0 ? rc : pl_disk_sync_dir(disk, path, why);
}

int pl_quarantine_erase(const struct pl_disk *disk, const char *path, struct pl_reason *why)
{
    char full[PATH_MAX];
    int rc = 0;

    if (exists(path, PL_DATADIR_NEIGHBOURS))
        rc = pl_disk_remove(disk, join(full, path, PL_DATADIR_NEIGHBOURS), why);
    if (rc == 0)
        rc = pl_quarantine_begin(disk, path, why);
    return rc != 0 ? rc : pl_quarantine_discard(disk, path, why);
}
