/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_DISK_DISK_H
#define PL_STORAGE_DISK_DISK_H

#include "base/bytes.h"
#include "base/error.h"

/**
 * The disk, as a table of functions. The journal, the data directory and the checkpoints reach files only
 * through it. So a test can make any call fail, and a simulator can lose what was never synced.
 *
 * Every call waits for the disk, so it runs on a worker or before the server has started, never on a loop.
 * Failures are PL_EIO, PL_EFULL, PL_ENOTFOUND, PL_ENOMEM, and those that single calls name; `why` (may be
 * NULL) then names the path. A call may be made from any thread, but one file belongs to one thread at a
 * time.
 */

/** An open file. The fields are for the disk that made it. Others may only read `path`, for their sentences. */
struct pl_file {
    char *path;
    int fd;
};

/** Names in a directory, without "." and "..", in byte order. Zeroed memory is an empty list. */
struct pl_names {
    char **names;
    size_t count;
};

enum pl_disk_open_flags {
    PL_DISK_READ = 0,      /* reading is always allowed */
    PL_DISK_WRITE = 1,     /* and writing */
    PL_DISK_CREATE = 2,    /* make it (mode 0600) when it is missing */
    PL_DISK_EXCLUSIVE = 4, /* with CREATE: PL_EINUSE when it exists already */
};

struct pl_disk {
    int (*open)(void *state, const char *path, int flags, struct pl_file **file, struct pl_reason *why);
    void (*close)(void *state, struct pl_file *file);
    int (*read)(void *state, struct pl_file *file, void *to, size_t len, uint64_t offset, size_t *got,
                struct pl_reason *why);
    int (*write)(void *state, struct pl_file *file, const void *from, size_t len, uint64_t offset,
                 struct pl_reason *why);
    int (*sync)(void *state, struct pl_file *file, struct pl_reason *why);
    int (*truncate)(void *state, struct pl_file *file, uint64_t len, struct pl_reason *why);
    int (*allocate)(void *state, struct pl_file *file, uint64_t from, uint64_t to, bool paced,
                    struct pl_reason *why);
    int (*size)(void *state, struct pl_file *file, uint64_t *bytes, struct pl_reason *why);
    int (*lock)(void *state, struct pl_file *file, struct pl_reason *why);
    int (*rename)(void *state, const char *from, const char *to, struct pl_reason *why);
    int (*remove)(void *state, const char *path, struct pl_reason *why);
    int (*make_dir)(void *state, const char *path, struct pl_reason *why);
    int (*open_dir)(void *state, const char *path, struct pl_file **dir, struct pl_reason *why);
    int (*sync_names)(void *state, struct pl_file *dir, struct pl_reason *why);
    int (*sync_all)(void *state, struct pl_file *dir, struct pl_reason *why);
    int (*list)(void *state, const char *path, struct pl_names *names, struct pl_reason *why);
    int (*free_bytes)(void *state, const char *path, uint64_t *bytes, struct pl_reason *why);
    /** Let LMDB open the file by its path, and create it if it is missing. NULL: the machine's files need nothing. */
    int (*expose)(void *state, const char *path, struct pl_reason *why);
    void *state;
    uint32_t fork_generation; /* of the process that it is bound to (disk_fork.h); 0: none */
};

/** The machine's own disk. */
struct pl_disk pl_disk_system(void);

/**
 * A read-only disk, for a directory that cannot be written to: a backup, a snapshot. Any change is refused as
 * by a full disk (PL_EFULL), which all callers must handle anyway. Writing bytes that are there already
 * succeeds. `below` is kept, and must outlive it.
 */
struct pl_disk pl_disk_read_only(struct pl_disk *below);

/** `flags` are pl_disk_open_flags. The caller owns the file until pl_disk_close(). */
int pl_disk_open(const struct pl_disk *disk, const char *path, int flags, struct pl_file **file,
                 struct pl_reason *why);

/** Makes nothing durable: sync first. NULL is allowed and does nothing. */
void pl_disk_close(const struct pl_disk *disk, struct pl_file *file);

/**
 * Up to `len` bytes; fewer only when the file ends, and then `*got` (may be NULL: fewer is PL_EIO) says how
 * many.
 */
int pl_disk_read(const struct pl_disk *disk, struct pl_file *file, void *to, size_t len, uint64_t offset,
                 size_t *got, struct pl_reason *why);

/** Write all of it or return an error. After an error any part may have been written. */
int pl_disk_write(const struct pl_disk *disk, struct pl_file *file, const void *from, size_t len,
                  uint64_t offset, struct pl_reason *why);

/**
 * Make contents and length durable (not the name: pl_disk_sync_dir()). After a failure nobody knows what the
 * disk has, and a second call may report a false success: never try again.
 */
int pl_disk_sync(const struct pl_disk *disk, struct pl_file *file, struct pl_reason *why);

/**
 * sync_file_range() with `flags` for all of a real file. It spreads the work of a later sync, and makes nothing durable. So a
 * file system that lacks the call is no failure. False: see errno.
 */
bool pl_disk_write_back(int fd, unsigned flags);

int pl_disk_truncate(const struct pl_disk *disk, struct pl_file *file, uint64_t len, struct pl_reason *why);

/**
 * Fill [from, to) with zeros that are really written, and durable on return. A later sync of data there has
 * no metadata to write. With `paced` it works in chunks and rests after each as long as that took, so that
 * other syncs are not delayed.
 */
int pl_disk_allocate(const struct pl_disk *disk, struct pl_file *file, uint64_t from, uint64_t to, bool paced,
                     struct pl_reason *why);

int pl_disk_size(const struct pl_disk *disk, struct pl_file *file, uint64_t *bytes, struct pl_reason *why);

/**
 * Lock the file for this process until it is closed. PL_ELOCKED when it is locked already, by this process or
 * another.
 */
int pl_disk_lock(const struct pl_disk *disk, struct pl_file *file, struct pl_reason *why);

/** Replaces `to`. Durable only after pl_disk_sync_dir(). */
int pl_disk_rename(const struct pl_disk *disk, const char *from, const char *to, struct pl_reason *why);

int pl_disk_remove(const struct pl_disk *disk, const char *path, struct pl_reason *why);

/** Mode 0700. PL_EINUSE when the name exists already. */
int pl_disk_make_dir(const struct pl_disk *disk, const char *path, struct pl_reason *why);

/**
 * Open a directory, to sync the names in it. Code that does this while the server runs opens the directory
 * once, at the start. Otherwise a lack of descriptors would look like a failed disk. The caller owns it until
 * pl_disk_close().
 */
int pl_disk_open_dir(const struct pl_disk *disk, const char *path, struct pl_file **dir,
                     struct pl_reason *why);

/** The names in the directory become durable. A failure is as final as pl_disk_sync()'s. */
int pl_disk_sync_names(const struct pl_disk *disk, struct pl_file *dir, struct pl_reason *why);

/** Make everything on the file system that holds `dir` durable: for names in a directory that cannot be opened. */
int pl_disk_sync_all(const struct pl_disk *disk, struct pl_file *dir, struct pl_reason *why);

/** pl_disk_open_dir(), pl_disk_sync_names() and pl_disk_close() in one call: for the start. */
int pl_disk_sync_dir(const struct pl_disk *disk, const char *path, struct pl_reason *why);

/** Write the file `path` in `folder` durably, by way of `fresh_path`. A crash leaves either all its old contents or all the new ones. */
int pl_disk_replace(const struct pl_disk *disk, const char *folder, const char *fresh_path, const char *path,
                    struct pl_bytes contents, struct pl_reason *why);

/** The caller frees `names` with pl_names_deinit(). Unchanged on failure. */
int pl_disk_list(const struct pl_disk *disk, const char *path, struct pl_names *names, struct pl_reason *why);

/** The free bytes that this process may use on the file system that holds `path`. */
int pl_disk_free_bytes(const struct pl_disk *disk, const char *path, uint64_t *bytes, struct pl_reason *why);
/** The size of the real file system that has `path`; 0: not known. */
uint64_t pl_disk_size_bytes(const char *path);

/** Append a copy of `name`, unless it is "." or "..". PL_ENOMEM. */
int pl_names_add(struct pl_names *names, const char *name);
void pl_names_sort(struct pl_names *names);
void pl_names_deinit(struct pl_names *names);

/** `dir/name` in memory that the caller frees with free(), or NULL. */
char *pl_disk_join(const char *dir, const char *name);

#endif
