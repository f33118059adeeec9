/* SPDX-License-Identifier: MIT */
#include "storage/store/store_internal.h"

#include "storage/disk/disk_memory.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* How full a store is, and which readers keep old pages in use. */

#define RESERVE_DEFAULT (UINT64_C(256) << 20)

enum {
    HEADROOM_MIN_BYTES = 1 << 20,
    DELETES_SHARE = 8, /* of the file: the headroom for the pages that deletes copy */
    DELETES_MAX_BYTES = 32 << 20,
    FREE_SHARE = 8, /* of the disk's free space: the largest headroom */
    STAT_BLOCK_BYTES = 512,
};

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* The journal's next segment, and some writes. */
enum { WRITERS_BYTES = 80 << 20 };

static uint64_t without(uint64_t bytes, uint64_t part)
{
    return bytes - smaller(part, bytes);
}

static bool count_free_pages(void *pages, const MDB_val *key, const MDB_val *entry)
{
    (void)key;
    if (entry->mv_size >= sizeof(size_t))
        *(uint64_t *)pages += pl_get_le64(entry->mv_data);
    return true;
}

/* Pages that deletes gave back, and that no reader sees any more or will see much longer. */
static uint64_t free_list_bytes(struct pl_store *store)
{
    uint64_t pages = 0;

    (void)pl_store_each_free(store, count_free_pages, &pages);
    return pages * store->page_bytes;
}

static uint64_t reserve_bytes(const struct pl_store *store, const struct statvfs *disk)
{
    uint64_t share = (uint64_t)disk->f_blocks * disk->f_frsize / 16;

    if (store->disk_reserve_bytes != 0)
        return store->disk_reserve_bytes;
    return disk->f_blocks == 0 ? HEADROOM_MIN_BYTES : smaller(share, RESERVE_DEFAULT);
}

/* A file system in memory that has no limit reports no blocks at all. */
static uint64_t free_bytes_of(const struct statvfs *disk, uint64_t file_bytes)
{
    return disk->f_blocks != 0 ? (uint64_t)disk->f_bavail * disk->f_frsize : pl_disk_memory_room(file_bytes);
}

static uint64_t tree_bytes(struct pl_store *store)
{
    MDB_stat tree;

    if (mdb_env_stat(store->env, &tree) != 0)
        return 0;
    return (tree.ms_branch_pages + tree.ms_leaf_pages + tree.ms_overflow_pages) * tree.ms_psize;
}

uint64_t pl_store_tree_bytes(struct pl_store *store)
{
    uint64_t bytes;

    pl_store_enter(store);
    bytes = tree_bytes(store);
    pl_store_leave(store);
    return bytes;
}

/* The count of blocks includes the headroom and leaves out the holes. Headroom of an earlier process can hide some holes. */
static void measure_file(const struct pl_store *store, const struct stat *file, struct pl_store_room *room)
{
    uint64_t allocated = (uint64_t)file->st_blocks * STAT_BLOCK_BYTES;
    uint64_t end = atomic_load_explicit(&store->headroom_end, memory_order_relaxed);

    room->file_bytes = (uint64_t)file->st_size;
    room->headroom_bytes = without(end > allocated ? end : allocated, room->file_bytes);
    room->tree_disk_bytes = without(allocated, room->headroom_bytes);
}

/* Free pages count half as room, because readers may still hold some. Pieces cannot use them. */
static void measure_tree(struct pl_store *store, uint64_t reserve, bool has_runs, struct pl_store_room *room)
{
    uint64_t most = store->map_bytes_max / 10 * 9, free_pages_bytes = 0, unused_bytes;

    pl_store_enter(store);
    room->used_bytes = pl_store_used_bytes(store);
    room->live_bytes = tree_bytes(store);
    if (room->used_bytes >= most || room->disk_free_bytes < reserve)
        free_pages_bytes = free_list_bytes(store);
    pl_store_leave(store);
    room->used_bytes = without(room->used_bytes, free_pages_bytes);
    room->reusable_bytes = has_runs ? 0 : without(free_pages_bytes, room->file_bytes - room->tree_disk_bytes);
    room->low = room->used_bytes >= most || room->disk_free_bytes + room->reusable_bytes / 2 < reserve;
    unused_bytes = without(room->tree_disk_bytes, room->live_bytes);
    room->spare_bytes = smaller(without(room->disk_free_bytes + unused_bytes / 2, reserve + WRITERS_BYTES),
                                without(most / 10 * 9, room->live_bytes));
    /* On a disk that would stay nearly full, free pages are the only room that no other program can take from deletes. */
    room->unused_bytes = has_runs || room->disk_free_bytes + unused_bytes >= 4 * reserve ? unused_bytes : 0;
}

int pl_store_room(struct pl_store *store, struct pl_store_room *out)
{
    struct pl_store_room room = { .map_bytes_max = store->map_bytes_max };
    struct pl_store_runs runs = pl_store_runs(store);
    struct statvfs disk;
    struct stat file;
    mdb_filehandle_t fd;
    int rc = pl_store_usable(store);

    if (rc != 0)
        return rc;
    if (mdb_env_get_fd(store->env, &fd) != 0 || fstat(fd, &file) != 0 || fstatvfs(fd, &disk) != 0)
        return PL_EIO;
    measure_file(store, &file, &room);
    room.disk_free_bytes = free_bytes_of(&disk, room.file_bytes);
    measure_tree(store, reserve_bytes(store, &disk) + runs.merge_bytes, runs.is_used, &room);
    room.live_bytes += runs.live_bytes;
    room.disk_bytes = room.tree_disk_bytes + runs.disk_bytes;
    *out = room;
    return 0;
}

/* ---- headroom --------------------------------------------------------------------------------------- */

/*
 * A delete frees its pages only after a checkpoint, and that checkpoint needs new pages: for the delete itself, and for the
 * puts before it. On a disk without a free byte, no delete could ever make room.
 */
void pl_store_keep_headroom(struct pl_store *store, uint64_t expected_bytes)
{
    struct pl_store_runs runs = pl_store_runs(store);
    struct statvfs disk;
    struct stat file;
    mdb_filehandle_t fd;
    uint64_t bytes, free_bytes;

    if (pl_store_usable(store) != 0 || store->read_only || mdb_env_get_fd(store->env, &fd) != 0 ||
        fstat(fd, &file) != 0)
        return;
    /* A run takes no more than its records, but deletes free nothing before a merge. */
    bytes = runs.is_used ? expected_bytes / 2 + runs.merge_bytes : expected_bytes;
    bytes += smaller((uint64_t)file.st_size / DELETES_SHARE, DELETES_MAX_BYTES);
    if (bytes < HEADROOM_MIN_BYTES || fstatvfs(fd, &disk) != 0)
        return;
    /* The journal needs space too, and the headroom must not be what makes the disk count as full. */
    free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
    if (free_bytes < 2 * reserve_bytes(store, &disk))
        return;
    store->has_headroom = true; /* a call that fails may have allocated a part */
    bytes = smaller(bytes, free_bytes / FREE_SHARE);
    if (fallocate(fd, FALLOC_FL_KEEP_SIZE, file.st_size, (off_t)bytes) == 0 &&
        (uint64_t)file.st_size + bytes > atomic_load(&store->headroom_end))
        atomic_store(&store->headroom_end, (uint64_t)file.st_size + bytes);
}

void pl_store_release_headroom(struct pl_store *store)
{
    struct stat file;
    mdb_filehandle_t fd;

    if (store->has_headroom && mdb_env_get_fd(store->env, &fd) == 0 && fstat(fd, &file) == 0)
        store->has_headroom = ftruncate(fd, file.st_size) != 0;
    if (!store->has_headroom)
        atomic_store(&store->headroom_end, 0);
}

void pl_store_spend_headroom(struct pl_store *store)
{
    store->has_headroom = !store->read_only;
    pl_store_release_headroom(store);
}

void pl_store_discard_from(struct pl_store *store, uint64_t offset)
{
    struct stat file;
    mdb_filehandle_t fd;

    if (mdb_env_get_fd(store->env, &fd) == 0 && fstat(fd, &file) == 0 && (uint64_t)file.st_size > offset)
        (void)fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)offset,
                        file.st_size - (off_t)offset);
}

/* ---- readers ---------------------------------------------------------------------------------------- */

void pl_store_lag(struct pl_store *store, struct pl_store_lag *out)
{
    MDB_envinfo info;

    *out = (struct pl_store_lag){ 0 };
    if (pl_store_usable(store) != 0)
        return;
    pl_store_enter(store);
    if (mdb_env_info(store->env, &info) == 0)
        out->last_txn_id = info.me_last_txnid;
    pl_store_leave(store);
    out->oldest_txn_id = out->pinned_txn_id = out->last_txn_id;
    pthread_mutex_lock(&store->gate);
    for (struct pl_reader *r = store->readers; r != NULL; r = r->next) {
        uint64_t id = atomic_load_explicit(&r->txn_id, memory_order_relaxed);
        uint64_t *oldest = r->pin ? &out->pinned_txn_id : &out->oldest_txn_id;

        out->reader_count++;
        *oldest = smaller(*oldest, id);
    }
    pthread_mutex_unlock(&store->gate);
}
