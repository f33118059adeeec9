/* SPDX-License-Identifier: MIT */
#include "storage/store/store_internal.h"

#include "base/machine.h"
#include "base/owner.h"
#include "base/timed_wait.h"
#include "storage/disk/xxh3.h"
#include "storage/store/compression.h"
#include "storage/store/leaf_put.h"
#include "storage/store/runs.h"

#include <errno.h>
#include <fcntl.h>
#include <lmdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#ifndef MAP_BYTES_DEFAULT /* smaller for tests under an emulator */
#define MAP_BYTES_DEFAULT (UINT64_C(1) << 40)
#endif
#define MAP_BYTES_LEAST  (UINT64_C(1) << 20)
#define GROW_AHEAD_BYTES (UINT64_C(128) << 20) /* twice the largest sensible transaction */
#define GROW_PATIENCE_NS UINT64_C(50000000)
#define READERS_DEFAULT  512

enum { RECORD_OVERHEAD_BYTES = 20 };         /* a node's header, slot and checksum */
enum { MAP_GROWTH_MAX = 64 };                /* times the default: half of a process's address space */
enum { DELETE_KINDS_DIRTY_BYTES = 4 << 20 }; /* an estimate: emptied pages are not written */

/*
 * Every open store of this process. This is file-level state because POSIX locks belong to a process and a
 * file: closing any descriptor of the file releases them all.
 */
static pthread_mutex_t registry_lock = PTHREAD_MUTEX_INITIALIZER;
static struct pl_store *registry;
static pthread_once_t registry_once = PTHREAD_ONCE_INIT;

static void before_fork(void)
{
    pthread_mutex_lock(&registry_lock);
}

static void after_fork_in_parent(void)
{
    pthread_mutex_unlock(&registry_lock);
}

static void after_fork_in_child(void)
{
    for (struct pl_store *store = registry; store != NULL; store = store->next)
        atomic_store(&store->forked, true);
    registry = NULL; /* the child may open stores of its own */
    pthread_mutex_unlock(&registry_lock);
}

static void watch_process(void)
{
    pl_guard_install();
    pthread_atfork(before_fork, after_fork_in_parent, after_fork_in_child);
}

/* ---- LMDB's errors ---- */

int pl_store_error_from_mdb(int rc)
{
    switch (rc) {
    case 0:
        return 0;
    case MDB_NOTFOUND:
        return PL_ENOTFOUND;
    case MDB_MAP_FULL:
    case EFBIG:
    case EDQUOT:
        return PL_EFULL;
    case MDB_READERS_FULL:
    case MDB_TXN_FULL:
        return PL_ELIMIT;
    case MDB_PAGE_NOTFOUND:
    case MDB_CORRUPTED:
    case MDB_INVALID:
    case MDB_INCOMPATIBLE:
    case MDB_MAP_RESIZED:
    case MDB_CURSOR_FULL:
    case MDB_PAGE_FULL:
        return PL_ECORRUPT;
    case MDB_VERSION_MISMATCH:
        return PL_EFORMAT;
    case MDB_BAD_VALSIZE:
        return PL_EINVALID;
    default:
        return rc > 0 ? pl_error_from_errno(rc) : PL_EIO;
    }
}

/* LMDB reports a write that was cut short as EIO, and a disk that fills up causes just that. */
static bool disk_is_full(const struct pl_store *store, uint64_t wanted_bytes)
{
    struct statvfs disk;
    struct rlimit limit;
    struct stat file;
    mdb_filehandle_t fd;

    if (mdb_env_get_fd(store->env, &fd) != 0 || fstat(fd, &file) != 0)
        return false;
    if (fstatvfs(fd, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize < wanted_bytes)
        return true;
    return getrlimit(RLIMIT_FSIZE, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY &&
           (uint64_t)file.st_size + wanted_bytes > limit.rlim_cur;
}

static void on_assert(MDB_env *env, const char *message)
{
    const struct pl_store *store = mdb_env_get_userctx(env);

    pl_guard_escape();
    if (store != NULL && store->logger != NULL)
        pl_log(store->logger, PL_LOG_ERROR, "the store found its own file impossible, so the process ends",
               "file=%s at=%s hint=\"perilune check\"", store->path, message);
    else
        fprintf(stderr, "perilune: the store found its own file impossible, so the process ends: %s\n",
                message);
    abort();
}

uint64_t pl_store_checksum(struct pl_bytes key, struct pl_bytes value)
{
    /* Multiplied, so that a key and a value of the same bytes do not cancel out. */
    return pl_xxh3(value) ^ (pl_xxh3(key) * UINT64_C(0x9E3779B97F4A7C15));
}

bool pl_store_is_own_key(struct pl_bytes key)
{
    return key.len >= 2 && (uint8_t)key.data[0] == 0xff && (uint8_t)key.data[1] == 0xff;
}

/* ---- open and close ---- */

static bool is_open_here(const char *path)
{
    struct stat file;

    if (stat(path, &file) != 0)
        return false;
    for (struct pl_store *store = registry; store != NULL; store = store->next)
        if (store->device == file.st_dev && store->inode == file.st_ino)
            return true;
    return false;
}

/* LMDB lets the programs that this process executes inherit the descriptor of its data file. */
static int close_on_exec(MDB_env *env)
{
    mdb_filehandle_t fd;
    int rc = mdb_env_get_fd(env, &fd);

    return rc == 0 && fcntl(fd, F_SETFD, FD_CLOEXEC) != 0 ? errno : rc;
}

static int open_env(struct pl_store *store, const char *path, const struct pl_store_options *options)
{
    const unsigned flags = MDB_NOSUBDIR | MDB_NOTLS | MDB_NOSYNC | MDB_NORDAHEAD |
                           (options->read_only ? MDB_RDONLY | MDB_NOLOCK : 0);
    unsigned readers = options->readers_max != 0 ? options->readers_max : READERS_DEFAULT;
    int rc;

    rc = mdb_env_create(&store->env);
    if (rc != 0)
        return rc;
    rc = mdb_env_set_mapsize(store->env, store->map_bytes);
    if (rc == 0)
        rc = mdb_env_set_maxreaders(store->env, readers);
    if (rc == 0)
        rc = mdb_env_set_userctx(store->env, store);
    if (rc == 0)
        rc = mdb_env_set_assert(store->env, on_assert);
    if (rc == 0)
        rc = mdb_env_open(store->env, path, flags, 0600);
    if (rc == 0)
        rc = close_on_exec(store->env);
    if (rc == 0 && !options->read_only)
        pl_owner_inherit(path);
    if (rc != 0) {
        mdb_env_close(store->env);
        store->env = NULL;
    }
    return rc;
}

/* Address space may be rationed (ulimit -v, containers, sanitizers; valgrind says EINVAL): take what there is. */
static int open_env_as_large_as_possible(struct pl_store *store, const char *path,
                                         const struct pl_store_options *options)
{
    int rc;

    for (;;) {
        rc = open_env(store, path, options);
        if ((rc != ENOMEM && rc != EINVAL) || store->map_bytes / 2 < MAP_BYTES_LEAST)
            return rc;
        store->map_bytes /= 2;
    }
}

/* A read-only store needs no lock, because nobody writes to its file. The disk may not even allow a lock file. */
static int open_locked(struct pl_store *store, const char *path, const struct pl_store_options *options)
{
    struct pl_store_lock lock;
    int rc;

    if (options->read_only)
        return open_env_as_large_as_possible(store, path, options);
    rc = pl_store_lock_prepare(&lock, path);
    if (rc != 0)
        return rc;
    rc = open_env_as_large_as_possible(store, path, options);
    pl_store_lock_release(&lock);
    return rc;
}

static int open_tree(struct pl_store *store)
{
    MDB_envinfo info;
    MDB_stat stat_env;
    MDB_txn *txn;
    unsigned flags = 0;
    int rc;

    rc = mdb_txn_begin(store->env, NULL, MDB_RDONLY, &txn);
    if (rc != 0)
        return rc;
    rc = mdb_dbi_open(txn, NULL, 0, &store->dbi);
    if (rc == 0)
        rc = mdb_dbi_flags(txn, store->dbi, &flags);
    if (rc == 0 && flags != 0)
        rc = MDB_INCOMPATIBLE; /* not a file that we made */
    if (rc != 0) {
        mdb_txn_abort(txn);
        return rc;
    }
    rc = mdb_txn_commit(txn);
    if (rc == 0)
        rc = mdb_env_stat(store->env, &stat_env);
    if (rc == 0)
        rc = mdb_env_info(store->env, &info);
    if (rc == 0) {
        store->page_bytes = stat_env.ms_psize;
        store->map_bytes = info.me_mapsize;
        if (store->map_bytes_max < store->map_bytes)
            store->map_bytes_max = store->map_bytes;
    }
    return rc;
}

static int learn_inode(struct pl_store *store)
{
    struct stat file;
    mdb_filehandle_t fd;
    int rc = mdb_env_get_fd(store->env, &fd);

    if (rc != 0)
        return rc;
    if (fstat(fd, &file) != 0)
        return errno;
    store->device = file.st_dev;
    store->inode = file.st_ino;
    return 0;
}

static void free_store(struct pl_store *store)
{
    pl_runs_free(store->runs);
    if (store->env != NULL)
        mdb_env_close(store->env);
    pthread_cond_destroy(&store->gate_moved);
    pthread_mutex_destroy(&store->gate);
    pl_discards_deinit(&store->discards);
    pl_compression_close(store);
    free(store->writing);
    free(store->path);
    free(store);
}

/* LMDB's development branches call themselves 0.9.70 and higher. */
static bool is_library_known(const struct pl_logger *logger)
{
    int major, minor, patch;

    (void)mdb_version(&major, &minor, &patch);
    if (major == 0 && minor == 9 && patch >= 24 && patch < 70)
        return true;
    pl_log(logger, PL_LOG_WARN, "this version of LMDB is untested",
           "with %d.%d.%d, reads are slower, and free pages do not return to the file system", major, minor,
           patch);
    return false;
}

/* The map can only grow at a moment without readers, so it begins much larger than the file. */
static uint64_t first_map_bytes(const char *path, uint64_t asked_bytes)
{
    uint64_t bytes = asked_bytes != 0 ? asked_bytes : MAP_BYTES_DEFAULT;
    uint64_t times_file = asked_bytes != 0 ? 2 : 4;
    struct stat file;

    if (stat(path, &file) == 0)
        while (bytes / times_file < (uint64_t)file.st_size && bytes < MAP_GROWTH_MAX * MAP_BYTES_DEFAULT)
            bytes *= 2;
    return bytes;
}

static struct pl_store *new_store(const char *path, const struct pl_store_options *options)
{
    struct pl_store *store = calloc(1, sizeof *store);

    if (store == NULL)
        return NULL;
    pthread_mutex_init(&store->gate, NULL);
    pl_timed_wait_cond_init(&store->gate_moved);
    store->path = strdup(path);
    store->writing = calloc(1, sizeof *store->writing);
    store->logger = options->logger;
    store->purge_from = store->refused_span = PL_SPAN_NONE;
    store->read_only = options->read_only;
    store->knows_layout = is_library_known(options->logger);
    store->punched_txn_id = options->punches_holes && store->knows_layout ? 0 : UINT64_MAX;
    store->map_bytes_max =
        options->map_bytes_max != 0 ? options->map_bytes_max : MAP_GROWTH_MAX * MAP_BYTES_DEFAULT;
    store->map_bytes = first_map_bytes(path, options->map_bytes);
    store->disk_reserve_bytes = options->disk_reserve_bytes;
    if (store->map_bytes > store->map_bytes_max)
        store->map_bytes = store->map_bytes_max;
    if (store->path == NULL || store->writing == NULL) {
        free_store(store);
        return NULL;
    }
    store->writing->store = store;
    store->writing->writable = true;
    return store;
}

static int open_registered(struct pl_store *store, const struct pl_store_options *options,
                           struct pl_reason *why)
{
    const char *path = store->path;
    int rc;

    if (is_open_here(path))
        return pl_reason_set(why, PL_EINUSE, "%s is open in this process already", path);
    if (!options->create && access(path, F_OK) != 0)
        return pl_reason_set(why, PL_ENOTFOUND, "there is no store at %s", path);
    rc = open_locked(store, path, options);
    if (rc == 0)
        rc = open_tree(store);
    if (rc == 0)
        rc = learn_inode(store);
    if (rc != 0)
        return pl_reason_set(why, pl_store_error_from_mdb(rc), "%s cannot be opened as a store: %s", path,
                             mdb_strerror(rc));
    store->next = registry;
    registry = store;
    return 0;
}

int pl_store_open(const char *path, const struct pl_store_options *options, struct pl_store **out,
                  struct pl_reason *why)
{
    struct pl_store *store;
    int rc;

    pthread_once(&registry_once, watch_process);
    store = new_store(path, options);
    if (store == NULL)
        return PL_ENOMEM;
    pthread_mutex_lock(&registry_lock);
    rc = open_registered(store, options, why);
    pthread_mutex_unlock(&registry_lock);
    if (rc != 0) {
        free_store(store);
        return rc;
    }
    *out = store;
    return 0;
}

void pl_store_close(struct pl_store *store)
{
    struct pl_store **at;

    if (store == NULL || atomic_load(&store->forked))
        return;
    if (store->is_stranded) { /* LMDB still has the file open and locked, so it stays in the registry */
        pl_runs_free(store->runs);
        return;
    }
    PL_ASSERT(store->readers == NULL && store->writing->mdb == NULL);
    pl_store_release_headroom(store);
    pthread_mutex_lock(&registry_lock);
    for (at = &registry; *at != store; at = &(*at)->next)
        ;
    *at = store->next;
    free_store(store); /* inside the lock: nobody may open the file while it is being closed */
    pthread_mutex_unlock(&registry_lock);
}

const char *pl_store_path(const struct pl_store *store)
{
    return store->path;
}

uint32_t pl_store_page_bytes(const struct pl_store *store)
{
    return store->page_bytes;
}

struct pl_pacer *pl_store_pacer(struct pl_store *store)
{
    return &store->pacer;
}

int pl_store_usable(struct pl_store *store)
{
    if (atomic_load_explicit(&store->forked, memory_order_relaxed))
        return PL_ECLOSED;
    return atomic_load_explicit(&store->broken, memory_order_relaxed) ? PL_EIO : 0;
}

/* ---- the gate ---- */

void pl_store_enter(struct pl_store *store)
{
    for (;;) {
        atomic_fetch_add(&store->holders, 1);
        if (!atomic_load(&store->growing))
            return;
        atomic_fetch_sub(&store->holders, 1);
        pthread_mutex_lock(&store->gate);
        pthread_cond_broadcast(&store->gate_moved);
        while (atomic_load(&store->growing))
            pthread_cond_wait(&store->gate_moved, &store->gate);
        pthread_mutex_unlock(&store->gate);
    }
}

void pl_store_leave(struct pl_store *store)
{
    atomic_fetch_sub(&store->holders, 1);
    if (!atomic_load(&store->growing))
        return;
    pthread_mutex_lock(&store->gate);
    pthread_cond_broadcast(&store->gate_moved);
    pthread_mutex_unlock(&store->gate);
}

/* With `gate` held. False: somebody did not let go in time. */
static bool wait_until_empty(struct pl_store *store)
{
    struct timespec until = pl_timed_wait_end(GROW_PATIENCE_NS);

    while (atomic_load(&store->holders) != 0)
        if (pthread_cond_timedwait(&store->gate_moved, &store->gate, &until) == ETIMEDOUT)
            return atomic_load(&store->holders) == 0;
    return true;
}

/* LMDB unmaps before it maps, so ask first whether the machine would give so much. */
static bool address_space_allows(uint64_t bytes)
{
    void *place = mmap(NULL, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

    if (place == MAP_FAILED)
        return false;
    munmap(place, bytes);
    return true;
}

/* Under `ulimit -v` only the total counts, and the old map is given back first. */
static bool may_move_map(const struct pl_store *store, uint64_t bytes)
{
    return address_space_allows(pl_machine_limits_address_space() ? bytes - store->map_bytes + MAP_BYTES_LEAST
                                                                  : bytes);
}

static int move_map(struct pl_store *store, uint64_t bytes)
{
    int rc;

    store->map_moves++;
    atomic_store(&store->has_read_around, false);
    rc = mdb_env_set_mapsize(store->env, bytes);
    if (rc == 0) {
        store->map_bytes = bytes;
        return 0;
    }
    /* LMDB has given the old map back by now, and would not notice: asked for it again, it says yes and maps nothing. */
    atomic_store(&store->broken, true);
    pl_log(store->logger, PL_LOG_ERROR, "the store's map is lost: it could not grow", "file=%s bytes=%llu %s",
           store->path, (unsigned long long)bytes, mdb_strerror(rc));
    return PL_EIO;
}

int pl_store_grow(struct pl_store *store)
{
    uint64_t bytes =
        store->map_bytes_max / 2 < store->map_bytes ? store->map_bytes_max : store->map_bytes * 2;
    int rc = pl_store_usable(store);

    if (rc != 0)
        return rc;
    if (bytes <= store->map_bytes || !may_move_map(store, bytes))
        return PL_EFULL;
    pthread_mutex_lock(&store->gate);
    atomic_store(&store->growing, true);
    rc = wait_until_empty(store) ? move_map(store, bytes) : PL_EOVERLOAD;
    atomic_store(&store->growing, false);
    pthread_cond_broadcast(&store->gate_moved);
    pthread_mutex_unlock(&store->gate);
    if (rc == 0)
        pl_log(store->logger, PL_LOG_INFO, "the store's map has grown", "file=%s bytes=%llu", store->path,
               (unsigned long long)bytes);
    return rc;
}

/* ---- writing ---- */

uint64_t pl_store_used_bytes(struct pl_store *store)
{
    MDB_envinfo info;

    if (mdb_env_info(store->env, &info) != 0)
        return 0;
    return ((uint64_t)info.me_last_pgno + 1) * store->page_bytes;
}

void pl_store_grow_ahead(struct pl_store *store, uint64_t new_bytes)
{
    uint64_t used, ahead;

    if (store->map_bytes >= store->map_bytes_max)
        return;
    used = pl_store_used_bytes(store);
    ahead = used + new_bytes < GROW_AHEAD_BYTES ? used + new_bytes : GROW_AHEAD_BYTES;
    while (used + ahead > store->map_bytes || used > store->map_bytes / 4 * 3)
        if (pl_store_grow(store) != 0)
            return; /* the next transaction tries again, and a full map fails the write that needs more */
}

struct guarded_write {
    int (*body)(void *arg);
    void *arg;
    int rc;
};

static int run_write(void *arg)
{
    struct guarded_write *guarded = arg;

    guarded->rc = guarded->body(guarded->arg);
    return 0;
}

int pl_store_guard_write(struct pl_store *store, int (*body)(void *arg), void *arg)
{
    struct guarded_write guarded = { body, arg, PL_ECORRUPT };

    if (!store->is_unwritable)
        store->is_stranded = pl_guard_run(run_write, &guarded) != 0;
    if (guarded.rc == PL_ECORRUPT)
        store->is_unwritable = true;
    return pl_store_note_read(store, guarded.rc);
}

int pl_txn_begin(struct pl_store *store, struct pl_txn **out)
{
    MDB_txn *mdb;
    int rc = pl_store_usable(store);

    if (rc != 0)
        return rc;
    if (store->read_only)
        return PL_EFULL;
    if (store->is_unwritable)
        return PL_ECORRUPT;
    pl_store_grow_ahead(store, 0);
    rc = mdb_txn_begin(store->env, NULL, 0, &mdb);
    if (rc != 0)
        return pl_store_error_from_mdb(rc);
    store->writing->mdb = mdb;
    store->writing->dirty_bytes = 0;
    store->writing->counted_leaves = 0;
    store->writing->failed = 0;
    pl_write_check_begin(store->writing);
    *out = store->writing;
    return 0;
}

void pl_txn_close_cursor(struct pl_txn *txn)
{
    if (txn->putting != NULL)
        mdb_cursor_close(txn->putting);
    txn->putting = NULL;
}

/*
 * The last defence, for damage that write_check.h has not seen. LMDB frees the number in the header of each page that it changes, which
 * gives a destroyed one away. Such a tree must be neither read nor checkpointed: the last checkpoint and the journal have everything else.
 */
static void stop_if_damage_has_spread(struct pl_store *store)
{
    if (!pl_store_has_freed_impossible_page(store))
        return;
    atomic_store(&store->broken, true);
    (void)pl_store_note_read(store, PL_ECORRUPT);
    pl_log(store->logger, PL_LOG_ERROR, "the store is damaged",
           "a write has met a destroyed page of %s: perilune backup --salvage saves the rest", store->path);
}

int pl_txn_commit(struct pl_txn *txn)
{
    struct pl_store *store = txn->store;
    MDB_txn *mdb = txn->mdb;
    uint64_t dirty = txn->dirty_bytes;
    int rc;

    PL_ASSERT(txn->writable && mdb != NULL);
    if (txn->failed != 0) {
        rc = txn->failed;
        pl_txn_abort(txn);
        return rc;
    }
    pl_txn_close_cursor(txn);
    txn->mdb = NULL; /* before the commit, which lets the next writer in */
    rc = mdb_txn_commit(mdb);
    if (rc == 0)
        stop_if_damage_has_spread(store);
    if (rc == EIO && disk_is_full(store, dirty))
        return PL_EFULL;
    return pl_store_error_from_mdb(rc);
}

void pl_txn_abort(struct pl_txn *txn)
{
    MDB_txn *mdb;

    if (txn == NULL || atomic_load_explicit(&txn->store->forked, memory_order_relaxed))
        return;
    PL_ASSERT(txn->writable && txn->mdb != NULL);
    pl_txn_close_cursor(txn);
    mdb = txn->mdb;
    txn->mdb = NULL;
    mdb_txn_abort(mdb);
}

int pl_txn_write_failed(struct pl_txn *txn, int rc)
{
    if (rc == EIO && disk_is_full(txn->store, txn->dirty_bytes))
        rc = ENOSPC;
    if (rc == MDB_BAD_TXN && txn->failed == 0)
        rc = MDB_CORRUPTED; /* a read of this transaction has met a destroyed page */
    rc = pl_store_error_from_mdb(rc);
    if (rc != PL_ENOTFOUND && txn->failed == 0)
        txn->failed = rc;
    return rc;
}

/* Each leaf counts once, with its share of branches and of the free list. A record counts twice, because splits leave pages half empty. */
static void count_dirty(struct pl_txn *txn, size_t record_len)
{
    const struct pl_write_check *check = &txn->store->write_check;
    uint64_t page = txn->store->page_bytes;

    if (!check->is_on || check->totals.leaves != txn->counted_leaves)
        txn->dirty_bytes += 2 * page;
    txn->counted_leaves = check->totals.leaves;
    txn->dirty_bytes +=
        record_len > page / 4 ? (record_len + page) / page * page : 2 * (record_len + RECORD_OVERHEAD_BYTES);
}

/*
 * A flush comes with its keys in order. So the next one often belongs into the page where the cursor stands, and then it
 * is not searched for from the root.
 */
static int reserve(struct pl_txn *txn, MDB_val *key, MDB_val *value)
{
    int rc = 0;

    if (txn->putting == NULL)
        rc = mdb_cursor_open(txn->mdb, txn->store->dbi, &txn->putting);
    return rc != 0 ? rc : pl_leaf_put(txn->store, txn->putting, key, value, MDB_RESERVE);
}

static int put(struct pl_txn *txn, struct pl_bytes key, struct pl_bytes value)
{
    MDB_val k = { .mv_size = key.len, .mv_data = (void *)(uintptr_t)key.data };
    MDB_val v = { .mv_size = PL_STORE_CHECKSUM_BYTES + value.len };
    uint64_t sum = pl_store_checksum(key, value);
    int rc;

    rc = pl_write_check_put(txn, key, v.mv_size) != 0 ? MDB_CORRUPTED : reserve(txn, &k, &v);
    if (rc != 0)
        return pl_txn_write_failed(txn, rc);
    pl_put_le64(v.mv_data, sum);
    if (value.len != 0)
        memcpy((char *)v.mv_data + PL_STORE_CHECKSUM_BYTES, value.data, value.len);
    count_dirty(txn, key.len + value.len);
    return 0;
}

int pl_txn_put(struct pl_txn *txn, struct pl_bytes key, struct pl_bytes value)
{
    PL_ASSERT(txn->writable);
    if (key.len == 0 || key.len > PL_STORE_KEY_MAX || value.len > PL_STORE_VALUE_MAX ||
        pl_store_is_own_key(key))
        return PL_EINVALID;
    return put(txn, key, value);
}

int pl_txn_put_own(struct pl_txn *txn, struct pl_bytes key, struct pl_bytes value)
{
    return put(txn, key, value);
}

int pl_txn_put_identity(struct pl_txn *txn, struct pl_bytes identity)
{
    return put(txn, pl_bytes(PL_STORE_IDENTITY_KEY, sizeof PL_STORE_IDENTITY_KEY - 1), identity);
}

int pl_txn_delete(struct pl_txn *txn, struct pl_bytes key)
{
    return pl_store_is_own_key(key) ? PL_ENOTFOUND : pl_txn_delete_own(txn, key);
}

int pl_txn_delete_own(struct pl_txn *txn, struct pl_bytes key)
{
    MDB_val k = { .mv_size = key.len, .mv_data = (void *)(uintptr_t)key.data };
    int rc;

    PL_ASSERT(txn->writable);
    if (key.len == 0 || key.len > PL_STORE_KEY_MAX)
        return PL_ENOTFOUND;
    pl_txn_close_cursor(txn); /* what it stands on may go */
    rc = pl_write_check_delete(txn, key) != 0 ? MDB_CORRUPTED : mdb_del(txn->mdb, txn->store->dbi, &k, NULL);
    if (rc != 0)
        return pl_txn_write_failed(txn, rc);
    count_dirty(txn, 0);
    return 0;
}

struct pl_bytes pl_store_next_kind(struct pl_bytes key, char room[PL_STORE_KIND_AT + 2])
{
    size_t len = key.len <= PL_STORE_KIND_AT ? key.len : PL_STORE_KIND_AT + 1;

    memcpy(room, key.data, len);
    if (len <= PL_STORE_KIND_AT) {
        room[len] = 0; /* a key without a kind: only itself is left out */
        return pl_bytes(room, len + 1);
    }
    while (len > 1 && (uint8_t)room[len - 1] == 0xff)
        len--;
    room[len - 1] = (char)((uint8_t)room[len - 1] + 1);
    return pl_bytes(room, len);
}

static int delete_kinds(struct pl_txn *txn, MDB_cursor *cursor, const struct pl_run_list *list,
                        struct pl_bytes from, const struct pl_bytes *to)
{
    MDB_val k = { .mv_size = from.len, .mv_data = (void *)(uintptr_t)from.data }, v;
    char room[PL_STORE_KIND_AT + 2];
    int rc = mdb_cursor_get(cursor, &k, &v, from.len == 0 ? MDB_FIRST : MDB_SET_RANGE);

    while (rc == 0) {
        struct pl_bytes key = pl_bytes(k.mv_data, k.mv_size);

        if (pl_store_is_own_key(key) || (to != NULL && pl_bytes_compare(key, *to) >= 0))
            return 0;
        if (pl_run_list_takes(list, key)) {
            rc = pl_write_check_delete(txn, key) != 0 ? MDB_CORRUPTED : mdb_cursor_del(cursor, 0);
            rc = rc != 0 ? rc : mdb_cursor_get(cursor, &k, &v, MDB_NEXT);
        } else {
            k = (MDB_val){ .mv_size = pl_store_next_kind(key, room).len, .mv_data = room };
            rc = mdb_cursor_get(cursor, &k, &v, MDB_SET_RANGE);
        }
    }
    return rc == MDB_NOTFOUND ? 0 : rc;
}

int pl_txn_delete_kinds(struct pl_txn *txn, const struct pl_run_list *list, struct pl_bytes from,
                        const struct pl_bytes *to)
{
    MDB_cursor *cursor;
    int rc = mdb_cursor_open(txn->mdb, txn->store->dbi, &cursor);

    if (rc == 0) {
        rc = delete_kinds(txn, cursor, list, from, to);
        mdb_cursor_close(cursor);
    }
    txn->dirty_bytes += DELETE_KINDS_DIRTY_BYTES;
    return rc == 0 ? 0 : pl_txn_write_failed(txn, rc);
}

uint64_t pl_txn_dirty_bytes(const struct pl_txn *txn)
{
    return txn->dirty_bytes;
}
