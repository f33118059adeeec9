/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_JOURNAL_JOURNAL_H
#define PL_STORAGE_JOURNAL_JOURNAL_H

#include "base/clock.h"
#include "storage/disk/disk.h"

/**
 * The journal makes writes durable. Records are written in order, into segment files that were filled with
 * zeros before. One sync serves all records that gathered while the sync before it ran.
 *
 *     shard   append append append ── seal ┐               append append ── seal
 *     worker                               └ run_sync ─┐                      └ ...
 *     shard                                   end_sync ┘ ▸ durable moves, replies go out
 *
 * A *position* counts the bytes of all records since the journal was made; segments' headers and ends do not
 * count. A record lies wholly in one segment.
 *
 * Threads: one thread, the owner, calls everything but pl_journal_run_sync() and pl_journal_prepare(). Each
 * of those two runs on at most one thread at a time, in parallel to the owner and to each other. A program
 * with a single thread calls them in turn.
 *
 * Failures: when there is no memory or no room for a record (PL_ENOMEM, PL_EFULL), the journal is unchanged,
 * and the caller may try again later. A failed write or sync is final, because nobody knows what the disk
 * holds. Everything after it returns PL_EREADONLY until the journal is opened again.
 */

enum {
    PL_JOURNAL_SEGMENT_BYTES = 64 << 20,
    PL_JOURNAL_FIRST_SEGMENT_BYTES = 1 << 20,
    PL_JOURNAL_PAYLOAD_MAX = 32 << 20,
};

/** What a record is. The journal itself writes MARK; it passes all others through. Numbers are never reused. */
enum pl_journal_kind {
    PL_JOURNAL_CHANGE = 1,     /* a partition's change */
    PL_JOURNAL_CHECKPOINT = 2, /* LMDB is durable as of here; the store's own payload */
    PL_JOURNAL_MARK = 3,       /* no payload: written only to say how far the journal is durable */
    PL_JOURNAL_END = 4,        /* closes a segment; never seen by a visitor or a cursor */

    /* Of a group's log (storage/raft/entry.h); only a directory of format 3 has them. `partition` is the group's first. */
    PL_JOURNAL_ENTRY = 5, /* closes the changes of the entry `index` of `term` */
    PL_JOURNAL_VOTE = 6,  /* this node is in `term`, and has voted for the node `index`; 0: for none */
    PL_JOURNAL_CUT = 7,   /* entries from `index` on are void, and changes that no ENTRY has closed */
    PL_JOURNAL_BASE = 8,  /* the log begins after the entry `index` of `term` */
};

/** The `index` of a CHECKPOINT that was put back after a cut, so that its store may be ahead of the journal. Others have 0. */
enum { PL_JOURNAL_SALVAGED = 1 };

struct pl_journal_record {
    uint8_t kind;
    uint16_t partition;
    uint64_t index;
    uint64_t term;
    uint64_t position;   /* where it begins */
    uint64_t durable;    /* up to where the journal was known durable when this was written */
    uint32_t generation; /* which opening of the journal wrote it */
    struct pl_bytes payload;
};

struct pl_journal_options {
    const struct pl_disk *disk; /* kept; must outlive the journal */
    struct pl_random random;    /* asked once, when a journal is made */
    uint64_t segment_bytes;     /* 0: PL_JOURNAL_SEGMENT_BYTES */
    /* 0: PL_JOURNAL_FIRST_SEGMENT_BYTES. Each new segment has four times the bytes of the one before, up to
     * segment_bytes: a new directory is made in no time and a small one stays small. */
    uint64_t first_segment_bytes;
};

/** Called for every record in order, the view good during the call; not 0 ends the scan with that result. */
typedef int (*pl_journal_visit_fn)(void *arg, const struct pl_journal_record *record);

struct pl_journal;

/**
 * Make an empty journal in the directory `dir`, which exists. On return the journal is durable in `dir`, but
 * the caller must sync the name of `dir` itself. PL_EINUSE when there is one already. After a failure there
 * is no journal or, when the disk did not even allow its removal, an empty one. PL_ECORRUPT: `dir` had a
 * journal with records, and all its segments are gone.
 */
int pl_journal_create(const char *dir, const struct pl_journal_options *options, struct pl_journal **journal,
                      struct pl_reason *why);

/**
 * Open a journal, pass every record to `visit` (may be NULL), cut a torn tail, and make durable what is left.
 *
 * PL_ENOTFOUND: there is no segment in `dir`. PL_ECORRUPT: there is damage that a power loss cannot cause, so
 * acknowledged writes may be lost. `why` names file, offset and positions, and nothing was changed.
 * PL_EFORMAT: written by a newer version. A result of `visit` that is not 0 is returned.
 */
int pl_journal_open(const char *dir, const struct pl_journal_options *options, pl_journal_visit_fn visit,
                    void *arg, struct pl_journal **journal, struct pl_reason *why);

/** Records that were not sealed and ended are dropped. Nothing may be in flight on a worker. NULL is allowed. */
void pl_journal_close(struct pl_journal *journal);

/** What a scan found after the last good record. */
struct pl_journal_tail {
    uint64_t torn_bytes;     /* at least so many were written there, but not acknowledged */
    bool lacks_durable_file; /* it is missing or damaged, so a loss of the last records would not show */
};

/** What a scan found. */
struct pl_journal_extent {
    uint64_t start; /* first position there is */
    uint64_t end;   /* one past the last good record */
    uint64_t records;
    struct pl_journal_tail tail;
};

/**
 * Check every segment and record without changing anything: for `perilune check`. Errors as
 * pl_journal_open().
 */
int pl_journal_verify(const struct pl_disk *disk, const char *dir, pl_journal_visit_fn visit, void *arg,
                      struct pl_journal_extent *extent, struct pl_reason *why);

/**
 * The repair of last resort: drop everything from the first damage on, so that the journal opens again.
 * Segments after it are kept as *.damaged. `*end` is the position where the journal now ends. Does nothing to
 * a sound journal.
 */
int pl_journal_cut(const struct pl_disk *disk, const char *dir, uint64_t *end, struct pl_reason *why);

/**
 * Find the newest sound record of `kind`, also behind damage. Its payload is put into `payload`.
 * PL_ENOTFOUND: there is none.
 */
int pl_journal_find_last(const struct pl_disk *disk, const char *dir, enum pl_journal_kind kind,
                         struct pl_buf *payload, struct pl_reason *why);

enum pl_journal_use {
    PL_JOURNAL_GROW,   /* does not use the reserve: puts */
    PL_JOURNAL_SHRINK, /* may use it: deletes, checkpoints */
    PL_JOURNAL_HELD,   /* has its room already: see pl_journal_hold() */
};

/**
 * Gather a record; the payload is copied. `*position` (may be NULL) is where it begins; it is durable when
 * pl_journal_durable() is greater. `record->position`, `durable` and `generation` are not read.
 *
 * PL_EFULL: the disk has no room for another segment (only the reserve is left, for PL_JOURNAL_SHRINK).
 * PL_EINVALID: larger than PL_JOURNAL_PAYLOAD_MAX. Waits for the disk only when pl_journal_prepare() was not
 * called in time.
 */
int pl_journal_append(struct pl_journal *journal, const struct pl_journal_record *record,
                      enum pl_journal_use use, uint64_t *position, struct pl_reason *why);

/**
 * Keep room for records that take `bytes` in all (pl_journal_record_bytes()), in the reserve if need be. Until
 * the next seal, appending them with PL_JOURNAL_HELD cannot lack memory or room, and other records leave that
 * room alone. Of two calls the greater counts. PL_EFULL, PL_ENOMEM, PL_EREADONLY: what was held before still
 * is.
 */
int pl_journal_hold(struct pl_journal *journal, uint64_t bytes, struct pl_reason *why);

/** Gather a MARK if no record says yet how far the journal is durable now; else do nothing. For an idle timer. */
int pl_journal_mark(struct pl_journal *journal);

/**
 * Let the next batch that is synced also sync the file `durable` (journal_durable.h). A batch with a MARK always
 * does, so this is for a timer while the journal is busy.
 */
void pl_journal_schedule_durable_file(struct pl_journal *journal);

/** Whether the batch in flight also syncs that file. */
bool pl_journal_is_syncing_durable_file(const struct pl_journal *journal);

/**
 * The gathered records become the batch in flight, up to `*end`. False when there is nothing to write (nor,
 * with `sync`, to sync), when a batch is in flight, or after a failure.
 *
 * `sync` says whether this batch is to be made durable: always with --sync always, from time to time with
 * interval.
 */
bool pl_journal_seal(struct pl_journal *journal, bool sync, uint64_t *end);

/**
 * Worker: write the batch in flight, and sync it if it was sealed so. Hand the result to
 * pl_journal_end_sync().
 */
int pl_journal_run_sync(struct pl_journal *journal, struct pl_reason *why);

/** The batch was written: positions move. With `rc` not 0 the journal takes no more records. */
void pl_journal_end_sync(struct pl_journal *journal, int rc);

/** First position that can still be read. */
uint64_t pl_journal_start(const struct pl_journal *journal);

/** Up to here all is synced. */
uint64_t pl_journal_durable(const struct pl_journal *journal);

/**
 * Up to here all is in the files: what may be acknowledged without --sync always, and what a cursor can
 * read.
 */
uint64_t pl_journal_written(const struct pl_journal *journal);

/** Where the next record will begin. */
uint64_t pl_journal_end(const struct pl_journal *journal);

/** The tail that pl_journal_open() found, and cut off. */
struct pl_journal_tail pl_journal_tail_at_open(const struct pl_journal *journal);

/** True once a write or a sync has failed. */
bool pl_journal_failed(const struct pl_journal *journal);

/**
 * True while puts are refused because there is no room. Call pl_journal_prepare() from time to time: it finds
 * out whether there is room again.
 */
bool pl_journal_full(struct pl_journal *journal);

/**
 * Records before `position` are no longer needed. The next pl_journal_prepare() gets the segments that end
 * before it.
 */
void pl_journal_trim(struct pl_journal *journal, uint64_t position);

/** Use about `bytes` more of the trimmed segments again. A new segment costs twice the writing, as it is filled with zeros first. */
void pl_journal_keep_spares(struct pl_journal *journal, uint64_t bytes);

/** Make a new segment only if `bytes` of the disk stay free, because the store needs them for the records that are already here. */
void pl_journal_leave_free(struct pl_journal *journal, uint64_t bytes);

/** True when pl_journal_prepare() has something to do. Cheap; ask after each turn. */
bool pl_journal_wants_prepare(struct pl_journal *journal);

/**
 * False: the current segment is nearly full, and the next one is still to be prepared. A record that does not fit any more would wait
 * for that. Always true when the disk has no room for another one.
 */
bool pl_journal_is_ahead(struct pl_journal *journal);

/**
 * Worker: recycle trimmed segments (at most two spares are kept) and make the next segment before it is
 * needed. PL_EFULL: not now, try again later; PL_EIO likewise, unless pl_journal_failed().
 */
int pl_journal_prepare(struct pl_journal *journal, struct pl_reason *why);

/*
 * Before closing, to leave a small journal. Nothing may be in flight on a worker. Failures only leave it larger.
 *
 *     begin_small_segment ─▸ a checkpoint, which trims all others ─▸ remove_unused
 */
/** True: the current segment is large, and the next record will begin one of PL_JOURNAL_FIRST_SEGMENT_BYTES. */
bool pl_journal_begin_small_segment(struct pl_journal *journal);
/** Remove the spares and the trimmed segments. */
int pl_journal_remove_unused(struct pl_journal *journal);

/**
 * Reads records from a position on, for recovery and feeds. The journal's owner uses it, and closes it before
 * the journal.
 */
struct pl_journal_cursor;

/**
 * `position` is where a record begins, or pl_journal_end(). PL_ENOTFOUND: trimmed already, or not yet
 * written.
 */
int pl_journal_cursor_open(struct pl_journal *journal, uint64_t position, struct pl_journal_cursor **cursor,
                           struct pl_reason *why);

/**
 * The next record up to pl_journal_written(). The payload is a view, good until the next call on this cursor.
 * PL_ENOTFOUND: no more for now, ask again after a sync. PL_ECLOSED: the records at the cursor were trimmed.
 * PL_ECORRUPT: damage.
 */
int pl_journal_cursor_next(struct pl_journal_cursor *cursor, struct pl_journal_record *record,
                           struct pl_reason *why);

/** Where the next record will be read. */
uint64_t pl_journal_cursor_position(const struct pl_journal_cursor *cursor);

void pl_journal_cursor_close(struct pl_journal_cursor *cursor);

#endif
