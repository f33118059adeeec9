/* SPDX-License-Identifier: MIT */
#include "lossy_disk.h"

#include "unit/support/test.h"

#include <sys/stat.h>
#include <unistd.h>

enum { SECTOR_BYTES = 512, FILES_MAX = 1024 };

static bool dies(struct lossy_disk *lossy)
{
    if (lossy->calls_left != UINT64_MAX && lossy->calls_left > 0)
        lossy->calls_left--;
    return lossy->calls_left == 0;
}

#define DIE(lossy, why)                                                                                      \
    if (dies(lossy))                                                                                         \
    return pl_reason_set(why, PL_EIO, "the power is gone")

#define FILL(lossy, why)                                                                                     \
    if ((lossy)->full)                                                                                       \
    return pl_reason_set(why, PL_EFULL, "the disk is full")

/* By descriptor, while that is open; 0: not known yet. Writes and syncs are most of a simulator's system calls. */
static uint64_t inodes[FILES_MAX];

static uint64_t inode_of(const struct pl_file *file)
{
    struct stat info;

    if (file->fd < FILES_MAX && inodes[file->fd] != 0)
        return inodes[file->fd];
    if (fstat(file->fd, &info) != 0)
        abort();
    if (file->fd < FILES_MAX)
        inodes[file->fd] = info.st_ino;
    return info.st_ino;
}

static int lossy_open(void *state, const char *path, int flags, struct pl_file **file, struct pl_reason *why)
{
    struct lossy_disk *lossy = state;

    DIE(lossy, why);
    return pl_disk_open(&lossy->below, path, flags, file, why);
}

static void lossy_close(void *state, struct pl_file *file)
{
    struct lossy_disk *lossy = state;

    for (struct lossy_write *write = lossy->writes; write != NULL; write = write->older)
        if (!write->owns_fd && write->fd == file->fd) {
            write->fd = dup(file->fd);
            write->owns_fd = true;
        }
    if (file->fd < FILES_MAX)
        inodes[file->fd] = 0;
    pl_disk_close(&lossy->below, file);
}

static int lossy_read(void *state, struct pl_file *file, void *to, size_t len, uint64_t offset, size_t *got,
                      struct pl_reason *why)
{
    struct lossy_disk *lossy = state;
    int rc;

    DIE(lossy, why);
    rc = pl_disk_read(&lossy->below, file, to, len, offset, got, why);
    for (size_t i = 0; rc == 0 && lossy->corrupt && i < *got; i++)
        if ((offset + i) % SECTOR_BYTES == 0)
            ((uint8_t *)to)[i] ^= 1;
    return rc;
}

static int lossy_write(void *state, struct pl_file *file, const void *from, size_t len, uint64_t offset,
                       struct pl_reason *why)
{
    struct lossy_disk *lossy = state;
    struct lossy_write *write = calloc(1, sizeof *write + len);
    int rc;

    if (write == NULL)
        abort();
    write->file = inode_of(file);
    write->fd = file->fd;
    write->offset = offset;
    write->len = len;
    if (pread(write->fd, write->before, len, (off_t)offset) < 0)
        abort();
    write->older = lossy->writes;
    lossy->writes = write;
    rc = pl_disk_write(&lossy->below, file, from, len, offset, why);
    DIE(lossy, why); /* how far it came is drawn when the power is back */
    return rc;
}

static void forget(struct lossy_write **at)
{
    struct lossy_write *write = *at;

    *at = write->older;
    if (write->owns_fd)
        close(write->fd);
    free(write);
}

static int lossy_sync(void *state, struct pl_file *file, struct pl_reason *why)
{
    struct lossy_disk *lossy = state;
    struct lossy_write **at = &lossy->writes;
    uint64_t inode = inode_of(file);

    DIE(lossy, why);
    while (*at != NULL)
        if ((*at)->file == inode)
            forget(at);
        else
            at = &(*at)->older;
    return 0;
}

static int lossy_truncate(void *state, struct pl_file *file, uint64_t len, struct pl_reason *why)
{
    struct lossy_disk *lossy = state;

    DIE(lossy, why);
    return pl_disk_truncate(&lossy->below, file, len, why);
}

static int lossy_allocate(void *state, struct pl_file *file, uint64_t from, uint64_t to, bool paced,
                          struct pl_reason *why)
{
    static const char zeros[32 << 10]; /* the system's disk would clear a megabyte each time */
    struct lossy_disk *lossy = state;
    int rc = 0;

    (void)paced;
    DIE(lossy, why);
    FILL(lossy, why);
    if (lossy->failing)
        return pl_reason_set(why, PL_EIO, "the disk fails");
    for (; from < to && rc == 0; from += sizeof zeros)
        rc = pl_disk_write(&lossy->below, file, zeros, to - from < sizeof zeros ? to - from : sizeof zeros,
                           from, why);
    return rc;
}

static int lossy_size(void *state, struct pl_file *file, uint64_t *bytes, struct pl_reason *why)
{
    struct lossy_disk *lossy = state;

    DIE(lossy, why);
    return pl_disk_size(&lossy->below, file, bytes, why);
}

static int lossy_lock(void *state, struct pl_file *file, struct pl_reason *why)
{
    struct lossy_disk *lossy = state;

    DIE(lossy, why);
    return pl_disk_lock(&lossy->below, file, why);
}

static int lossy_rename(void *state, const char *from, const char *to, struct pl_reason *why)
{
    struct lossy_disk *lossy = state;

    DIE(lossy, why);
    return pl_disk_rename(&lossy->below, from, to, why);
}

static int lossy_remove(void *state, const char *path, struct pl_reason *why)
{
    struct lossy_disk *lossy = state;

    DIE(lossy, why);
    return pl_disk_remove(&lossy->below, path, why);
}

static int lossy_make_dir(void *state, const char *path, struct pl_reason *why)
{
    struct lossy_disk *lossy = state;

    DIE(lossy, why);
    return pl_disk_make_dir(&lossy->below, path, why);
}

static int lossy_open_dir(void *state, const char *path, struct pl_file **dir, struct pl_reason *why)
{
    struct lossy_disk *lossy = state;

    DIE(lossy, why);
    return pl_disk_open_dir(&lossy->below, path, dir, why);
}

static int lossy_sync_names(void *state, struct pl_file *dir, struct pl_reason *why)
{
    (void)dir;
    DIE((struct lossy_disk *)state, why);
    return 0;
}

static int lossy_list(void *state, const char *path, struct pl_names *names, struct pl_reason *why)
{
    struct lossy_disk *lossy = state;

    DIE(lossy, why);
    return pl_disk_list(&lossy->below, path, names, why);
}

static int lossy_free_bytes(void *state, const char *path, uint64_t *bytes, struct pl_reason *why)
{
    struct lossy_disk *lossy = state;

    (void)path;
    DIE(lossy, why);
    *bytes = lossy->full ? 0 : UINT64_C(1) << 40;
    return 0;
}

void lossy_disk_init(struct lossy_disk *lossy, struct pl_disk below)
{
    *lossy = (struct lossy_disk){
        .disk = {
            .open = lossy_open,
            .close = lossy_close,
            .read = lossy_read,
            .write = lossy_write,
            .sync = lossy_sync,
            .truncate = lossy_truncate,
            .allocate = lossy_allocate,
            .size = lossy_size,
            .lock = lossy_lock,
            .rename = lossy_rename,
            .remove = lossy_remove,
            .make_dir = lossy_make_dir,
            .open_dir = lossy_open_dir,
            .sync_names = lossy_sync_names,
            .sync_all = lossy_sync_names,
            .list = lossy_list,
            .free_bytes = lossy_free_bytes,
            .state = lossy,
        },
        .below = below,
        .calls_left = UINT64_MAX,
    };
}

void lossy_disk_write_back(struct lossy_disk *lossy)
{
    while (lossy->writes != NULL)
        forget(&lossy->writes);
}

/* ---- when the power is back ------------------------------------------------------------------------- */

enum loss { LOSE_NOTHING, LOSE_ALL, LOSE_NEWEST, LOSE_SECTORS };

static void take_back(const struct lossy_write *write, uint64_t from, uint64_t len)
{
    if (pwrite(write->fd, write->before + from, len, (off_t)(write->offset + from)) != (ssize_t)len)
        abort();
}

/* True when some are left. */
static bool take_back_sectors(const struct lossy_write *write, uint64_t *random)
{
    bool taken = false, left = false;

    for (uint64_t at = 0; at < write->len;) {
        uint64_t len = SECTOR_BYTES - (write->offset + at) % SECTOR_BYTES;

        if (len > write->len - at)
            len = write->len - at;
        if (test_random(random) % 2 == 0) {
            take_back(write, at, len);
            taken = true;
        } else {
            left = true;
        }
        at += len;
    }
    return taken && left;
}

bool lossy_disk_revive(struct lossy_disk *lossy, uint64_t *random)
{
    bool torn = false;
    uint64_t drawn = test_random(random) % 8;
    enum loss loss = drawn < LOSE_SECTORS ? (enum loss)drawn : LOSE_SECTORS;

    while (lossy->writes != NULL) {
        if (loss == LOSE_NEWEST && test_random(random) % 3 == 0)
            loss = LOSE_NOTHING; /* all that is older is there */
        if (loss == LOSE_SECTORS)
            torn = take_back_sectors(lossy->writes, random) || torn;
        else if (loss != LOSE_NOTHING)
            take_back(lossy->writes, 0, lossy->writes->len);
        forget(&lossy->writes);
    }
    lossy->calls_left = UINT64_MAX;
    lossy->full = lossy->corrupt = lossy->failing = false;
    return torn;
}
