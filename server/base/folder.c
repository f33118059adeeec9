/* SPDX-License-Identifier: MIT */
#include "base/folder.h"

#include "base/owner.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <libgen.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define STAGING "perilune.unfinished"

int pl_file_failed(const char *verb, const char *path, struct pl_reason *why)
{
    int number = errno;

    return pl_reason_set(why, number == ENOENT ? PL_ENOTFOUND : PL_EIO, "cannot %s %s: %s", verb, path,
                         strerror(number));
}

int pl_path_format(char out[PATH_MAX], struct pl_reason *why, const char *format, ...)
{
    va_list args;
    int len;

    va_start(args, format);
    len = vsnprintf(out, PATH_MAX, format, args);
    va_end(args);
    return len < PATH_MAX ? 0 : pl_reason_set(why, PL_EINVALID, "the path %.100s... is too long", out);
}

/* A folder that may not be read cannot be synced, and some file systems sync no folders. */
int pl_file_sync_name(const char *path, struct pl_reason *why)
{
    char copy[PATH_MAX];
    int rc = pl_path_format(copy, why, "%s", path);
    int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return errno == EACCES ? rc : pl_file_failed("sync the folder of", path, why);
    if (fsync(fd) != 0 && errno != EINVAL)
        rc = pl_file_failed("sync the folder of", path, why);
    close(fd);
    return rc;
}

/* ---- new folders ------------------------------------------------------------------------------------ */

static int remove_entry(const char *path, const struct stat *stat, int type, struct FTW *walk)
{
    (void)stat;
    (void)type;
    (void)walk;
    return remove(path);
}

bool pl_folder_remove(const char *path)
{
    return nftw(path, remove_entry, 8, FTW_DEPTH | FTW_PHYS) == 0;
}

/* The next name that counts as a folder's content; NULL: none. */
static const char *next_name(DIR *dir)
{
    for (struct dirent *entry; (entry = readdir(dir)) != NULL;)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            strcmp(entry->d_name, "lost+found") != 0 && strcmp(entry->d_name, STAGING) != 0)
            return entry->d_name;
    return NULL;
}

static int check_empty(const char *path, struct pl_reason *why)
{
    DIR *dir = opendir(path);
    bool empty;

    if (dir == NULL)
        return pl_file_failed("read", path, why);
    empty = next_name(dir) == NULL;
    closedir(dir);
    return empty ? 0 : pl_reason_set(why, PL_EINUSE, "%s is not empty: name a new or an empty folder", path);
}

int pl_new_folder_open(struct pl_new_folder *folder, const char *path, struct pl_reason *why)
{
    int rc = pl_path_format(folder->staging, why, "%s/" STAGING, path);

    if (rc != 0)
        return rc;
    folder->path = path;
    folder->created = mkdir(path, 0700) == 0;
    if (!folder->created && errno != EEXIST && errno != ENOTDIR)
        return pl_file_failed("create the folder", path, why);
    folder->fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder->fd < 0 && errno == ENOTDIR)
        return pl_reason_set(why, PL_EINUSE, "%s is a file, or within one: name a new or an empty folder",
                             path);
    if (folder->fd < 0)
        return pl_file_failed("open the folder", path, why);
    if (flock(folder->fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        rc = pl_reason_set(why, PL_EINUSE, "another process is writing to %s", path);
    else
        rc = check_empty(path, why);
    if (rc != 0) {
        close(folder->fd);
        return rc;
    }
    pl_folder_remove(folder->staging);
    if (mkdir(folder->staging, 0700) != 0)
        return pl_new_folder_close(folder, pl_file_failed("write to", path, why), "", why);
    return 0;
}

static int move_up(const struct pl_new_folder *folder, DIR *staging, const char *name, struct pl_reason *why)
{
    if (renameat(dirfd(staging), name, folder->fd, name) != 0)
        return pl_file_failed("write to", folder->path, why);
    return pl_file_sync_name(folder->staging, why);
}

static int move_all_up(const struct pl_new_folder *folder, const char *last, struct pl_reason *why)
{
    DIR *staging = opendir(folder->staging);
    int rc = 0;

    if (staging == NULL)
        return pl_file_failed("read", folder->staging, why);
    for (const char *name; rc == 0 && (name = next_name(staging)) != NULL;)
        if (strcmp(name, last) != 0)
            rc = move_up(folder, staging, name, why);
    if (rc == 0)
        rc = move_up(folder, staging, last, why);
    closedir(staging);
    return rc == 0 && folder->created ? pl_file_sync_name(folder->path, why) : rc;
}

int pl_new_folder_close(struct pl_new_folder *folder, int rc, const char *last, struct pl_reason *why)
{
    if (rc == 0) {
        pl_owner_inherit_tree(folder->created ? folder->path : folder->staging);
        rc = move_all_up(folder, last, why);
    }
    pl_folder_remove(folder->staging);
    if (rc != 0 && folder->created)
        rmdir(folder->path);
    close(folder->fd);
    return rc;
}

bool pl_file_is_open_to_all(const char *path)
{
    struct stat info;

    return stat(path, &info) == 0 && S_ISREG(info.st_mode) && (info.st_mode & (S_IROTH | S_IWOTH)) != 0;
}
