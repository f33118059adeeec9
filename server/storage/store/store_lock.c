/* SPDX-License-Identifier: MIT */
#include "storage/store/store_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

/*
 * LMDB writes its lock file (PATH-lock) through a mapping. When the disk has no room, such a write ends the
 * process with SIGBUS. That can happen at the first write and, on a file system that copies changed blocks,
 * at any later one. No other process needs this file, because the data directory has its own lock. So it is
 * kept in memory, and PATH-lock is a link to it only while LMDB opens it.
 *
 * Where such memory, /proc or links are missing, the file is on the disk, with its blocks allocated before.
 */
enum { LOCK_BYTES = 64 << 10, TARGET_BYTES = 64 }; /* for 1,000 readers; a server has about 60 */

static bool is_same_file(const char *path, int fd)
{
    struct stat there, ours;

    return stat(path, &there) == 0 && fstat(fd, &ours) == 0 && there.st_dev == ours.st_dev &&
           there.st_ino == ours.st_ino;
}

/* The name has this process's number, so a link that a crash leaves leads nowhere. */
static bool link_to(int fd, const char *path)
{
    char target[TARGET_BYTES], beside[PATH_MAX];

    snprintf(target, sizeof target, "/proc/%ld/fd/%d", (long)getpid(), fd);
    if (!is_same_file(target, fd) || snprintf(beside, sizeof beside, "%s.new", path) >= PATH_MAX)
        return false;
    (void)unlink(beside);
    if (symlink(target, beside) != 0)
        return false;
    if (rename(beside, path) == 0)
        return true;
    (void)unlink(beside);
    return false;
}

/* 0 or an errno. */
static int allocate(const char *path)
{
    int fd, rc;

    (void)unlink(path); /* it may be a link that a crash has left */
    fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return errno;
    rc = fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, LOCK_BYTES) == 0 || errno == EOPNOTSUPP || errno == ENOSYS
             ? 0
             : errno;
    close(fd);
    return rc;
}

int pl_store_lock_prepare(struct pl_store_lock *lock, const char *store_path)
{
    int rc = 0;

    *lock = (struct pl_store_lock){ .fd = -1, .path = malloc(strlen(store_path) + sizeof "-lock") };
    if (lock->path == NULL)
        return ENOMEM;
    sprintf(lock->path, "%s-lock", store_path);
    lock->fd = memfd_create("perilune-lock", MFD_CLOEXEC);
    if (lock->fd >= 0 && link_to(lock->fd, lock->path))
        return 0;
    if (lock->fd >= 0)
        close(lock->fd);
    lock->fd = -1;
    rc = allocate(lock->path);
    if (rc != 0)
        free(lock->path);
    return rc;
}

void pl_store_lock_release(struct pl_store_lock *lock)
{
    if (lock->fd >= 0) {
        (void)unlink(lock->path);
        close(lock->fd);
    }
    free(lock->path);
}
