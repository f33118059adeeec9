/* SPDX-License-Identifier: MIT */
#include "fresh_store.h"

#include "test.h"

enum { AHEAD_KEYS = 3000 };

/* Of all lengths, in no order; the n-th is one of its own. */
static struct pl_bytes ahead_key(uint32_t n, char *space)
{
    size_t len = 8 + n * 7 % (PL_STORE_KEY_MAX - 8);

    memset(space, 'a' + (int)(n % 3), len);
    pl_put_be32(space + 1, n * UINT32_C(2654435761));
    return pl_bytes(space, len);
}

static int put_ahead_keys(struct pl_store *store, uint32_t from, uint32_t to)
{
    static char value[6000]; /* some values have pages of their own */
    struct pl_txn *txn;
    int rc = pl_txn_begin(store, &txn);

    for (uint32_t n = from; n < to && rc == 0; n += 2) {
        char space[PL_STORE_KEY_MAX];

        rc = pl_txn_put(txn, ahead_key(n, space), pl_bytes(value, n % 50 == 0 ? sizeof value : n % 300));
    }
    if (rc == 0 && from == 0)
        rc = pl_txn_put_identity(txn, pl_str("whose this is"));
    if (rc != 0)
        return rc;
    return pl_txn_commit(txn);
}

/* How many of sixteen keys from `n` on it comes upon. */
static size_t look_ahead(struct pl_txn *txn, uint32_t n)
{
    char spaces[PL_STORE_PREFETCH_MAX][PL_STORE_KEY_MAX];
    struct pl_bytes keys[PL_STORE_PREFETCH_MAX];

    for (uint32_t i = 0; i < PL_STORE_PREFETCH_MAX; i++)
        keys[i] = ahead_key(n + i, spaces[i]);
    return pl_txn_prefetch(txn, keys, PL_STORE_PREFETCH_MAX);
}

static void looking_ahead_comes_upon_the_keys_that_are_there(void)
{
    struct pl_store_options options = { .map_bytes = 32 << 20, .map_bytes_max = 256 << 20 };
    struct pl_store *store = fresh_store("ahead", options);
    struct pl_bytes edges[] = { pl_str("!"), pl_str("zzz") };
    struct pl_reader *reader;
    struct pl_txn *txn;

    CHECK(pl_reader_open(store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0);
    CHECK(look_ahead(txn, 0) == 0); /* nothing is there, not even an owner */
    CHECK(put_ahead_keys(store, 0, AHEAD_KEYS) == 0);
    CHECK(look_ahead(txn, 0) == 0); /* not in this snapshot */
    CHECK(pl_reader_renew(reader, &txn) == 0);
    for (uint32_t n = 0; n < AHEAD_KEYS - PL_STORE_PREFETCH_MAX; n += 5)
        CHECK(look_ahead(txn, n) == PL_STORE_PREFETCH_MAX / 2); /* every other key was put */
    CHECK(pl_txn_prefetch(txn, edges, 2) == 0 && pl_txn_prefetch(txn, edges, 0) == 0);
    pl_reader_reset(reader);
    CHECK(pl_store_grow(store) == 0); /* the map moves */
    CHECK(put_ahead_keys(store, 1, AHEAD_KEYS) == 0);
    CHECK(pl_reader_renew(reader, &txn) == 0 && look_ahead(txn, 100) == PL_STORE_PREFETCH_MAX);
    /* Two commits later the meta page of this snapshot is another's, but its tree is known by now. */
    CHECK(put_one(store, "one", pl_str("1")) == 0 && put_one(store, "two", pl_str("2")) == 0);
    CHECK(look_ahead(txn, 100) == PL_STORE_PREFETCH_MAX);
    CHECK(pl_reader_renew(reader, &txn) == 0);
    CHECK(put_one(store, "one", pl_str("3")) == 0 && put_one(store, "two", pl_str("4")) == 0);
    CHECK(look_ahead(txn, 100) == 0); /* here it is not, so it looks nowhere */
    pl_reader_close(reader);
    pl_store_close(store);
}

/* Both find the same under the n-th key: the same value, or nothing. The cursor searches in LMDB's own way. */
static bool agree(struct pl_txn *txn, struct pl_cursor *cursor, uint32_t n)
{
    char space[PL_STORE_KEY_MAX];
    struct pl_bytes key = ahead_key(n, space), at, value = { 0 }, wanted = { 0 };
    int rc = pl_cursor_seek(cursor, key, &at, &wanted);

    if (rc == 0 && !pl_bytes_equal(at, key)) {
        rc = PL_ENOTFOUND;
        wanted = (struct pl_bytes){ 0 };
    }
    return pl_txn_get(txn, key, &value) == rc && pl_bytes_equal(value, wanted);
}

static void each_key_is_found_as_a_cursor_finds_it(void)
{
    struct pl_store *store = fresh_store("alone", (struct pl_store_options){ 0 });
    struct pl_cursor *cursor;
    struct pl_reader *reader;
    struct pl_bytes value;
    struct pl_txn *txn;

    CHECK(pl_reader_open(store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0);
    CHECK(pl_txn_get(txn, pl_str("a"), &value) == PL_ENOTFOUND); /* the store is empty */
    CHECK(put_ahead_keys(store, 0, AHEAD_KEYS) == 0 && pl_reader_renew(reader, &txn) == 0);
    CHECK(pl_cursor_open(txn, &cursor) == 0);
    for (uint32_t n = 0; n < AHEAD_KEYS; n++)
        CHECK_MSG(agree(txn, cursor, n), "key %u", n);
    CHECK(pl_txn_get(txn, pl_str("!"), &value) == PL_ENOTFOUND);
    CHECK(pl_txn_get(txn, pl_str("zzz"), &value) == PL_ENOTFOUND);
    pl_cursor_close(cursor);
    pl_reader_close(reader);
    pl_store_close(store);
}

static void keys_that_were_looked_for_ahead_are_read_as_others_are(void)
{
    struct pl_store *store = fresh_store("ahead", (struct pl_store_options){ 0 });
    struct pl_reader *reader, *plain;
    struct pl_txn *txn, *other;
    struct pl_cursor *cursor;
    uint64_t seed = test_seed();

    CHECK(put_ahead_keys(store, 0, AHEAD_KEYS) == 0);
    CHECK(pl_reader_open(store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0);
    CHECK(pl_reader_open(store, &plain) == 0 && pl_reader_renew(plain, &other) == 0);
    CHECK(pl_cursor_open(other, &cursor) == 0);
    for (uint32_t n = 0; n < AHEAD_KEYS; n += 7) {
        look_ahead(txn, n);
        /* Some are left out, some are read twice, and others come in between. */
        for (uint32_t i = 0; i < PL_STORE_PREFETCH_MAX; i += (uint32_t)(test_random(&seed) % 3)) {
            CHECK_MSG(agree(txn, cursor, n + i), "key %u after a look from %u on", n + i, n);
            if (test_random(&seed) % 4 == 0)
                CHECK(agree(txn, cursor, (uint32_t)(test_random(&seed) % AHEAD_KEYS)));
        }
    }
    pl_cursor_close(cursor);
    pl_reader_close(reader);
    pl_reader_close(plain);
    pl_store_close(store);
}

/* How many of sixteen keys from `n` on have this value. */
static int count_with(struct pl_txn *txn, uint32_t n, struct pl_bytes value)
{
    int count = 0;

    for (uint32_t i = 0; i < PL_STORE_PREFETCH_MAX; i++) {
        char space[PL_STORE_KEY_MAX];
        struct pl_bytes found;

        count += pl_txn_get(txn, ahead_key(n + i, space), &found) == 0 && pl_bytes_equal(found, value);
    }
    return count;
}

static int put_all(struct pl_store *store, uint32_t n, struct pl_bytes value)
{
    struct pl_txn *txn;
    int rc = pl_txn_begin(store, &txn);

    for (uint32_t i = 0; i < PL_STORE_PREFETCH_MAX && rc == 0; i++) {
        char space[PL_STORE_KEY_MAX];

        rc = pl_txn_put(txn, ahead_key(n + i, space), value);
    }
    return rc != 0 ? rc : pl_txn_commit(txn);
}

/* The look-ahead found places for some keys and the absence of others. Commits must change neither, a new snapshot both. */
static void what_was_found_ahead_lasts_as_long_as_its_snapshot(void)
{
    struct pl_store *store = fresh_store("ahead", (struct pl_store_options){ 0 });
    struct pl_bytes old = pl_str("old"), new = pl_str("new");
    struct pl_reader *reader;
    struct pl_txn *txn;

    CHECK(put_ahead_keys(store, 0, AHEAD_KEYS) == 0 && put_all(store, 200, old) == 0);
    CHECK(pl_reader_open(store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0);
    CHECK(look_ahead(txn, 200) == PL_STORE_PREFETCH_MAX);
    for (int i = 0; i < 5; i++) /* pages that no reader has are used again after two */
        CHECK(put_all(store, 200, new) == 0 && put_all(store, 300, new) == 0);
    CHECK(count_with(txn, 200, old) == PL_STORE_PREFETCH_MAX);
    CHECK(look_ahead(txn, 200) == PL_STORE_PREFETCH_MAX);
    CHECK(pl_reader_renew(reader, &txn) == 0);
    CHECK(count_with(txn, 200, new) == PL_STORE_PREFETCH_MAX);
    CHECK(look_ahead(txn, 400) == PL_STORE_PREFETCH_MAX / 2 && put_all(store, 400, new) == 0);
    CHECK(count_with(txn, 400, new) == 0);
    CHECK(look_ahead(txn, 400) == PL_STORE_PREFETCH_MAX / 2 && pl_reader_renew(reader, &txn) == 0);
    CHECK(count_with(txn, 400, new) == PL_STORE_PREFETCH_MAX);
    /* The same holds for keys that were read one by one. */
    CHECK(put_all(store, 400, old) == 0 && count_with(txn, 400, new) == PL_STORE_PREFETCH_MAX);
    CHECK(pl_reader_renew(reader, &txn) == 0 && count_with(txn, 400, old) == PL_STORE_PREFETCH_MAX);
    pl_reader_close(reader);
    pl_store_close(store);
}

int main(void)
{
    RUN(looking_ahead_comes_upon_the_keys_that_are_there);
    RUN(each_key_is_found_as_a_cursor_finds_it);
    RUN(keys_that_were_looked_for_ahead_are_read_as_others_are);
    RUN(what_was_found_ahead_lasts_as_long_as_its_snapshot);
    return test_summary();
}
