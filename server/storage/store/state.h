/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_STATE_H
#define PL_STORAGE_STORE_STATE_H

#include "storage/store/memtable.h"
#include "storage/store/store.h"

/**
 * What is applied: the store's file, and over it, in memory, what has been applied since the last flush.
 *
 *     set ─▸ active memtable ─ freeze ─▸ frozen memtable ─ flush ─▸ the store
 *              ▲ newest                    ▲                          ▲
 *     get ─────┴───────────────────────────┴──────────────────────────┘  first to know wins
 *
 * Everything here is durable already, by the journal. Memory only saves the store from writing a page for
 * every put. A flush goes through the keys in order, so a page that many puts touched is written once. It
 * runs on a worker while the active table takes more. A crash loses both tables; the next start replays the
 * journal into one (pl_state_adopt()).
 *
 * Threads: the shard sets, freezes and drops; one worker flushes; any thread may take snapshots.
 */
struct pl_state;

/** A flush puts about `dirty_bytes_max` into each of its transactions; 0: 4 MiB. `seed`: see pl_memtable_new(). */
int pl_state_new(struct pl_store *store, uint64_t dirty_bytes_max, uint64_t seed, struct pl_state **out);
/**
 * The table that recovery has filled (with the same seed) becomes the active one, before anything else is
 * set. Takes the reference.
 */
void pl_state_adopt(struct pl_state *state, struct pl_memtable *replayed);
/** Every snapshot must have been closed. What was not flushed is in the journal. NULL is allowed. */
void pl_state_free(struct pl_state *state);

/** Set or delete `key`, visible to every snapshot at once, unless held. PL_ENOMEM changes nothing. */
int pl_state_set(struct pl_state *state, struct pl_bytes key, struct pl_bytes value, bool tombstone);

/** Set several keys, in order; see pl_memtable_set_many(). After PL_ENOMEM set all of them again. */
int pl_state_set_many(struct pl_state *state, const struct pl_memtable_entry *entries, size_t count);

/**
 * What is set from now on is invisible until pl_state_publish() shows all of it at once. So readers see a
 * change of several keys whole or not at all. Calling it twice is allowed. Nothing may be frozen in between.
 */
void pl_state_hold(struct pl_state *state);
void pl_state_publish(struct pl_state *state);

/** Set the disk space that flushing both tables is expected to take. */
void pl_state_set_flush_bytes(struct pl_state *state, uint64_t bytes);

/** Whether the store has more `spare_bytes` (store.h) than that. True if they cannot be measured. Any thread. */
bool pl_state_has_spare_room(const struct pl_state *state);

/** The memory that each of the two tables takes. What a freeze allocates for the next table counts as frozen. */
size_t pl_state_active_bytes(const struct pl_state *state);
size_t pl_state_frozen_bytes(const struct pl_state *state);
/** How many keys each of them has. */
size_t pl_state_active_count(const struct pl_state *state);
size_t pl_state_frozen_count(const struct pl_state *state);

/** The share of the frozen table's keys that is in the store, from 0 to 1. */
double pl_state_flush_progress(const struct pl_state *state);

/** The active table becomes the frozen one, and an empty one takes over. PL_EINUSE: one is frozen already. */
int pl_state_freeze(struct pl_state *state);

/**
 * Worker: put what is frozen into the store, in transactions of bounded size, at the pace of the store's pacer.
 * After a failure it may be called again, and repeats what was done with the same result. PL_EFULL, PL_ENOMEM:
 * later; PL_EIO is final. PL_ECORRUPT: it needs a damaged page, so the store can only be read from now on.
 */
int pl_state_flush(struct pl_state *state);

struct pl_flush_stages {
    uint64_t last_kinds;                  /* a bit for each kind of key that only the last stage may write */
    struct pl_bytes mark_key, mark_value; /* put at the end of every other stage, unless the key is empty */
};

/**
 * The same, but it returns after about a sixteenth of the tree was replaced, so that a checkpoint can free those pages. Call it until
 * it sets `is_complete`. A small flush, or one into runs, has only one stage. So has any if `stages` is NULL in all its calls.
 */
int pl_state_flush_stage(struct pl_state *state, const struct pl_flush_stages *stages, bool *is_complete);

/** True if the store has some of what is frozen. Call it while the worker rests. */
bool pl_state_has_begun_flush(const struct pl_state *state);

/** What was frozen is in the store. Its memory is released in steps: call pl_state_release_some() several times a second. */
void pl_state_drop_frozen(struct pl_state *state);
/** Some is kept for later writes, as far as `budget_bytes` has room beside the active and the frozen table. */
void pl_state_release_some(struct pl_state *state, size_t budget_bytes);

/* ---- reading ---- */

/**
 * One thread's view of the state. Between renew and reset it sees at least what was applied when it was
 * renewed. It also sees newer values as they are set or published: a read gives the newest value of its key,
 * a walk the newest values at its beginning. It does not see what is set after a freeze
 * (pl_snapshot_is_current()). While renewed it pins pages and memory, so a loop resets it before it sleeps.
 */
struct pl_snapshot;

int pl_snapshot_open(struct pl_state *state, struct pl_snapshot **out);
void pl_snapshot_close(struct pl_snapshot *snapshot); /* NULL is allowed */
int pl_snapshot_renew(struct pl_snapshot *snapshot);
void pl_snapshot_reset(struct pl_snapshot *snapshot); /* twice is allowed */
/**
 * Until it is reset or unpinned, a renewed snapshot sees no version that is published later. On another thread than the writer's,
 * the pin is valid only if pl_snapshot_is_current() is still true afterwards.
 */
void pl_snapshot_pin(struct pl_snapshot *snapshot);
void pl_snapshot_unpin(struct pl_snapshot *snapshot);
bool pl_snapshot_is_renewed(const struct pl_snapshot *snapshot);
/**
 * True when it is renewed and nothing was frozen since, so that it sees what is set now. Ask this before each
 * new request is read, and renew when it is false.
 */
bool pl_snapshot_is_current(const struct pl_snapshot *snapshot);

/** As pl_txn_get(), or PL_ENOMEM. Views are good until the snapshot is reset or renewed, or until they are released. */
int pl_snapshot_get(struct pl_snapshot *snapshot, struct pl_bytes key, struct pl_bytes *out);

/*
 * The snapshot owns the values that it has decompressed (compression.h). So code that reads without a limit of bytes must release
 * them. Keys, the walk's position, and values of kinds that are never compressed (codec.h) stay valid.
 */
void pl_snapshot_release_values(struct pl_snapshot *snapshot);
/** Release only the value that the walk has given last, and those that were read after it. */
void pl_snapshot_release_step(struct pl_snapshot *snapshot);

/** Prefetch the memory that pl_snapshot_get() needs for these keys: at most PL_STORE_PREFETCH_MAX. */
void pl_snapshot_prefetch(struct pl_snapshot *snapshot, const struct pl_bytes *keys, size_t count);

/** True if a read of `range` would have to wait for the disk. See pl_txn_is_cold(). */
bool pl_snapshot_is_cold(struct pl_snapshot *snapshot, const struct pl_store_range *range);

/** See pl_txn_load(). */
void pl_snapshot_load(struct pl_snapshot *snapshot, const struct pl_store_range *ranges, size_t count);

/** See pl_cursor_set_probe(). It applies to the walks of a renewed snapshot, and not to its gets. */
void pl_snapshot_set_probe(struct pl_snapshot *snapshot, struct pl_page_probe *probe);

/* See pl_txn_verify_names() and pl_txn_verify_pieces(). */
int pl_snapshot_verify_names(struct pl_snapshot *snapshot, struct pl_reason *why);
int pl_snapshot_verify_pieces(struct pl_snapshot *snapshot, struct pl_reason *why);
/** Read both copies of each dictionary of compressed values. PL_ECORRUPT. */
int pl_snapshot_verify_dictionaries(struct pl_snapshot *snapshot);

/*
 * One walk at a time, up or down. As pl_cursor_seek() and the other steps, but `key` and `value` must not be NULL. A walk upwards that
 * is not confined to one kind skips discarded keyspaces (discards.h).
 */
int pl_snapshot_seek(struct pl_snapshot *snapshot, struct pl_bytes at_least, struct pl_bytes *key,
                     struct pl_bytes *value);
int pl_snapshot_seek_before(struct pl_snapshot *snapshot, struct pl_bytes below, struct pl_bytes *key,
                            struct pl_bytes *value);
/** The same for a walk within one prefix, which is much cheaper in a store with runs: see pl_cursor_seek_in(). The value of a key beyond it must not be used. */
int pl_snapshot_seek_in(struct pl_snapshot *snapshot, struct pl_bytes at_least, size_t prefix_len,
                        struct pl_bytes *key, struct pl_bytes *value);
int pl_snapshot_seek_before_in(struct pl_snapshot *snapshot, struct pl_bytes below, size_t prefix_len,
                               struct pl_bytes *key, struct pl_bytes *value);
/** As pl_snapshot_seek(), within a walk that has begun: it goes on as of that beginning. */
int pl_snapshot_skip_to(struct pl_snapshot *snapshot, struct pl_bytes at_least, struct pl_bytes *key,
                        struct pl_bytes *value);
/**
 * Call this after a seek: see pl_cursor_expect_long_walk(). pl_snapshot_has_long_walk() is then true until the next seek or reset,
 * so the walk's owner can tell whether other code has taken the snapshot's only walk meanwhile.
 */
void pl_snapshot_begin_long_walk(struct pl_snapshot *snapshot, const void *owner);
bool pl_snapshot_has_long_walk(const struct pl_snapshot *snapshot, const void *owner);
int pl_snapshot_next(struct pl_snapshot *snapshot, struct pl_bytes *key, struct pl_bytes *value);
int pl_snapshot_prev(struct pl_snapshot *snapshot, struct pl_bytes *key, struct pl_bytes *value);
/**
 * Several steps of pl_snapshot_next(), as pl_cursor_next_many() takes them. Their prefix is `prefix_len` bytes of the
 * current key.
 */
size_t pl_snapshot_next_many(struct pl_snapshot *snapshot, size_t prefix_len, struct pl_bytes below,
                             struct pl_store_record *out, size_t count_max);

#endif
