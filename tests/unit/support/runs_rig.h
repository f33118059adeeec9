/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_UNIT_RUNS_RIG_H
#define PL_TESTS_UNIT_RUNS_RIG_H

#include "storage/store/compaction.h"
#include "storage/store/discards.h"
#include "storage/store/state.h"

#include "fault_disk.h"
#include "scratch_tree.h"
#include "test.h"

#include <glob.h>

/**
 * A store with tiny pieces, and a model of what it holds. Keys grow with their numbers. They come in collections that share 15 bytes, in
 * kinds of which every second one belongs in runs, and in partitions.
 */
enum {
    ROWS = 40,
    COLLECTIONS = 8,
    KINDS = 3,
    KEYS = ROWS * COLLECTIONS * KINDS * 2,
    KEY_BYTES = 24,
    PIECE_BYTES = 8 << 10,
    VALUE_BYTES_MAX = 3000,
};

#define RUN_KINDS (UINT64_C(1) << 16 | UINT64_C(1) << 18)

struct model {
    uint32_t versions[KEYS]; /* 0: deleted */
};

struct rig {
    char folder[PATH_MAX];
    struct fault_disk fault;
    struct pl_store *store;
    struct pl_state *state;
    struct model model;
    uint32_t version;
    uint64_t random;
    struct pl_reason why;
};

static inline struct pl_bytes key_of(uint32_t n, char key[KEY_BYTES])
{
    memset(key, 'k', KEY_BYTES);
    pl_put_be16(key, (uint16_t)(n / (ROWS * COLLECTIONS * KINDS)));
    key[2] = (char)(16 + n / (ROWS * COLLECTIONS) % KINDS);
    key[7] = (char)(n / ROWS % COLLECTIONS);
    pl_put_be32(key + 20, 2 * (n % ROWS));
    return pl_bytes(key, KEY_BYTES);
}

static inline struct pl_bytes value_of(uint32_t version, char value[VALUE_BYTES_MAX])
{
    size_t len = version % 97 == 0 ? VALUE_BYTES_MAX : version % 89 == 0 ? 0 : 4 + version % 200;

    memset(value, (int)version, len);
    pl_put_le32(value, version);
    return pl_bytes(value, len);
}

static inline uint32_t draw(struct rig *r, uint32_t limit)
{
    return (uint32_t)(test_random(&r->random) % limit);
}

static inline int try_open(struct rig *r)
{
    struct pl_store_options options = { .create = true, .punches_holes = true, .disk_reserve_bytes = 1 };
    struct pl_store_run_options runs = { &r->fault.disk, pl_str("identity"), PIECE_BYTES, true };

    CHECK(pl_store_open(scratch_path(r->folder, "0.mdb"), &options, &r->store, &r->why) == 0);
    CHECK(pl_state_new(r->store, 0, 7, &r->state) == 0);
    return pl_store_open_runs(r->store, &runs, &r->why);
}

static inline void close_store(struct rig *r)
{
    pl_state_free(r->state);
    pl_store_close(r->store);
    CHECK(r->fault.open_files == 0);
}

static inline void reopen(struct rig *r)
{
    close_store(r);
    CHECK_MSG(try_open(r) == 0, "%s", r->why.text);
}

/* The store has no runs yet. */
static inline void begin(struct rig *r)
{
    static unsigned number; /* a test that failed has left its store open */
    struct pl_txn *txn;
    char name[16];

    snprintf(name, sizeof name, "%u", number++);
    memset(r, 0, sizeof *r);
    r->random = test_seed() + number;
    snprintf(r->folder, sizeof r->folder, "%s", scratch_fresh(name));
    CHECK(mkdir(r->folder, 0700) == 0);
    fault_disk_init(&r->fault, pl_disk_system());
    CHECK(try_open(r) == 0 && pl_txn_begin(r->store, &txn) == 0);
    CHECK(pl_txn_put_identity(txn, pl_str("identity")) == 0 && pl_txn_commit(txn) == 0);
}

static inline void end(struct rig *r)
{
    close_store(r);
    scratch_remove(r->folder);
}

static inline void set(struct rig *r, uint32_t n, bool deletes)
{
    char key[KEY_BYTES], value[VALUE_BYTES_MAX];

    r->model.versions[n] = deletes ? 0 : ++r->version;
    CHECK(pl_state_set(r->state, key_of(n, key), deletes ? pl_str("") : value_of(r->version, value),
                       deletes) == 0);
}

static inline void set_all(struct rig *r, bool deletes)
{
    for (uint32_t n = 0; n < KEYS; n++)
        set(r, n, deletes);
}

static inline void set_some(struct rig *r, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        set(r, draw(r, KEYS), draw(r, 3) == 0);
}

/* Set the marker for the keys of a kind, from 16 on. */
static inline void discard(struct rig *r, char kind)
{
    char key[KEY_BYTES], marker[PL_DISCARD_MARKER_BYTES];

    for (uint32_t n = 0; n < KEYS; n++)
        if (key_of(n, key).data[2] == kind)
            r->model.versions[n] = 0;
    key[2] = kind;
    CHECK(pl_state_set(r->state, pl_discard_marker(pl_span_of(pl_bytes(key, KEY_BYTES)), marker), pl_str(""),
                       false) == 0);
}

static inline void flush(struct rig *r)
{
    CHECK(pl_state_freeze(r->state) == 0 && pl_state_flush(r->state) == 0);
    pl_state_drop_frozen(r->state);
}

static inline void begin_runs(struct rig *r)
{
    CHECK(pl_store_begin_runs(r->store, RUN_KINDS, &r->why) == 0);
}

/* PL_ENOTFOUND: nothing is due. */
static inline int compact_once(struct rig *r, bool is_paused)
{
    struct pl_compaction_conditions conditions = { .is_paused = is_paused };
    bool has_committed;

    CHECK(pl_store_room(r->store, &conditions.room) == 0);
    if (!pl_compaction_is_due(r->store, &conditions))
        return PL_ENOTFOUND;
    return pl_compaction_step(r->store, &conditions, &has_committed, &r->why);
}

static inline void compact_all(struct rig *r, bool is_paused)
{
    int rc = 0;

    for (int steps = 0; rc == 0; steps++) {
        CHECK(steps < 10000);
        rc = compact_once(r, is_paused);
    }
    CHECK_MSG(rc == PL_ENOTFOUND, "%s", pl_error_name(rc));
}

/* A base with all keys, and `count` small runs above it. */
static inline void begin_with_runs(struct rig *r, int count)
{
    begin(r);
    begin_runs(r);
    set_all(r, false);
    flush(r);
    compact_all(r, false);
    for (int i = 0; i < count; i++) {
        set_some(r, 100);
        flush(r);
    }
    pl_compaction_collect(r->store);
}

/* Free it with globfree(). */
static inline glob_t find_pieces(const struct rig *r)
{
    glob_t found = { 0 };

    (void)glob(scratch_path(r->folder, "0.mdb-piece-*"), 0, NULL, &found);
    return found;
}

static inline uint64_t piece_bytes_on_disk(const struct rig *r)
{
    glob_t found = find_pieces(r);
    uint64_t bytes = 0;
    struct stat file;

    for (size_t i = 0; i < found.gl_pathc; i++)
        bytes += stat(found.gl_pathv[i], &file) == 0 ? (uint64_t)file.st_size : 0;
    globfree(&found);
    return bytes;
}

/* ---- comparing with a model. Each returns how many reads gave PL_ECORRUPT; a wrong result fails the test ---- */

static inline void expect_record(const struct model *model, uint32_t n, struct pl_bytes key,
                                 struct pl_bytes value)
{
    char right_key[KEY_BYTES], right_value[VALUE_BYTES_MAX];

    CHECK_MSG(pl_bytes_equal(key, key_of(n, right_key)), "key %u, PL_SEED=%llu", n,
              (unsigned long long)test_seed());
    CHECK_MSG(pl_bytes_equal(value, value_of(model->versions[n], right_value)), "key %u", n);
}

static inline int compare_gets(const struct model *model, struct pl_txn *txn)
{
    char bytes[PL_STORE_PREFETCH_MAX][KEY_BYTES];
    struct pl_bytes keys[PL_STORE_PREFETCH_MAX], value;
    int damaged = 0;

    for (uint32_t first = 0; first < KEYS; first += PL_STORE_PREFETCH_MAX) {
        for (uint32_t i = 0; i < PL_STORE_PREFETCH_MAX; i++)
            keys[i] = key_of(first + i, bytes[i]);
        (void)pl_txn_prefetch(txn, keys, PL_STORE_PREFETCH_MAX);
        for (uint32_t i = 0; i < PL_STORE_PREFETCH_MAX; i++) {
            int rc = pl_txn_get(txn, keys[i], &value);

            damaged += rc == PL_ECORRUPT;
            CHECK_MSG(rc == PL_ECORRUPT || rc == (model->versions[first + i] != 0 ? 0 : PL_ENOTFOUND),
                      "key %u: %d", first + i, rc);
            if (rc == 0)
                expect_record(model, first + i, keys[i], value);
        }
    }
    return damaged;
}

/* From key `start` to the end of its `span` of keys, which share `prefix_len` bytes. */
static inline int compare_walk(const struct model *model, struct pl_cursor *cursor, uint32_t start,
                               uint32_t span, size_t prefix_len, int by)
{
    char at[KEY_BYTES];
    struct pl_bytes prefix = pl_bytes(key_of(start, at).data, prefix_len), key, value;
    int rc;

    at[KEY_BYTES - 1] += by < 0;
    rc = by > 0 ? pl_cursor_seek_in(cursor, pl_bytes(at, KEY_BYTES), prefix_len, &key, &value)
                : pl_cursor_seek_before_in(cursor, pl_bytes(at, KEY_BYTES), prefix_len, &key, &value);
    for (uint32_t n = start; n / span == start / span && rc != PL_ECORRUPT; n += (uint32_t)by) {
        if (model->versions[n] == 0)
            continue;
        CHECK_MSG(rc == 0, "key %u: %d", n, rc);
        expect_record(model, n, key, value);
        rc = by > 0 ? pl_cursor_next(cursor, &key, &value) : pl_cursor_prev(cursor, &key, &value);
    }
    CHECK(rc == PL_ECORRUPT || rc == PL_ENOTFOUND ||
          (rc == 0 && (!pl_bytes_has_prefix(key, prefix) || pl_discard_is_marker(key))));
    return rc == PL_ECORRUPT;
}

static inline int compare_txn(struct rig *r, const struct model *model, struct pl_txn *txn)
{
    struct pl_cursor *cursor;
    int damaged = compare_gets(model, txn);

    CHECK(pl_cursor_open(txn, &cursor) == 0);
    for (int by = -1; by <= 1; by += 2) {
        damaged += compare_walk(model, cursor, by > 0 ? 0 : KEYS - 1, KEYS, 0, by);
        damaged += compare_walk(model, cursor, draw(r, KEYS), KEYS / 2, 2, by);
        damaged += compare_walk(model, cursor, draw(r, KEYS), ROWS * COLLECTIONS, 7, by);
        for (uint32_t first = 0; first < KEYS; first += ROWS)
            damaged += compare_walk(model, cursor, first + draw(r, ROWS), ROWS, 20, by);
    }
    pl_cursor_close(cursor);
    return damaged;
}

static inline int compare_store(struct rig *r, const struct model *model)
{
    struct pl_reader *reader;
    struct pl_txn *txn;
    int damaged;

    CHECK(pl_reader_open(r->store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0);
    damaged = compare_txn(r, model, txn);
    pl_reader_close(reader);
    return damaged;
}

#endif
