/* SPDX-License-Identifier: MIT */
#include "storage/store/state.h"

#include "storage/store/codec.h"
#include "storage/store/compression.h"
#include "storage/store/deleted_ranges.h"
#include "storage/store/findings.h"
#include "storage/store/flush.h"
#include "storage/store/footprint.h"
#include "storage/store/space_version.h"
#include "storage/store/store_internal.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#define DIRTY_BYTES_DEFAULT (UINT64_C(4) << 20)
#define SPARE_BYTES_MAX     (UINT64_C(128) << 20)
#define RELEASE_STEP_BYTES  (UINT64_C(32) << 20)

constexpr size_t SPACE_BYTES = 7; /* partition u16 ▸ kind u8 ▸ id u32 */
constexpr int SPACE_SLOT_BITS = 13;

struct pl_state {
    struct pl_store *store;
    uint64_t dirty_bytes_max;
    pthread_mutex_t lock; /* of the two pointers: a snapshot must take both as of the same moment */
    struct pl_memtable *active;
    struct pl_memtable *frozen;  /* NULL: none */
    struct pl_memtable *retired; /* flushed, and not yet freed; NULL: none */
    size_t budget_bytes;         /* of the last pl_state_release_some() */
    size_t reserved_bytes;       /* that the active table had when the other was frozen */
    atomic_size_t flushed_count; /* of the frozen table's keys */
    bool is_flushed;             /* all of them: a second flush would add a second run */
    struct pl_flush_progress progress;
    _Atomic uint64_t freezes;   /* how many there have been */
    _Atomic uint64_t published; /* readers see the tables as of this version */
    _Atomic uint64_t set_count; /* of pl_state_set(), whose keys need no new version */
    uint64_t version;           /* what is set now belongs to this version: the published one, or the next */
    struct pl_deleted_ranges deleted;
    _Atomic uint64_t flush_bytes; /* see pl_state_set_flush_bytes() */
    uint64_t seed;
    _Atomic uint64_t
        space_versions[1 << SPACE_SLOT_BITS]; /* of the last change that set a key with this slot */
};

static size_t space_slot(struct pl_bytes key)
{
    uint64_t space = 0;

    if (key.len >= SPACE_BYTES)
        memcpy(&space, key.data, SPACE_BYTES);
    return (size_t)((space ^ space >> 29) * UINT64_C(0x9e3779b97f4a7c15) >> (64 - SPACE_SLOT_BITS));
}

int pl_state_new(struct pl_store *store, uint64_t dirty_bytes_max, uint64_t seed, struct pl_state **out)
{
    struct pl_state *state = calloc(1, sizeof *state);

    if (state == NULL)
        return PL_ENOMEM;
    state->active = pl_memtable_new(seed);
    if (state->active == NULL) {
        free(state);
        return PL_ENOMEM;
    }
    state->store = store;
    state->seed = seed;
    state->dirty_bytes_max = dirty_bytes_max != 0 ? dirty_bytes_max : DIRTY_BYTES_DEFAULT;
    pthread_mutex_init(&state->lock, NULL);
    pl_deleted_ranges_init(&state->deleted);
    pl_deleted_ranges_reset(&state->deleted, state->active, NULL);
    *out = state;
    return 0;
}

void pl_state_adopt(struct pl_state *state, struct pl_memtable *replayed)
{
    pl_deleted_ranges_reset(&state->deleted, replayed, NULL);
    pl_memtable_unref(state->active);
    state->active = replayed;
}

void pl_state_free(struct pl_state *state)
{
    if (state == NULL)
        return;
    pl_memtable_unref(state->active);
    pl_memtable_unref(state->frozen);
    pl_memtable_unref(state->retired);
    pthread_mutex_destroy(&state->lock);
    pl_deleted_ranges_deinit(&state->deleted);
    free(state);
}

int pl_state_set(struct pl_state *state, struct pl_bytes key, struct pl_bytes value, bool tombstone)
{
    int rc = pl_memtable_set(state->active, key, value, tombstone);

    atomic_fetch_add_explicit(&state->set_count, 1, memory_order_release);
    pl_deleted_ranges_note(&state->deleted, &(struct pl_memtable_entry){ key, value, tombstone }, 1);
    return rc;
}

int pl_state_set_many(struct pl_state *state, const struct pl_memtable_entry *entries, size_t count)
{
    int rc = pl_memtable_set_many(state->active, entries, count);

    pl_deleted_ranges_note(&state->deleted, entries, count);
    for (size_t i = 0; i < count; i++)
        atomic_store_explicit(&state->space_versions[space_slot(entries[i].key)], state->version,
                              memory_order_release);
    return rc;
}

void pl_state_hold(struct pl_state *state)
{
    state->version = atomic_load_explicit(&state->published, memory_order_relaxed) + 1;
    pl_memtable_set_version(state->active, state->version);
    atomic_store_explicit(&state->deleted.written_version, state->version, memory_order_release);
}

void pl_state_publish(struct pl_state *state)
{
    atomic_store_explicit(&state->published, state->version, memory_order_release);
}

void pl_state_set_flush_bytes(struct pl_state *state, uint64_t bytes)
{
    atomic_store_explicit(&state->flush_bytes, bytes, memory_order_relaxed);
}

bool pl_state_has_spare_room(const struct pl_state *state)
{
    struct pl_store_room room;

    return pl_store_room(state->store, &room) != 0 || room.spare_bytes > atomic_load(&state->flush_bytes);
}

size_t pl_state_active_count(const struct pl_state *state)
{
    return pl_memtable_count(state->active);
}

size_t pl_state_frozen_count(const struct pl_state *state)
{
    return state->frozen == NULL ? 0 : pl_memtable_count(state->frozen);
}

size_t pl_state_active_bytes(const struct pl_state *state)
{
    return pl_memtable_size_bytes(state->active) - (state->frozen == NULL ? 0 : state->reserved_bytes);
}

size_t pl_state_frozen_bytes(const struct pl_state *state)
{
    return state->frozen == NULL ? 0 : pl_memtable_size_bytes(state->frozen) + state->reserved_bytes;
}

double pl_state_flush_progress(const struct pl_state *state)
{
    size_t count = state->frozen == NULL ? 0 : pl_memtable_count(state->frozen);

    return count == 0
               ? 1
               : (double)atomic_load_explicit(&state->flushed_count, memory_order_relaxed) / (double)count;
}

int pl_state_freeze(struct pl_state *state)
{
    struct pl_memtable *fresh;

    if (state->frozen != NULL)
        return PL_EINUSE;
    fresh = pl_memtable_new_after(state->active);
    if (fresh == NULL)
        return PL_ENOMEM;
    /* The store has no versions, so half a change must not get there. */
    PL_ASSERT(atomic_load_explicit(&state->published, memory_order_relaxed) == state->version);
    pl_memtable_set_version(fresh, state->version);
    pl_memtable_take_spares(fresh, state->active);
    state->reserved_bytes = pl_memtable_size_bytes(fresh);
    state->is_flushed = false;
    state->progress = (struct pl_flush_progress){ 0 };
    pl_deleted_ranges_reset(&state->deleted, fresh, state->active);
    atomic_store_explicit(&state->flushed_count, 0, memory_order_relaxed);
    pthread_mutex_lock(&state->lock);
    state->frozen = state->active;
    state->active = fresh;
    atomic_fetch_add_explicit(&state->freezes, 1, memory_order_release);
    pthread_mutex_unlock(&state->lock);
    return 0;
}

void pl_state_drop_frozen(struct pl_state *state)
{
    pl_deleted_ranges_reset(&state->deleted, state->active, NULL);
    pl_memtable_unref(state->retired); /* a snapshot has kept it, and will free it */
    pthread_mutex_lock(&state->lock);
    state->retired = state->frozen;
    state->frozen = NULL;
    pthread_mutex_unlock(&state->lock);
    pl_state_release_some(state, state->budget_bytes);
}

void pl_state_release_some(struct pl_state *state, size_t budget_bytes)
{
    size_t used_bytes = pl_state_active_bytes(state) + pl_state_frozen_bytes(state);
    size_t spare_bytes_max = budget_bytes > used_bytes ? budget_bytes - used_bytes : 0;

    if (spare_bytes_max > SPARE_BYTES_MAX)
        spare_bytes_max = SPARE_BYTES_MAX;
    state->budget_bytes = budget_bytes;
    pl_memtable_limit_spares(state->active, spare_bytes_max);
    if (state->retired != NULL)
        pl_memtable_recycle(state->active, state->retired, spare_bytes_max);
    if (state->retired != NULL && pl_memtable_free_some(state->retired, RELEASE_STEP_BYTES))
        state->retired = NULL;
}

int pl_state_flush(struct pl_state *state)
{
    bool is_complete;

    return pl_state_flush_stage(state, NULL, &is_complete);
}

int pl_state_flush_stage(struct pl_state *state, const struct pl_flush_stages *stages, bool *is_complete)
{
    int rc = state->frozen == NULL || state->is_flushed
                 ? 0
                 : pl_flush(state->store, state->frozen, state->dirty_bytes_max, stages, &state->progress,
                            &state->flushed_count);

    *is_complete = state->is_flushed = rc == 0 && state->progress.next == NULL;
    /* A table that was dropped since the freeze may have the space that this flush needs, or its damage. The journal has its marker. */
    if (rc == PL_EFULL || rc == PL_ECORRUPT)
        (void)pl_store_add_discards(state->store, state->active);
    return rc;
}

bool pl_state_has_begun_flush(const struct pl_state *state)
{
    return state->is_flushed || state->store->is_partly_flushed;
}

/* ---- snapshots -------------------------------------------------------------------------------------- */

/* The three places to look, newest first. */
enum { ACTIVE, FROZEN, TABLES };

enum { PREFIX_BYTES_MAX = 15 }; /* more would save no look into a run */

struct pl_snapshot {
    struct pl_state *state;
    struct pl_reader *reader;
    struct pl_cursor *cursor; /* opened with the first transaction */
    struct pl_txn *txn;       /* NULL: reset */
    struct pl_memtable *tables[TABLES];
    uint64_t freezes;                  /* before it was renewed */
    const _Atomic uint64_t *published; /* the state's, or `pinned` */
    _Atomic uint64_t pinned;

    /* The walk: each source stands on the next key that it has. */
    bool down;
    size_t prefix_len; /* 0: it is not confined */
    char prefix[PREFIX_BYTES_MAX];
    uint64_t version; /* of its begin */
    const struct pl_memtable_node *nodes[TABLES];
    bool stored; /* the store's cursor has a current key */
    struct pl_bytes stored_key, stored_value;
    struct pl_bytes key; /* what was given last */
    const void *owner;   /* of a long walk; NULL: it is another one */
    uint64_t kept_span;  /* the last one that was found not to be discarded */

    struct pl_decoder decoder; /* its `cache` is NULL in a store without compression */
    size_t count_before_step;  /* of the decoder's values, before the walk gave its last one */
};

int pl_snapshot_open(struct pl_state *state, struct pl_snapshot **out)
{
    struct pl_snapshot *snapshot = calloc(1, sizeof *snapshot);
    int rc;

    if (snapshot == NULL)
        return PL_ENOMEM;
    snapshot->state = state;
    snapshot->published = &state->published;
    snapshot->decoder.cache = pl_compression_cache(state->store);
    rc = pl_reader_open(state->store, &snapshot->reader);
    if (rc != 0) {
        free(snapshot);
        return rc;
    }
    *out = snapshot;
    return 0;
}

void pl_snapshot_close(struct pl_snapshot *snapshot)
{
    if (snapshot == NULL)
        return;
    pl_snapshot_reset(snapshot);
    if (snapshot->cursor != NULL)
        pl_cursor_close(snapshot->cursor);
    pl_reader_close(snapshot->reader);
    pl_decoder_deinit(&snapshot->decoder);
    free(snapshot);
}

void pl_snapshot_release_values(struct pl_snapshot *snapshot)
{
    if (snapshot->decoder.count > 0)
        pl_decoder_release(&snapshot->decoder, 0);
}

void pl_snapshot_release_step(struct pl_snapshot *snapshot)
{
    if (snapshot->decoder.count > 0)
        pl_decoder_release(&snapshot->decoder, snapshot->count_before_step);
}

void pl_snapshot_reset(struct pl_snapshot *snapshot)
{
    if (snapshot->txn == NULL)
        return;
    pl_snapshot_release_values(snapshot);
    pl_reader_reset(snapshot->reader);
    snapshot->txn = NULL;
    snapshot->owner = NULL;
    pl_snapshot_unpin(snapshot);
    for (int i = 0; i < TABLES; i++) {
        pl_memtable_unref(snapshot->tables[i]);
        snapshot->tables[i] = NULL;
    }
}

bool pl_snapshot_is_renewed(const struct pl_snapshot *snapshot)
{
    return snapshot->txn != NULL;
}

bool pl_snapshot_is_current(const struct pl_snapshot *snapshot)
{
    return snapshot->txn != NULL && pl_reader_is_usable(snapshot->reader) &&
           snapshot->freezes == atomic_load_explicit(&snapshot->state->freezes, memory_order_acquire);
}

static void take_tables(struct pl_snapshot *snapshot)
{
    struct pl_state *state = snapshot->state;

    pthread_mutex_lock(&state->lock);
    snapshot->freezes = atomic_load_explicit(&state->freezes, memory_order_relaxed);
    snapshot->tables[ACTIVE] = pl_memtable_ref(state->active);
    snapshot->tables[FROZEN] = state->frozen == NULL ? NULL : pl_memtable_ref(state->frozen);
    pthread_mutex_unlock(&state->lock);
}

/*
 * Take the tables first and the store second. What a flush moves in between is then seen twice; in the other
 * order it would not be seen at all.
 */
static int take_sources(struct pl_snapshot *snapshot, struct pl_txn **txn)
{
    take_tables(snapshot);
    return pl_reader_renew(snapshot->reader, txn);
}

int pl_snapshot_renew(struct pl_snapshot *snapshot)
{
    struct pl_txn *txn;
    int rc;

    pl_snapshot_reset(snapshot);
    rc = take_sources(snapshot, &txn);
    if (rc == 0) {
        snapshot->txn = txn;
        rc = snapshot->cursor == NULL ? pl_cursor_open(txn, &snapshot->cursor)
                                      : pl_cursor_renew(snapshot->cursor, txn);
        if (rc != 0)
            pl_snapshot_reset(snapshot);
        return rc;
    }
    for (int i = 0; i < TABLES; i++) {
        pl_memtable_unref(snapshot->tables[i]);
        snapshot->tables[i] = NULL;
    }
    return rc;
}

/* All values of this version are in the tables. */
static uint64_t published_version(const struct pl_snapshot *snapshot)
{
    return atomic_load_explicit(snapshot->published, memory_order_acquire);
}

void pl_snapshot_pin(struct pl_snapshot *snapshot)
{
    atomic_store(&snapshot->pinned, published_version(snapshot));
    snapshot->published = &snapshot->pinned;
}

void pl_snapshot_unpin(struct pl_snapshot *snapshot)
{
    snapshot->published = &snapshot->state->published;
}

uint64_t pl_snapshot_space_version(const struct pl_snapshot *snapshot, struct pl_bytes key)
{
    const struct pl_state *state = snapshot->state;
    uint64_t version = atomic_load(&state->space_versions[space_slot(key)]);

    return version > atomic_load(&state->published) ? 0 : (state->seed + version) << 1 | 1;
}

uint64_t pl_snapshot_change_count(const struct pl_snapshot *snapshot)
{
    return published_version(snapshot) +
           atomic_load_explicit(&snapshot->state->set_count, memory_order_acquire);
}

static inline int get_at(struct pl_snapshot *snapshot, struct pl_bytes key, uint64_t version,
                         struct pl_bytes *out)
{
    struct pl_memtable_entry entry;
    uint64_t hash = pl_memtable_hash(snapshot->tables[ACTIVE], key);

    for (int i = 0; i < TABLES; i++) {
        if (snapshot->tables[i] == NULL ||
            !pl_memtable_get_at(snapshot->tables[i], key, hash, version, &entry))
            continue;
        if (entry.tombstone)
            return PL_ENOTFOUND;
        *out = entry.value;
        return 0;
    }
    return pl_txn_get(snapshot->txn, key, out);
}

/* A merge can reveal an old record of a discarded keyspace whose dictionaries are gone. That is no damage, and its value is empty. */
static int decode(struct pl_snapshot *s, struct pl_bytes key, struct pl_bytes stored, struct pl_bytes *out)
{
    char room[PL_DISCARD_MARKER_BYTES];
    int rc = pl_decode(&s->decoder, s->txn, key, &stored);

    if (rc == PL_ECORRUPT &&
        get_at(s, pl_discard_marker(pl_span_of(key), room), published_version(s), &stored) == 0)
        rc = 0;
    if (rc == 0)
        *out = stored;
    return pl_store_note_read(s->state->store, rc);
}

int pl_snapshot_get(struct pl_snapshot *snapshot, struct pl_bytes key, struct pl_bytes *out)
{
    struct pl_bytes stored;
    int rc;

    if (snapshot->decoder.cache == NULL)
        return get_at(snapshot, key, published_version(snapshot), out);
    rc = get_at(snapshot, key, published_version(snapshot), &stored);
    return rc != 0 ? rc : decode(snapshot, key, stored, out);
}

/* Keys that are found in memory need no look into the store. */
static size_t unknown_of(const struct pl_snapshot *snapshot, const struct pl_bytes *keys,
                         const uint64_t *hashes, size_t count, struct pl_bytes *unknown)
{
    struct pl_memtable_entry entry;
    size_t left = 0;

    for (size_t i = 0; i < count; i++) {
        bool known = false;

        for (int t = 0; t < TABLES && !known; t++)
            known = snapshot->tables[t] != NULL &&
                    pl_memtable_get(snapshot->tables[t], keys[i], hashes[i], &entry);
        if (!known)
            unknown[left++] = keys[i];
    }
    return left;
}

_Static_assert((int)PL_STORE_PREFETCH_MAX <= (int)PL_MEMTABLE_MANY_MAX, "one group serves both");

void pl_snapshot_prefetch(struct pl_snapshot *snapshot, const struct pl_bytes *keys, size_t count)
{
    struct pl_bytes unknown[PL_STORE_PREFETCH_MAX];
    uint64_t hashes[PL_STORE_PREFETCH_MAX] = { 0 };

    PL_ASSERT(count <= PL_STORE_PREFETCH_MAX);
    for (size_t i = 0; i < count; i++)
        hashes[i] = pl_memtable_hash(snapshot->tables[ACTIVE], keys[i]);
    for (int t = 0; t < TABLES; t++)
        if (snapshot->tables[t] != NULL)
            pl_memtable_prefetch(snapshot->tables[t], hashes, count);
    count = unknown_of(snapshot, keys, hashes, count, unknown);
    (void)pl_txn_prefetch(snapshot->txn, unknown, count);
}

bool pl_snapshot_is_cold(struct pl_snapshot *snapshot, const struct pl_store_range *range)
{
    uint64_t hash = pl_memtable_hash(snapshot->tables[ACTIVE], range->key);
    struct pl_bytes unknown;

    return (range->prefix_len > 0 || unknown_of(snapshot, &range->key, &hash, 1, &unknown) > 0) &&
           pl_txn_is_cold(snapshot->txn, range);
}

void pl_snapshot_load(struct pl_snapshot *snapshot, const struct pl_store_range *ranges, size_t count)
{
    (void)pl_txn_load(snapshot->txn, ranges, count);
}

void pl_snapshot_set_probe(struct pl_snapshot *snapshot, struct pl_page_probe *probe)
{
    pl_cursor_set_probe(snapshot->cursor, probe);
}

int pl_snapshot_verify_names(struct pl_snapshot *snapshot, struct pl_reason *why)
{
    return pl_txn_verify_names(snapshot->txn, why);
}

int pl_snapshot_verify_pieces(struct pl_snapshot *snapshot, struct pl_reason *why)
{
    return pl_txn_verify_pieces(snapshot->txn, why);
}

int pl_snapshot_verify_older_piece(struct pl_snapshot *snapshot, uint64_t *number, size_t *size_bytes)
{
    return pl_txn_verify_older_piece(snapshot->txn, number, size_bytes);
}

int pl_snapshot_footprint(struct pl_snapshot *snapshot, struct pl_footprint_range range,
                          struct pl_footprint *out)
{
    return pl_txn_footprint(snapshot->txn, snapshot->tables, TABLES, range, out);
}

struct pl_footprint_totals pl_snapshot_footprint_totals(struct pl_snapshot *snapshot)
{
    return pl_txn_footprint_totals(snapshot->txn);
}

int pl_snapshot_verify_dictionaries(struct pl_snapshot *snapshot)
{
    return pl_compression_verify(snapshot->txn);
}

/* ---- the walk --------------------------------------------------------------------------------------- */

/* The key that ends a confined walk may have a large value, which nobody needs. */
static int decode_step(struct pl_snapshot *s, struct pl_bytes *value)
{
    s->count_before_step = s->decoder.count;
    return pl_bytes_has_prefix(s->key, pl_bytes(s->prefix, s->prefix_len)) ? decode(s, s->key, *value, value)
                                                                           : 0;
}

static int note_stored(struct pl_snapshot *s, int rc)
{
    s->stored = rc == 0;
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static int step_stored(struct pl_snapshot *s)
{
    return note_stored(s, s->down ? pl_cursor_prev(s->cursor, &s->stored_key, &s->stored_value)
                                  : pl_cursor_next(s->cursor, &s->stored_key, &s->stored_value));
}

/*
 * A skip list has links in one direction only, so a step down is a new search. Keys that were inserted after
 * the walk began are skipped.
 */
static void step_table(struct pl_snapshot *s, int i, struct pl_bytes key)
{
    struct pl_memtable_entry entry = { .key = key };

    do {
        s->nodes[i] =
            s->down ? pl_memtable_seek_before(s->tables[i], entry.key) : pl_memtable_next(s->nodes[i]);
        if (s->nodes[i] == NULL)
            return;
        entry.key = pl_memtable_key(s->nodes[i]);
    } while (!pl_memtable_read_at(s->nodes[i], s->version, &entry));
}

/* Begin in a table, at the node that a search has found. */
static void enter_table(struct pl_snapshot *s, int i, const struct pl_memtable_node *node)
{
    struct pl_memtable_entry entry;

    s->nodes[i] = node;
    if (node != NULL && !pl_memtable_read_at(node, s->version, &entry))
        step_table(s, i, pl_memtable_key(node));
}

/* The next key of all sources, with its newest value or the fact that it is deleted. False: none is left. */
static bool choose(const struct pl_snapshot *s, struct pl_memtable_entry *out)
{
    bool found = s->stored;

    *out = (struct pl_memtable_entry){ .key = s->stored_key, .value = s->stored_value };
    for (int i = TABLES - 1; i >= 0; i--) {
        struct pl_memtable_entry entry;
        int order;

        if (s->nodes[i] == NULL)
            continue;
        (void)pl_memtable_read_at(s->nodes[i], s->version, &entry); /* it has a value here */
        order = found ? pl_bytes_compare(entry.key, out->key) : -1;
        if (found && s->down)
            order = -order;
        /* A newer source wins where keys are equal. */
        if (order > 0)
            continue;
        *out = entry;
        found = true;
    }
    return found;
}

/* Move every source that stands on `key` one step further. */
static int pass(struct pl_snapshot *s, struct pl_bytes key)
{
    for (int i = 0; i < TABLES; i++)
        if (s->nodes[i] != NULL && pl_bytes_equal(pl_memtable_key(s->nodes[i]), key))
            step_table(s, i, key);
    if (s->stored && pl_bytes_equal(s->stored_key, key))
        return step_stored(s);
    return 0;
}

/* Put every source on its first key from `at` on, or in a walk downwards on its last key below `at`. */
static int place_sources(struct pl_snapshot *s, struct pl_bytes at)
{
    for (int i = 0; i < TABLES; i++)
        enter_table(s, i,
                    s->tables[i] == NULL
                        ? NULL
                        : (s->down ? pl_memtable_seek_before : pl_memtable_seek)(s->tables[i], at));
    return note_stored(s, (s->down ? pl_cursor_seek_before_in : pl_cursor_seek_in)(
                              s->cursor, at, s->prefix_len, &s->stored_key, &s->stored_value));
}

/* The deleted keys that a walk has passed since its last value. */
struct passed {
    size_t step_count;
    const struct pl_memtable_node *first, *last;
};

enum { STEPS_BETWEEN_JUMPS = 4, STEPS_WORTH_A_RANGE = 32 };

/* Pass a deleted key, and now and then all of a range that is known to be deleted. */
static int pass_deleted(struct pl_snapshot *s, struct pl_bytes key, struct passed *passed)
{
    const struct pl_memtable_node *end = NULL;

    if (s->prefix_len < PL_DELETED_PREFIX_BYTES)
        return pass(s, key);
    passed->last = s->nodes[ACTIVE];
    if (passed->last == NULL || !pl_bytes_equal(pl_memtable_key(passed->last), key))
        passed->last = s->nodes[FROZEN];
    if (passed->first == NULL)
        passed->first = passed->last;
    if (++passed->step_count % STEPS_BETWEEN_JUMPS == 0)
        end = pl_deleted_ranges_find(&s->state->deleted, s->tables, s->version, key, s->down ? -1 : 1);
    if (end == NULL)
        return pass(s, key);
    passed->last = end;
    return place_sources(s, pl_memtable_key(end));
}

/* Give the next key that is not deleted. The sources stay on it. */
static int next_visible(struct pl_snapshot *s, struct pl_bytes *key, struct pl_bytes *value)
{
    struct pl_memtable_entry entry;
    struct passed passed = { 0 };
    bool is_found;

    while ((is_found = choose(s, &entry)) && entry.tombstone &&
           pl_bytes_has_prefix(entry.key, pl_bytes(s->prefix, s->prefix_len))) {
        int rc = pass_deleted(s, entry.key, &passed);

        if (rc != 0)
            return rc;
    }
    if (passed.step_count >= STEPS_WORTH_A_RANGE)
        pl_deleted_ranges_add(&s->state->deleted, s->tables, s->down ? passed.last : passed.first,
                              s->down ? passed.first : passed.last);
    if (!is_found || entry.tombstone)
        return PL_ENOTFOUND;
    s->key = *key = entry.key;
    *value = entry.value;
    return s->decoder.cache == NULL ? 0 : decode_step(s, value);
}

static void confine(struct pl_snapshot *s, struct pl_bytes key, size_t prefix_len)
{
    s->owner = NULL;
    prefix_len = prefix_len < key.len ? prefix_len : key.len;
    s->prefix_len = prefix_len < sizeof s->prefix ? prefix_len : sizeof s->prefix;
    if (s->prefix_len > 0)
        memcpy(s->prefix, key.data, s->prefix_len);
}

static int begin_upwards(struct pl_snapshot *s, struct pl_bytes at_least, size_t prefix_len,
                         struct pl_bytes *key, struct pl_bytes *value)
{
    int rc;

    s->down = false;
    confine(s, at_least, prefix_len);
    rc = place_sources(s, at_least);
    return rc != 0 ? rc : next_visible(s, key, value);
}

/* `rc` is the result of a move upwards. */
static int skip_discarded(struct pl_snapshot *s, int rc, struct pl_bytes *key, struct pl_bytes *value)
{
    while (rc == 0 && s->prefix_len <= PL_STORE_KIND_AT && pl_span_of(*key) != s->kept_span) {
        uint64_t span = pl_span_of(*key);
        char room[PL_DISCARD_MARKER_BYTES];
        struct pl_bytes unused;

        if (get_at(s, pl_discard_marker(span, room), s->version, &unused) != 0)
            s->kept_span = span;
        else if (!pl_bytes_has_prefix(*key, pl_bytes(s->prefix, s->prefix_len)))
            rc = PL_ENOTFOUND;
        else
            rc = begin_upwards(s, pl_bytes(pl_span_start(span + 1, room).data, PL_SPAN_BYTES), s->prefix_len,
                               key, value);
    }
    return rc;
}

int pl_snapshot_seek_in(struct pl_snapshot *s, struct pl_bytes at_least, size_t prefix_len,
                        struct pl_bytes *key, struct pl_bytes *value)
{
    s->version = published_version(s);
    s->kept_span = PL_SPAN_NONE;
    return skip_discarded(s, begin_upwards(s, at_least, prefix_len, key, value), key, value);
}

int pl_snapshot_seek(struct pl_snapshot *s, struct pl_bytes at_least, struct pl_bytes *key,
                     struct pl_bytes *value)
{
    return pl_snapshot_seek_in(s, at_least, 0, key, value);
}

void pl_snapshot_begin_long_walk(struct pl_snapshot *s, const void *owner)
{
    s->owner = owner;
    pl_cursor_expect_long_walk(s->cursor);
}

bool pl_snapshot_has_long_walk(const struct pl_snapshot *s, const void *owner)
{
    return s->owner == owner;
}

int pl_snapshot_skip_to(struct pl_snapshot *s, struct pl_bytes at_least, struct pl_bytes *key,
                        struct pl_bytes *value)
{
    return skip_discarded(s, begin_upwards(s, at_least, 0, key, value), key, value);
}

int pl_snapshot_seek_before_in(struct pl_snapshot *s, struct pl_bytes below, size_t prefix_len,
                               struct pl_bytes *key, struct pl_bytes *value)
{
    int rc;

    s->down = true;
    s->version = published_version(s);
    confine(s, below, prefix_len);
    rc = place_sources(s, below);
    return rc != 0 ? rc : next_visible(s, key, value);
}

int pl_snapshot_seek_before(struct pl_snapshot *s, struct pl_bytes below, struct pl_bytes *key,
                            struct pl_bytes *value)
{
    return pl_snapshot_seek_before_in(s, below, 0, key, value);
}

/* The tables have nothing more, so the key that was given last is the store's. */
static bool only_store_is_left(const struct pl_snapshot *s)
{
    return s->nodes[ACTIVE] == NULL && s->nodes[FROZEN] == NULL && s->stored;
}

static int next_stored(struct pl_snapshot *s, struct pl_bytes *key, struct pl_bytes *value)
{
    int rc = s->down ? pl_cursor_prev(s->cursor, &s->stored_key, &s->stored_value)
                     : pl_cursor_next(s->cursor, &s->stored_key, &s->stored_value);

    s->stored = rc == 0;
    if (rc != 0)
        return rc;
    s->key = *key = s->stored_key;
    *value = s->stored_value;
    return s->decoder.cache == NULL ? 0 : decode_step(s, value);
}

static int step_up(struct pl_snapshot *s, struct pl_bytes *key, struct pl_bytes *value)
{
    int rc;

    PL_ASSERT(!s->down); /* a walk that changes its direction must seek first */
    if (only_store_is_left(s))
        return next_stored(s, key, value);
    rc = pass(s, s->key);
    return rc != 0 ? rc : next_visible(s, key, value);
}

int pl_snapshot_next(struct pl_snapshot *s, struct pl_bytes *key, struct pl_bytes *value)
{
    int rc = step_up(s, key, value);

    return s->prefix_len > PL_STORE_KIND_AT ? rc : skip_discarded(s, rc, key, value);
}

/* Up to the next key of a table, the store alone has the walk's records. */
size_t pl_snapshot_next_many(struct pl_snapshot *s, size_t prefix_len, struct pl_bytes below,
                             struct pl_store_record *out, size_t count_max)
{
    size_t count;

    if (!s->stored || s->key.data != s->stored_key.data || s->down || s->decoder.cache != NULL ||
        s->prefix_len <= PL_STORE_KIND_AT || prefix_len < s->prefix_len)
        return 0;
    for (int i = 0; i < TABLES; i++)
        if (s->nodes[i] != NULL &&
            (below.len == 0 || pl_bytes_compare(pl_memtable_key(s->nodes[i]), below) < 0))
            below = pl_memtable_key(s->nodes[i]);
    count = pl_cursor_next_many(s->cursor, pl_bytes(s->key.data, prefix_len), below, out, count_max);
    if (count > 0) {
        s->key = s->stored_key = out[count - 1].key;
        s->stored_value = out[count - 1].value;
    }
    return count;
}

int pl_snapshot_prev(struct pl_snapshot *s, struct pl_bytes *key, struct pl_bytes *value)
{
    int rc;

    if (!s->down)
        return pl_snapshot_seek_before_in(s, s->key, s->prefix_len, key, value);
    if (only_store_is_left(s))
        return next_stored(s, key, value);
    rc = pass(s, s->key);
    return rc != 0 ? rc : next_visible(s, key, value);
}
