/* SPDX-License-Identifier: MIT */
#include "storage/store/store.h"

#include <errno.h>
#include <fcntl.h>
#include <lmdb.h>
#include <sys/mman.h>
#include <unistd.h>

#include "scratch_tree.h"
#include "test.h"

/* What the system refuses: each is the errno of all calls of its name, or 0. */
static struct {
    int memfd_create, symlink, fallocate;
    bool growth;
} refused;

int __real_memfd_create(const char *name, unsigned flags);
int __wrap_memfd_create(const char *name, unsigned flags);
int __real_symlink(const char *target, const char *path);
int __wrap_symlink(const char *target, const char *path);
int __real_fallocate(int fd, int mode, off_t offset, off_t len);
int __wrap_fallocate(int fd, int mode, off_t offset, off_t len);
int __real_mdb_env_set_mapsize(MDB_env *env, size_t bytes);
int __wrap_mdb_env_set_mapsize(MDB_env *env, size_t bytes);

static int fail_with(int number)
{
    errno = number;
    return -1;
}

int __wrap_memfd_create(const char *name, unsigned flags)
{
    return refused.memfd_create != 0 ? fail_with(refused.memfd_create) : __real_memfd_create(name, flags);
}

int __wrap_symlink(const char *target, const char *path)
{
    return refused.symlink != 0 ? fail_with(refused.symlink) : __real_symlink(target, path);
}

int __wrap_fallocate(int fd, int mode, off_t offset, off_t len)
{
    return refused.fallocate != 0 ? fail_with(refused.fallocate) : __real_fallocate(fd, mode, offset, len);
}

/* More than any machine has, so that LMDB itself fails, after it has given the old map back. */
int __wrap_mdb_env_set_mapsize(MDB_env *env, size_t bytes)
{
    return __real_mdb_env_set_mapsize(env, refused.growth ? (size_t)1 << 62 : bytes);
}

static struct pl_reason why;

static int open_store(const char *path, struct pl_store **store)
{
    struct pl_store_options options = { .create = true, .map_bytes = 1 << 20, .map_bytes_max = 64 << 20 };

    why.text[0] = '\0';
    return pl_store_open(path, &options, store, &why);
}

/* Writes and reads, and counts what lies beside the file: LMDB's lock file, when it is on the disk. */
static int use(struct pl_store *store, const char *path)
{
    char lock_path[PATH_MAX + 8];
    struct pl_reader *reader;
    struct pl_bytes found;
    struct pl_txn *txn;

    CHECK(pl_txn_begin(store, &txn) == 0);
    CHECK(pl_txn_put(txn, pl_str("a"), pl_str("1")) == 0 && pl_txn_commit(txn) == 0);
    CHECK(pl_reader_open(store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0);
    CHECK(pl_txn_get(txn, pl_str("a"), &found) == 0 && pl_bytes_equal(found, pl_str("1")));
    pl_reader_close(reader);
    snprintf(lock_path, sizeof lock_path, "%s-lock", path);
    return access(lock_path, F_OK) == 0;
}

static void what_is_written_through_a_mapping_lies_in_memory(void)
{
    const char *path = scratch_fresh("memory");
    struct pl_store *store;

    CHECK(open_store(path, &store) == 0 && use(store, path) == 0);
    pl_store_close(store);
}

/* The disk has no symbolic links, or the system no such memory. */
static void else_the_lock_file_lies_on_the_disk_and_has_its_room(void)
{
    const char *path = scratch_fresh("disk");
    struct pl_store *store;

    for (int i = 0; i < 2; i++) {
        refused.memfd_create = i == 0 ? ENOSYS : 0;
        refused.symlink = i == 0 ? 0 : EPERM;
        CHECK(open_store(path, &store) == 0 && use(store, path) == 1);
        pl_store_close(store);
        refused.fallocate = ENOSPC;
        CHECK(open_store(path, &store) == PL_EFULL && strstr(why.text, "No space left") != NULL);
        refused.fallocate = EOPNOTSUPP;
        CHECK(open_store(path, &store) == 0 && use(store, path) == 1);
        pl_store_close(store);
        refused.fallocate = 0;
    }
    refused.symlink = 0;
    CHECK(open_store(path, &store) == 0 && use(store, path) == 0);
    pl_store_close(store);
}

/* A link whose process is gone may lead to a file of ours by now: it is not followed. */
static void a_link_that_a_crash_left_is_not_followed(void)
{
    char path[PATH_MAX], lock_path[PATH_MAX + 8], target[PATH_MAX];
    struct pl_store *store;
    char byte = 0;
    int fd;

    snprintf(path, sizeof path, "%s", scratch_fresh("left"));
    snprintf(lock_path, sizeof lock_path, "%s-lock", path);
    snprintf(target, sizeof target, "%s", scratch_fresh("precious"));
    fd = open(target, O_RDWR | O_CREAT, 0600);
    CHECK(fd >= 0 && write(fd, "x", 1) == 1);
    for (int i = 0; i < 2; i++) {
        CHECK(symlink(target, lock_path) == 0);
        refused.memfd_create = i == 0 ? 0 : ENOSYS;
        CHECK(open_store(path, &store) == 0);
        use(store, path);
        pl_store_close(store);
    }
    refused.memfd_create = 0;
    CHECK(lseek(fd, 0, SEEK_END) == 1 && pread(fd, &byte, 1, 0) == 1 && byte == 'x');
    close(fd);
}

static void a_map_that_is_lost_while_it_grows_ends_the_store_and_not_the_process(void)
{
    struct pl_store *store;
    struct pl_reader *reader;
    struct pl_store_room room;
    struct pl_txn *txn;

    CHECK(open_store(scratch_fresh("lost"), &store) == 0);
    CHECK(pl_reader_open(store, &reader) == 0);
    refused.growth = true;
    CHECK(pl_store_grow(store) == PL_EIO);
    refused.growth = false;
    CHECK(pl_reader_renew(reader, &txn) == PL_EIO);
    CHECK(pl_txn_begin(store, &txn) == PL_EIO);
    CHECK(pl_store_room(store, &room) == PL_EIO && pl_store_grow(store) == PL_EIO);
    pl_reader_close(reader);
    pl_store_close(store);
}

int main(void)
{
    RUN(what_is_written_through_a_mapping_lies_in_memory);
    RUN(else_the_lock_file_lies_on_the_disk_and_has_its_room);
    RUN(a_link_that_a_crash_left_is_not_followed);
    RUN(a_map_that_is_lost_while_it_grows_ends_the_store_and_not_the_process);
    return test_summary();
}
