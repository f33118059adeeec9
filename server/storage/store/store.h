/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_STORE_H
#define PL_STORAGE_STORE_STORE_H

#include "base/bytes.h"
#include "base/error.h"
#include "base/logger.h"
#include "storage/disk/disk.h"
#include "storage/store/pacer.h"

/**
 * Ordered keys and their values on disk: one LMDB environment, one file, one writing thread, any number of
 * readers that never wait for it. That file is the *tree*. A large store keeps some kinds of keys in *sorted
 * runs* beside it (see below), and its readers see both as one.
 *
 * A store makes nothing durable by itself: a commit only reaches the operating system. After a crash the
 * journal has the data, and checkpoint.h connects the two. So only recovery.h opens the store of a data
 * directory, and all other code gets it from there.
 *
 * Every value is stored behind a checksum over its key and its bytes, which each read verifies: damaged data
 * is PL_ECORRUPT, never a wrong answer.
 *
 * Keys are 1 to 511 bytes in unsigned byte order. Keys that begin with FF FF are the store's own: callers
 * cannot read or write them, and a cursor ends before them.
 */
struct pl_store;

enum { PL_STORE_KEY_MAX = 511, PL_STORE_VALUE_MAX = 64 << 20, PL_STORE_CHECKSUM_BYTES = 8 };

/** Zeroed means the defaults. */
struct pl_store_options {
    uint64_t map_bytes;          /* address space at the start, or twice the file; 0: 1 TiB, or four times */
    uint64_t map_bytes_max;      /* how far it may grow; 0: 64 TiB, or as much as the machine gives */
    uint64_t disk_reserve_bytes; /* `low` when the disk has less free; 0: 256 MiB, or 1/16 of a small disk */
    uint32_t readers_max;        /* readers open at once in this process; 0: 512 */
    bool create;                 /* make the file when there is none; else PL_ENOTFOUND */
    bool read_only;              /* refuse to write, as on a full disk; no other process may write either */
    bool punches_holes;          /* the disk space of free pages may go back to the file system */
    const struct pl_logger *logger; /* may be NULL */
};

/**
 * Open the file at `path`, mode 0600. No other process may have it open: datadir.h makes sure of that.
 * PL_EINUSE when this process has it open already. PL_ECORRUPT when the file is no store. The options are
 * copied.
 */
int pl_store_open(const char *path, const struct pl_store_options *options, struct pl_store **out,
                  struct pl_reason *why);

/**
 * No transaction may be running; readers must have been closed. In a child that was made
 * by fork() this does nothing: the locks and the map belong to the parent.
 */
void pl_store_close(struct pl_store *store);

const char *pl_store_path(const struct pl_store *store);
uint32_t pl_store_page_bytes(const struct pl_store *store);

/** Paces the thread that writes. It lasts as long as the store, and is off at first. */
struct pl_pacer *pl_store_pacer(struct pl_store *store);

/* ---- writing: one thread at a time, and the same from begin to end ---- */

/**
 * What a transaction sees and, when writing, changes. A reader's transaction belongs to the reader. A write transaction
 * knows only the tree, so in a store with runs only a flush (state.h) may write.
 */
struct pl_txn;

/**
 * Begin the write transaction: there is one at a time, so this waits for another thread's to end. Grows the
 * map first when it is nearly used up.
 */
int pl_txn_begin(struct pl_store *store, struct pl_txn **out);

/**
 * Make everything visible to readers that begin after this. The transaction is freed whether or not it
 * succeeds. On failure nothing of it has happened. PL_EFULL when the disk or the map is full (the store stays
 * usable), PL_EIO when the disk failed, which is final: stop writing.
 */
int pl_txn_commit(struct pl_txn *txn);

/** Drop all changes and free the transaction. NULL is allowed. */
void pl_txn_abort(struct pl_txn *txn);

/**
 * Set `key`. Neither argument may be a view into this transaction: the page may move before it is
 * read. After any failure but PL_EINVALID (key or value too long) the transaction must be aborted.
 */
int pl_txn_put(struct pl_txn *txn, struct pl_bytes key, struct pl_bytes value);

/** Remove `key`. PL_ENOTFOUND changes nothing. Other failures as pl_txn_put(). */
int pl_txn_delete(struct pl_txn *txn, struct pl_bytes key);

/**
 * An upper estimate of the memory that the transaction's pages take. Commit and begin another before 64 MiB:
 * beyond that LMDB writes pages early.
 */
uint64_t pl_txn_dirty_bytes(const struct pl_txn *txn);

/**
 * Read one value. Never waits for a writer.
 *
 * `out` is a view into the database's own page, good until the next write in
 * `txn` or its end. PL_ENOTFOUND and PL_ECORRUPT leave `out` untouched.
 */
int pl_txn_get(struct pl_txn *txn, struct pl_bytes key, struct pl_bytes *out);

/**
 * Look for these keys, all of them together, so that they wait for memory together. For callers that know
 * several keys before they read them: pl_txn_get() in the same order then needs no search. Only for a reader's
 * transaction. Pages that are not cached are read together too. It cannot fail. The result, the number of keys that it found, is only informative.
 */
enum { PL_STORE_PREFETCH_MAX = 16 };
size_t pl_txn_prefetch(struct pl_txn *txn, const struct pl_bytes *keys, size_t count);

/** The number of the state it sees: grows by one with each commit that changed something. */
uint64_t pl_txn_id(const struct pl_txn *txn);

/* ---- pages that are not in the page cache ---- */

/** One key, or the beginning of a walk. */
struct pl_store_range {
    struct pl_bytes key;
    uint16_t
        prefix_len; /* a walk ends where keys no longer begin with this much of `key`; 0: it is no walk */
    uint16_t leaves_max; /* that the walk is likely to need after its first */
    bool is_descending;
    uint16_t
        walked_keys; /* if not 0, a load walks upwards over so many keys and their values, or over 1 MiB */
};

/**
 * Any thread: let a page fault in the tree read the pages around it too. That suits a store that fits into memory, because the kernel
 * often drops neighbours together. It is off at first, and a change applies from the next reader or commit on.
 */
void pl_store_set_read_around(struct pl_store *store, bool is_on);

/** True if a read of `range` would have to wait for the disk. It takes a system call, and rarely waits itself. */
bool pl_txn_is_cold(struct pl_txn *txn, const struct pl_store_range *range);

/**
 * Read the pages of these ranges into the page cache, all at the same time, and wait for them. Returns the number of reads
 * from the disk. A write transaction must make its first call before its first write.
 */
enum { PL_STORE_LOAD_MAX = 128 };
size_t pl_txn_load(struct pl_txn *txn, const struct pl_store_range *ranges, size_t count);

/**
 * Decides when reading ahead is worth a check of whether pages are cold: for a small sample, and always for as long as that saves
 * more time than it takes. Requests need cold_alert.h instead. Zeroes are a new one.
 */
struct pl_cold_sampler {
    uint32_t skips_left, checks_left;
};

/** After true, call pl_cold_sampler_note(). */
static inline bool pl_cold_sampler_is_due(struct pl_cold_sampler *sampler)
{
    return sampler->skips_left == 0 || --sampler->skips_left == 0;
}

void pl_cold_sampler_note(struct pl_cold_sampler *sampler, size_t checked, size_t cold);

/* ---- reading: one reader for each thread or loop ---- */

/**
 * Gives a thread snapshots, one after the other. While one is held, its pages cannot be used again and the
 * file grows. So a loop resets its reader before it sleeps, and a long scan resets it between its pages.
 */
struct pl_reader;

/** PL_ELIMIT when readers_max are open. */
int pl_reader_open(struct pl_store *store, struct pl_reader **out);
void pl_reader_close(struct pl_reader *reader);

/**
 * See the newest committed state from now on. The transaction belongs to the reader: it ends at the next
 * reset, and is never committed or aborted. Renewing without a reset in between is allowed. May wait some
 * milliseconds when the map is being grown.
 */
int pl_reader_renew(struct pl_reader *reader, struct pl_txn **out);

/** False in a child made by fork(), and when the map is lost: read no more, pl_reader_renew() says why. */
bool pl_reader_is_usable(const struct pl_reader *reader);

/** Release the snapshot: views and cursors of its transaction are invalid. Calling it twice is allowed. */
void pl_reader_reset(struct pl_reader *reader);

/* ---- cursors ---- */

struct pl_cursor;

/**
 * A cursor of a reader's transaction may be kept: call pl_cursor_renew() after each pl_reader_renew(), and no
 * step allocates. Close it before its reader. A cursor of a write transaction must be closed before that
 * ends.
 */
int pl_cursor_open(struct pl_txn *txn, struct pl_cursor **out);
int pl_cursor_renew(struct pl_cursor *cursor, struct pl_txn *txn);
void pl_cursor_close(struct pl_cursor *cursor);

/**
 * Each moves the cursor and gives the key and value at its new place, as views (see pl_txn_get()).
 * PL_ENOTFOUND: there is none. The results and the place are then undefined until the next seek. `key` and
 * `value` may be NULL; the checksum is verified all the same. After a write in the same transaction, seek
 * again.
 */
int pl_cursor_seek(struct pl_cursor *cursor, struct pl_bytes at_least, struct pl_bytes *key,
                   struct pl_bytes *value);
/** The greatest key less than `below`. */
int pl_cursor_seek_before(struct pl_cursor *cursor, struct pl_bytes below, struct pl_bytes *key,
                          struct pl_bytes *value);
/**
 * The same for a caller that stops at the first key which does not begin with `prefix_len` bytes of the given one. The walk
 * may end there by itself, and looks only into the runs that can have such keys.
 */
int pl_cursor_seek_in(struct pl_cursor *cursor, struct pl_bytes at_least, size_t prefix_len,
                      struct pl_bytes *key, struct pl_bytes *value);
int pl_cursor_seek_before_in(struct pl_cursor *cursor, struct pl_bytes below, size_t prefix_len,
                             struct pl_bytes *key, struct pl_bytes *value);
/** After a seek: the walk will be long, so read as far ahead as if it had come a long way already. */
void pl_cursor_expect_long_walk(struct pl_cursor *cursor);
int pl_cursor_next(struct pl_cursor *cursor, struct pl_bytes *key, struct pl_bytes *value);
int pl_cursor_prev(struct pl_cursor *cursor, struct pl_bytes *key, struct pl_bytes *value);

/**
 * Makes a cursor ask whether a page is cached before it touches it. If it is not, the move fails with PL_EOVERLOAD, and the cursor needs
 * a new seek. The owner may change the fields between two moves. Such a cursor's records must not be used for a reply.
 */
struct pl_page_probe {
    bool starts_reads; /* of a page that is missing, and of those that the walk is likely to need after it */
    bool may_wait;     /* for such a page, so that the move does not fail */
    /*
     * The cursor enters so many leaves without asking, because their reads have been started. It sets this itself. Keep it for the seek
     * that resumes the walk, which then saves most of its system calls.
     */
    uint32_t started_leaves;

    /* What is left of the walk. These only limit what is read ahead. */
    bool is_descending;
    struct pl_bytes prefix, end; /* of its keys. `end` is included; empty: there is none */
    uint32_t rows_left, bytes_left;
};

static inline bool pl_page_probe_covers(const struct pl_page_probe *probe, struct pl_bytes key)
{
    int order = probe->end.len == 0 ? 0 : pl_bytes_compare(key, probe->end);

    return pl_bytes_has_prefix(key, probe->prefix) && (probe->is_descending ? order >= 0 : order <= 0);
}

/** For a reader's cursor, whose moves must then get `key` and `value`. NULL ends it. After either, seek again. */
void pl_cursor_set_probe(struct pl_cursor *cursor, struct pl_page_probe *probe);

struct pl_store_record {
    struct pl_bytes key, value;
};

/**
 * Up to `count_max` steps of pl_cursor_next() within the current leaf, to keys that begin with `prefix` and are less
 * than `below` (empty: no limit). The current key must begin with `prefix`, which is longer than PL_STORE_KIND_AT.
 * Returns how many. It never fails, but stops before damage and before whatever else is unusual, so 0 means only that
 * pl_cursor_next() must go on.
 */
size_t pl_cursor_next_many(struct pl_cursor *cursor, struct pl_bytes prefix, struct pl_bytes below,
                           struct pl_store_record *out, size_t count_max);

/*
 * ---- sorted runs ----
 *
 * A flush of keys that are ordered by a hash rewrites nearly every page of a large tree. So it writes such keys into a new *run*
 * instead, which consists of files that are never changed, its *pieces*. compaction.h merges the runs, and moves the keys that the
 * tree has from before.
 */

enum { PL_STORE_KIND_AT = 2 }; /* the byte of a key that says whether it belongs in runs */

struct pl_store_run_options {
    const struct pl_disk *disk; /* outlives the store */
    struct pl_bytes identity;   /* of the store, for the checksums of its pieces */
    uint64_t piece_bytes;       /* at least; 0: 32 MiB. A store has about 512 pieces at most */
    bool may_have_pieces;       /* even without runs, because a crash has undone their beginning */
    bool may_be_compressed;     /* for rescue.h */
};

/**
 * Open the pieces that the tree lists, and delete all others. Call it once, before any reader or pin is opened. PL_ECORRUPT: one is
 * missing, cut or foreign. After a failure, close the store.
 */
int pl_store_open_runs(struct pl_store *store, const struct pl_store_run_options *options,
                       struct pl_reason *why);

/**
 * On the writing thread: from now on, flushes put a key into runs if `kinds` has the bit of its kind. This cannot be undone, and calling
 * it again changes nothing. Failures are those of pl_txn_commit().
 */
int pl_store_begin_runs(struct pl_store *store, uint64_t kinds, struct pl_reason *why);

struct pl_store_runs {
    bool is_used;
    uint32_t count;
    uint64_t live_bytes;     /* of the pieces, less what is known to be deleted or replaced */
    uint64_t disk_bytes;     /* of the pieces, with those that readers or a checkpoint still need */
    uint64_t unmerged_bytes; /* that the next base merge has to add to the base */
    uint64_t merge_bytes;    /* the free space that this merge needs */
    uint64_t written_bytes;  /* of all pieces since the start */
    uint64_t forced_steps;   /* of merges for which a flush has waited, since the start */
};

/** Zeroes without runs. Any thread. */
struct pl_store_runs pl_store_runs(struct pl_store *store);

/** PL_ECORRUPT if a file of a reader's state was deleted. The maps still have its data, but the next start would fail. */
int pl_txn_verify_names(struct pl_txn *txn, struct pl_reason *why);

/** Read every byte of a reader's pieces, also those that no read of a key needs. PL_ECORRUPT. */
int pl_txn_verify_pieces(struct pl_txn *txn, struct pl_reason *why);

/* ---- compression (compression.h) ---- */

/** Of the values that flushes have tried to compress since the start. Any thread. */
struct pl_compression_totals {
    uint64_t plain_bytes, stored_bytes;
};

struct pl_compression_totals pl_compression_totals(const struct pl_store *store);

/* ---- room and growth ---- */

struct pl_store_room {
    uint64_t map_bytes_max; /* the tree can never be larger */
    uint64_t used_bytes;    /* of it, pages in use (or about to be: free pages count only when it matters) */
    uint64_t live_bytes;    /* the pages and pieces that have records: a copy of the store needs no more */
    uint64_t file_bytes;    /* the tree's length, which never shrinks */
    uint64_t tree_disk_bytes; /* the same without its holes */
    uint64_t unused_bytes;    /* of those, how many have no records and may become holes */
    uint64_t disk_bytes;      /* of the tree and all pieces, without the headroom */
    uint64_t disk_free_bytes; /* usable by us, on the file's disk */
    uint64_t headroom_bytes;  /* allocated by pl_store_keep_headroom(), and so not free */
    uint64_t reusable_bytes;  /* free pages that a flush can use; 0 while there is room without them */
    uint64_t spare_bytes;     /* that copies of tables may add, so that other writes still have room */
    bool low;                 /* stop puts now, so that deletes still find room */
};

/** Cheap enough to ask every second. It calls statvfs(), and walks the free list only when the map or the disk is nearly full. */
int pl_store_room(struct pl_store *store, struct pl_store_room *out);

/**
 * Allocate disk space behind the file's end, so that writes of `expected_bytes` and some deletes still fit if another
 * program fills the disk. The file's size stays, and pl_store_close() gives the space back. It takes less, or nothing,
 * from a disk that is nearly full or cannot do this. Call it on the writing thread.
 */
void pl_store_keep_headroom(struct pl_store *store, uint64_t expected_bytes);

/** Give the disk space from `offset` on back, which no checkpoint may need. Afterwards the store can only be closed. */
void pl_store_discard_from(struct pl_store *store, uint64_t offset);

/**
 * Double the map, if map_bytes_max and the machine allow. Call it between transactions, on the writing
 * thread, whose own readers must be reset. It waits briefly for the readers of other threads. PL_EFULL: it
 * cannot grow. PL_EOVERLOAD: readers did not reset in time.
 */
int pl_store_grow(struct pl_store *store);

struct pl_store_lag {
    uint64_t last_txn_id;
    uint64_t oldest_txn_id; /* of a reader that holds a snapshot, pins apart; last_txn_id when none does */
    uint64_t pinned_txn_id; /* of the checkpoint; last_txn_id when none */
    uint32_t reader_count;  /* open, pins included */
};

void pl_store_lag(struct pl_store *store, struct pl_store_lag *out);

/* ---- for checkpoint.h, recovery.h and store_verifier.h ---- */

/**
 * A pin is a reader that is never read from. It only prevents that the pages of its snapshot are used again.
 * It does not hinder growth.
 */
int pl_pin_open(struct pl_store *store, struct pl_reader **out);

/** Pin the newest committed state, whose number is put into `txn_id`. pl_reader_reset() releases it. */
int pl_pin_take(struct pl_reader *pin, uint64_t *txn_id);

/**
 * The store's own record, which identifies the data directory that it belongs to. PL_ENOTFOUND when it was
 * never set.
 */
int pl_txn_get_identity(struct pl_txn *txn, struct pl_bytes *out);
int pl_txn_put_identity(struct pl_txn *txn, struct pl_bytes identity);

/** The checksum in front of a value: also for code that reads the file without LMDB. */
uint64_t pl_store_checksum(struct pl_bytes key, struct pl_bytes value);

/** True once any read has met a wrong checksum, a damaged or unreadable page, or a missing piece. Any thread. */
bool pl_store_is_corrupt(const struct pl_store *store);

#endif
