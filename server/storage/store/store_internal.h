/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_STORE_INTERNAL_H
#define PL_STORAGE_STORE_STORE_INTERNAL_H

#include "storage/store/discards.h"
#include "storage/store/guard.h"
#include "storage/store/store.h"
#include "storage/store/write_check.h"

#include <lmdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/types.h>

/** What the files of the store share. No other file includes this. */

#define PL_STORE_NO_TXN UINT64_MAX

/*
 * Readers pass a gate, because growing the map moves it. `holders` counts the snapshots held, and while
 * `growing` is set no new reader enters. A pin does not look at the map, so it does not pass the gate.
 */
struct pl_store {
    MDB_env *env;
    MDB_dbi dbi;
    char *path;
    const struct pl_logger *logger;
    uint32_t page_bytes;
    uint64_t map_bytes;
    uint64_t map_moves; /* how often it may have moved: only while nobody holds it */
    uint64_t map_bytes_max;
    uint64_t disk_reserve_bytes;
    bool read_only;
    bool knows_layout;             /* of this LMDB's pages and free list. Otherwise only its API is used */
    bool has_headroom;             /* the writing thread's */
    _Atomic uint64_t headroom_end; /* the offset up to which pl_store_keep_headroom() has allocated */
    uint64_t
        punched_txn_id; /* what the commits up to this one have freed is punched; UINT64_MAX: no holes are made */
    uint64_t punching_txn_id,
        punch_from; /* of an interrupted pass: its first commit, and its next page; 0: none */
    struct pl_pacer pacer;
    struct pl_runs *runs; /* NULL: pl_store_open_runs() was not called */
    atomic_bool has_runs;
    struct pl_compression *compression; /* NULL: no value is compressed */

    /* The writing thread's. */
    struct pl_discards discards;
    uint64_t
        purge_from; /* the span at which the tree may next have discarded records; PL_SPAN_NONE: it has none */
    bool is_partly_flushed;    /* a flush has made some of its commits */
    atomic_bool is_unwritable; /* a write has met damage, and nothing was discarded since */
    uint64_t refused_span;     /* see pl_flush_refused_span() */
    struct pl_write_check write_check;
    bool
        is_stranded; /* a read error has interrupted LMDB within a write, so its state must not be touched again */

    atomic_uint holders;
    atomic_bool growing;
    atomic_bool forked;                 /* this is a child's copy after fork(): do not use it */
    atomic_bool broken;                 /* the map is lost, or a commit has spread damage */
    atomic_uint_fast64_t finding_count; /* see findings.h */
    atomic_uint_fast64_t cleared_count;
    atomic_bool wants_read_around;
    atomic_bool has_read_around; /* the advice that the current map was given */
    pthread_mutex_t gate;
    pthread_cond_t gate_moved;

    struct pl_reader *readers; /* under `gate` */
    struct pl_store *next;     /* in the registry */
    dev_t device;
    ino_t inode;

    struct pl_txn *writing; /* LMDB allows one at a time, so one is enough */
};

/* The pages of one commit, to be read without LMDB. */
struct pl_store_tree {
    const uint8_t *map; /* NULL: not found yet */
    uint64_t map_moves; /* of the store, when the map was found */
    uint64_t txn_id;    /* the commit; 0: none yet */
    uint64_t last_page, root;
    uint32_t page_bytes;
    uint32_t depth; /* 1: the root is a leaf */
};

/* Where a key that was looked for ahead is, or would be. */
struct pl_store_place {
    const uint8_t *at;    /* the last node of the leaf that is not above the key */
    const uint8_t *above; /* the node after it; NULL: the leaf has no more */
    bool exact;           /* `at` has the key */
};

enum { PL_STORE_FOUND_BITS = 4 };

struct pl_txn {
    struct pl_store *store;
    MDB_txn *mdb;
    uint64_t dirty_bytes;
    int64_t counted_leaves; /* of the write check's total, which are in `dirty_bytes` */
    int failed;             /* the first failure of a write: commit returns it */
    bool writable;
    MDB_cursor *putting; /* a writer's, where it has put something last; NULL: nowhere */

    struct pl_run_list *runs; /* that a reader holds; NULL: its commit has none */

    /* Of a reader's, for store_prefetch.c. */
    struct pl_store_tree tree;
    struct pl_store_place places[PL_STORE_PREFETCH_MAX]; /* in the order in which they were asked for */
    size_t place, place_count;                           /* the next one to be asked for again, and the end */
    const uint8_t
        *found[1 << PL_STORE_FOUND_BITS]; /* nodes of recent searches, by their key's hash; or NULL */
    struct pl_cold_sampler sampler, branch_sampler, leaf_sampler;
    uint32_t
        cached_tops[256]; /* numbers of pages above PL_STORE_CHECKED_LEVELS that were cached a moment ago */
    uint32_t top_check_count;
};

struct pl_reader {
    struct pl_txn txn;
    bool active;
    bool pin;
    _Atomic uint64_t txn_id; /* PL_STORE_NO_TXN while it holds nothing */
    struct pl_reader *next;
    struct pl_reader **at;
};

/* The store's own keys begin with two bytes 0xff, and readers never see them. This one holds the identity. */
#define PL_STORE_IDENTITY_KEY "\xff\xffidentity"
bool pl_store_is_own_key(struct pl_bytes key);
int pl_txn_get_own(struct pl_txn *txn, struct pl_bytes key, struct pl_bytes *out);
int pl_txn_put_own(struct pl_txn *txn, struct pl_bytes key, struct pl_bytes value);
int pl_txn_delete_own(struct pl_txn *txn, struct pl_bytes key);
/* As pl_txn_get_own(), but damage is noted, and a destroyed page leaves a reader's transaction usable. */
int pl_txn_find_own(struct pl_txn *txn, struct pl_bytes key, struct pl_bytes *out);

/* Close `txn->putting`, before a write that may remove what it stands on. */
void pl_txn_close_cursor(struct pl_txn *txn);
/* Turn LMDB's error into ours. Unless that is PL_ENOTFOUND, the commit fails with it too. */
int pl_txn_write_failed(struct pl_txn *txn, int rc);

/* Only in the tree: `by` 1 is pl_cursor_seek() or pl_cursor_next(), and -1 their opposite. */
int pl_cursor_seek_tree(struct pl_cursor *cursor, struct pl_bytes at, int by, struct pl_bytes *key,
                        struct pl_bytes *value);
int pl_cursor_step_tree(struct pl_cursor *cursor, int by, struct pl_bytes *key, struct pl_bytes *value);

/* Where a walk upwards goes on to leave out the keys of the same kind as `key`. The result is a view of `room`. */
struct pl_bytes pl_store_next_kind(struct pl_bytes key, char room[PL_STORE_KIND_AT + 2]);

/* Delete the tree's keys that belong in runs, from `from` up to `to`, which is excluded. NULL: to the end. */
int pl_txn_delete_kinds(struct pl_txn *txn, const struct pl_run_list *list, struct pl_bytes from,
                        const struct pl_bytes *to);

/* The value behind the checksum that is stored with it. PL_ECORRUPT: it does not belong to that key, or has changed. */
int pl_store_verify(struct pl_bytes key, struct pl_bytes stored, struct pl_bytes *out);

/* 0, PL_ECLOSED in a child made by fork(), or PL_EIO when the store is `broken`. */
int pl_store_usable(struct pl_store *store);

/* Call these around every look at the map. Growth waits until all callers have left. */
void pl_store_enter(struct pl_store *store);
void pl_store_leave(struct pl_store *store);

/* Of the file, up to its last page. Inside the gate, or on the writing thread. */
uint64_t pl_store_used_bytes(struct pl_store *store);

/** Try to grow the map, so that a transaction can copy the pages that it changes, and add `new_bytes` of pages. */
void pl_store_grow_ahead(struct pl_store *store, uint64_t new_bytes);

/* Of the tree's pages that have records. Any thread. */
uint64_t pl_store_tree_bytes(struct pl_store *store);

/* Give back what pl_store_keep_headroom() took. Nobody may be writing. */
void pl_store_release_headroom(struct pl_store *store);
/* The same for writes that do not go to the tree's end, but to pieces or into holes. This includes an earlier process's. */
void pl_store_spend_headroom(struct pl_store *store);

/* store_holes.c, on the writing thread. True if more pages may have become free since holes were last punched. */
bool pl_store_has_new_free_pages(struct pl_store *store);
/* It ends early when the pacer is hurried, and the next call goes on from there. What cannot be punched stays as it is. */
void pl_store_punch_holes(struct pl_store *store);

/* Call `visit` for each entry of LMDB's free list. False: it has returned false, or the list cannot be read. */
bool pl_store_each_free(struct pl_store *store,
                        bool (*visit)(void *arg, const MDB_val *key, const MDB_val *entry), void *arg);

/* True if the last commit has freed a meta page, or one beyond the file. */
bool pl_store_has_freed_impossible_page(struct pl_store *store);

/* store_purge.c, on the writing thread. Learn the markers (discards.h) of the tree, or of a memtable. PL_ENOMEM. */
struct pl_memtable;
int pl_store_load_discards(struct pl_store *store);
int pl_store_add_discards(struct pl_store *store, const struct pl_memtable *table);
/* Delete some of the tree's discarded records, and advance `purge_from`. Failures are those of pl_txn_commit(). */
int pl_store_purge(struct pl_store *store, bool *has_committed);

/* pl_guard_run() for work that writes the tree. After PL_ECORRUPT, later calls fail in the same way, until a keyspace is discarded. */
int pl_store_guard_write(struct pl_store *store, int (*body)(void *arg), void *arg);

int pl_store_error_from_mdb(int rc);

/* Returns `rc`, the result of a read, and remembers PL_ECORRUPT. */
static inline int pl_store_note_read(struct pl_store *store, int rc)
{
    if (rc == PL_ECORRUPT)
        atomic_fetch_add(&store->finding_count, 1);
    return rc;
}

/*
 * What pl_txn_prefetch() has found out about `key`. With PL_PREFETCHED_FOUND `*stored` is its value with the
 * checksum, still unverified. With PL_PREFETCHED_DESTROYED, LMDB must not search for the key: it would come to a page that is
 * neither branch nor leaf, and refuse all further reads in the transaction.
 */
enum pl_prefetched {
    PL_PREFETCHED_NOTHING,
    PL_PREFETCHED_FOUND,
    PL_PREFETCHED_ABSENT,
    PL_PREFETCHED_DESTROYED
};
enum pl_prefetched pl_txn_prefetched(struct pl_txn *txn, struct pl_bytes key, struct pl_bytes *stored);

/* Fill in `txn->tree`. A write transaction gets the commit that it began from. False: only LMDB can read it. */
bool pl_txn_find_tree(struct pl_txn *txn);

/* The last node of a page that is not above a key. */
struct pl_store_slot {
    const uint8_t *page, *node;
    uint32_t index, count; /* of the page's nodes */
    bool is_leaf, exact;
};

/* False: there is none, or the page is not as expected. */
bool pl_store_tree_search(const struct pl_store_tree *tree, uint64_t page, struct pl_bytes key,
                          struct pl_store_slot *out);

/* Node `index` of the slot's page. NULL: there is none, or it does not fit into the page with `value_bytes` after its key. */
const uint8_t *pl_store_node_at(const struct pl_store_tree *tree, const struct pl_store_slot *slot,
                                uint32_t index, size_t value_bytes);

/* Start to read the children or long values of up to `count` nodes, from `index` on. Returns the number of those nodes. */
uint32_t pl_store_read_targets(const struct pl_store_tree *tree, const struct pl_store_slot *slot,
                               uint32_t index, int by, uint32_t count);

enum {
    /* The levels above have a ten-thousandth of the pages, and every read passes them. So they are checked less often. */
    PL_STORE_CHECKED_LEVELS = 2,
    PL_STORE_DEPTH_MAX = 16, /* that a probe can follow */
};

/* Where a cursor with a probe stands in the tree. */
struct pl_store_path {
    struct pl_page_probe *probe;
    struct pl_bytes cached;                          /* pages that are known to be */
    struct pl_store_slot at[PL_STORE_DEPTH_MAX + 2]; /* by level: 1 is the leaf */
};

/* store_probe.c. A seek, or a step if `at` is NULL. PL_ENOTFOUND also if only LMDB can read the tree. */
int pl_page_probe_move(struct pl_txn *txn, struct pl_store_path *path, const struct pl_bytes *at, int by,
                       struct pl_bytes *key, struct pl_bytes *value);
/* 0 if a cursor with a probe may read that block of its piece, or else PL_EOVERLOAD. */
struct pl_piece_cursor;
int pl_page_probe_block(struct pl_piece_cursor *cursor, uint32_t block);
const struct pl_page_probe *pl_cursor_probe(const struct pl_cursor *cursor);

/*
 * For a walk that goes `by` 1 or -1. If the leaf after that of `key` is not cached, start to read it and those that follow,
 * `count` at most. Returns how many, without waiting.
 */
uint32_t pl_txn_read_leaves_ahead(struct pl_txn *txn, struct pl_bytes key, int by, uint32_t count);
/* The same for long values: that of the node in `slot`, and those that follow in its leaf. */
uint32_t pl_txn_read_values_ahead(struct pl_txn *txn, struct pl_store_slot slot, int by, uint32_t count);

/* Where LMDB finds its lock file while it opens a store. LMDB's own descriptor of it stays open. */
struct pl_store_lock {
    char *path;
    int fd; /* -1: the file is on the disk, and stays there */
};

/* 0 or an errno; after 0, release it when LMDB has opened the store or failed to. */
int pl_store_lock_prepare(struct pl_store_lock *lock, const char *store_path);
void pl_store_lock_release(struct pl_store_lock *lock);

#endif
