/* SPDX-License-Identifier: MIT */
#include "fresh_store.h"

#include "test.h"

enum { KEY_COUNT = 2000 };

/*
 * Walks over many leaves. Every 20th value has pages of its own, and each value tells its key's number, so that a step which
 * gives another node's value shows.
 */
static struct pl_bytes key_of(uint32_t n, char space[8])
{
    snprintf(space, 8, "k%06u", n);
    return pl_bytes(space, 7);
}

static size_t value_len(uint32_t n)
{
    return n % 20 == 7 ? 6000 : 4 + n * 13 % 400;
}

static struct pl_store *fill(const char *name)
{
    struct pl_store_options options = { .map_bytes = 32 << 20, .map_bytes_max = 64 << 20 };
    struct pl_store *store = fresh_store(name, options);
    static char value[6000];
    struct pl_txn *txn;
    int rc = pl_txn_begin(store, &txn);

    for (uint32_t n = 0; n < KEY_COUNT && rc == 0; n++) {
        char space[8];

        pl_put_le32(value, n);
        rc = pl_txn_put(txn, key_of(n, space), pl_bytes(value, value_len(n)));
    }
    CHECK(rc == 0 && pl_txn_put_identity(txn, pl_str("whose this is")) == 0 && pl_txn_commit(txn) == 0);
    return store;
}

static bool is_entry(uint32_t n, struct pl_bytes key, struct pl_bytes value)
{
    char space[8];

    return pl_bytes_equal(key, key_of(n, space)) && value.len == value_len(n) && pl_get_le32(value.data) == n;
}

struct walk {
    struct pl_store *store;
    struct pl_reader *reader;
    struct pl_cursor *cursor;
};

static struct walk begin(const char *name)
{
    struct walk walk = { .store = fill(name) };
    struct pl_txn *txn;

    CHECK(pl_reader_open(walk.store, &walk.reader) == 0 && pl_reader_renew(walk.reader, &txn) == 0);
    CHECK(pl_cursor_open(txn, &walk.cursor) == 0);
    return walk;
}

static void end(struct walk *walk)
{
    pl_cursor_close(walk->cursor);
    pl_reader_close(walk->reader);
    pl_store_close(walk->store);
}

static void a_walk_comes_to_every_key_in_both_directions(void)
{
    struct walk walk = begin("both-ways");
    struct pl_bytes key, value;
    uint32_t n = 0;
    int rc;

    for (rc = pl_cursor_seek(walk.cursor, pl_str(""), &key, &value); rc == 0 && is_entry(n, key, value); n++)
        rc = pl_cursor_next(walk.cursor, &key, &value);
    CHECK_MSG(rc == PL_ENOTFOUND && n == KEY_COUNT, "up to %u", n);
    rc = pl_cursor_seek_before(walk.cursor, pl_str("z"), &key, &value);
    for (; rc == 0 && is_entry(n - 1, key, value); n--)
        rc = pl_cursor_prev(walk.cursor, &key, &value);
    CHECK_MSG(rc == PL_ENOTFOUND && n == 0, "down to %u", n);
    end(&walk);
}

/* Also across the borders of leaves, where LMDB's cursor has to catch up first. */
static void a_walk_may_turn_round_anywhere(void)
{
    struct walk walk = begin("turns");
    struct pl_bytes key, value;
    uint32_t at = 1000, random = 1;
    char space[8];

    CHECK(pl_cursor_seek(walk.cursor, key_of(at, space), &key, &value) == 0 && is_entry(at, key, value));
    for (int turn = 0; turn < 3000; turn++) {
        uint32_t steps = (random = random * 1664525 + 1013904223) >> 27;
        bool up = at < 100 || (at < KEY_COUNT - 100 && (random >> 20 & 1) != 0);
        int rc = 0;

        for (uint32_t i = 0; i < steps && rc == 0; i++) {
            rc = up ? pl_cursor_next(walk.cursor, &key, &value) : pl_cursor_prev(walk.cursor, &key, &value);
            at += up ? 1 : -1U;
        }
        CHECK_MSG(rc == 0 && is_entry(at, key, value), "at %u in turn %d", at, turn);
    }
    end(&walk);
}

static void a_renewed_cursor_walks_in_the_new_snapshot(void)
{
    struct walk walk = begin("renewed");
    struct pl_bytes key, value;
    struct pl_txn *txn;
    char space[8];

    CHECK(pl_cursor_seek(walk.cursor, key_of(100, space), &key, &value) == 0);
    CHECK(pl_cursor_next(walk.cursor, &key, &value) == 0 && is_entry(101, key, value));
    CHECK(put_one(walk.store, "k000102", pl_str("another")) == 0);
    CHECK(pl_cursor_next(walk.cursor, &key, &value) == 0 && is_entry(102, key, value));
    CHECK(pl_reader_renew(walk.reader, &txn) == 0 && pl_cursor_renew(walk.cursor, txn) == 0);
    CHECK(pl_cursor_seek(walk.cursor, key_of(101, space), &key, &value) == 0);
    CHECK(pl_cursor_next(walk.cursor, &key, &value) == 0 && pl_bytes_equal(value, pl_str("another")));
    end(&walk);
}

/* A bit that has changed in the file, in the second of two values on a page. */
static void a_step_to_a_rotten_value_is_refused(void)
{
    struct pl_store *store = fresh_store("rot-ahead", (struct pl_store_options){ 0 });
    char path[PATH_MAX];
    struct pl_reader *reader;
    struct pl_cursor *cursor;
    struct pl_txn *txn;
    char *bytes, *found;
    size_t len;

    snprintf(path, sizeof path, "%s", pl_store_path(store));
    CHECK(put_one(store, "a", pl_str("a sound value")) == 0 &&
          put_one(store, "b", pl_str("a rotten one")) == 0);
    pl_store_close(store);
    bytes = (char *)scratch_read(path, &len);
    for (size_t from = 0; (found = memmem(bytes + from, len - from, "a rotten one", 12)) != NULL;
         from = (size_t)(found - bytes) + 1)
        found[3] ^= 0x10;
    scratch_write(path, (unsigned char *)bytes, len);
    free(bytes);
    store = open_store("rot-ahead", (struct pl_store_options){ 0 });
    CHECK(pl_reader_open(store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0);
    CHECK(pl_cursor_open(txn, &cursor) == 0 && pl_cursor_seek(cursor, pl_str(""), NULL, NULL) == 0);
    CHECK(pl_cursor_next(cursor, NULL, NULL) == PL_ECORRUPT);
    pl_cursor_close(cursor);
    pl_reader_close(reader);
    pl_store_close(store);
}

int main(void)
{
    RUN(a_walk_comes_to_every_key_in_both_directions);
    RUN(a_walk_may_turn_round_anywhere);
    RUN(a_renewed_cursor_walks_in_the_new_snapshot);
    RUN(a_step_to_a_rotten_value_is_refused);
    return test_summary();
}
