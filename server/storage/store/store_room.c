/* SPDX-License-Identifier: MIT */
#include "storage/store/store_internal.h"

#include "storage/disk/disk_memory.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* How full a store is, and which readers keep old pages in use. */

#define RESERVE_DEFAULT (UINT64_C(256) << 20)
#define FREE_LIST_DBI   0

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

/* Pages that deletes gave back, and that no reader sees any more or will see much longer. */
static uint64_t free_list_bytes(struct pl_store *store)
{
    MDB_cursor *cursor;
    MDB_txn *txn;
    MDB_val k, v;
    uint64_t pages = 0;

    if (mdb_txn_begin(store->env, NULL, MDB_RDONLY, &txn) != 0)
        return 0;
    if (mdb_cursor_open(txn, FREE_LIST_DBI, &cursor) == 0) {
        while (mdb_cursor_get(cursor, &k, &v, MDB_NEXT) == 0)
            if (v.mv_size >= sizeof(size_t))
                pages += pl_get_le64(v.mv_data);
        mdb_cursor_close(cursor);
    }
    mdb_txn_abort(txn);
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

int pl_store_room(struct pl_store *store, struct pl_store_room *out)
{
    struct pl_store_room room = { .map_bytes_max = store->map_bytes_max };
    struct statvfs disk;
    struct stat file;
    MDB_stat tree;
    mdb_filehandle_t fd;
    uint64_t most = store->map_bytes_max / 10 * 9;
    uint64_t reserve, allocated;
    int rc = pl_store_usable(store);

    if (rc != 0)
        return rc;
    if (mdb_env_get_fd(store->env, &fd) != 0 || fstat(fd, &file) != 0 || fstatvfs(fd, &disk) != 0)
        return PL_EIO;
    room.file_bytes = (uint64_t)file.st_size;
    room.disk_free_bytes = free_bytes_of(&disk, room.file_bytes);
    allocated = (uint64_t)file.st_blocks * STAT_BLOCK_BYTES;
    room.headroom_bytes = allocated - smaller(allocated, room.file_bytes);
    reserve = reserve_bytes(store, &disk);
    pl_store_enter(store);
    room.used_bytes = pl_store_used_bytes(store);
    if (mdb_env_stat(store->env, &tree) == 0)
        room.live_bytes =
            (tree.ms_branch_pages + tree.ms_leaf_pages + tree.ms_overflow_pages) * tree.ms_psize;
    if (room.used_bytes >= most || room.disk_free_bytes < reserve) {
        room.reusable_bytes = free_list_bytes(store);
        room.used_bytes -= smaller(room.reusable_bytes, room.used_bytes);
    }
    pl_store_leave(store);
    /* The file never shrinks, so its free pages are room too. They count half, because readers may still hold some. */
    room.low = room.used_bytes >= most || room.disk_free_bytes + room.reusable_bytes / 2 < reserve;
    room.spare_bytes = smaller(without(room.disk_free_bytes + without(room.file_bytes, room.live_bytes) / 2,
                                       reserve + WRITERS_BYTES),
                               without(most / 10 * 9, room.live_bytes));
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
    struct statvfs disk;
    struct stat file;
    mdb_filehandle_t fd;
    uint64_t bytes, free_bytes;

    if (pl_store_usable(store) != 0 || store->read_only || mdb_env_get_fd(store->env, &fd) != 0 ||
        fstat(fd, &file) != 0)
        return;
    bytes = expected_bytes + smaller((uint64_t)file.st_size / DELETES_SHARE, DELETES_MAX_BYTES);
    if (bytes < HEADROOM_MIN_BYTES || fstatvfs(fd, &disk) != 0)
        return;
    /* The journal needs space too, and the headroom must not be what makes the disk count as full. */
    free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
    if (free_bytes < 2 * reserve_bytes(store, &disk))
        return;
    store->has_headroom = true; /* a call that fails may have allocated a part */
    (void)fallocate(fd, FALLOC_FL_KEEP_SIZE, file.st_size, (off_t)smaller(bytes, free_bytes / FREE_SHARE));
}

void pl_store_release_headroom(struct pl_store *store)
{
    struct stat file;
    mdb_filehandle_t fd;

    if (store->has_headroom && mdb_env_get_fd(store->env, &fd) == 0 && fstat(fd, &file) == 0)
        store->has_headroom = ftruncate(fd, file.st_size) != 0;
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
