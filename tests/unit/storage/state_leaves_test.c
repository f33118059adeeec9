/* SPDX-License-Identifier: MIT */
#include "storage/store/state.h"

#include "scratch_dir.h"
#include "test.h"

#include <fcntl.h>
#include <sys/stat.h>

/* A walk that takes records by the leaf, against one that takes them one by one. A key is "group:G/" and a number. */

enum { GROUPS = 6, GROUP_KEYS = 700, PREFIX_BYTES = 8, KEY_BYTES = PREFIX_BYTES + 4, MANY_MAX = 40 };

struct fixture {
    struct scratch_dir dir;
    struct pl_store *store;
    struct pl_state *state;
    struct pl_snapshot *snapshot;
    uint64_t random;
    size_t by_leaf, damaged; /* records that were taken by the leaf; walks that ended with PL_ECORRUPT */
};

static uint32_t below(struct fixture *f, uint32_t limit)
{
    return (uint32_t)(test_random(&f->random) >> 32) % limit;
}

static struct pl_bytes key_of(uint32_t group, uint32_t n, char room[KEY_BYTES + 1])
{
    snprintf(room, KEY_BYTES + 1, "group:%u/%04u", group % 10, n % 10000);
    return pl_bytes(room, KEY_BYTES);
}

/* A few values have pages of their own. */
static void set(struct fixture *f, uint32_t group, uint32_t n, bool tombstone)
{
    static char value[6000];
    size_t len = below(f, 100) == 0 ? sizeof value : below(f, 40 + 80 * group);
    char room[KEY_BYTES + 1];

    pl_put_le64(value, test_random(&f->random));
    CHECK(pl_state_set(f->state, key_of(group, n, room), pl_bytes(value, tombstone ? 0 : len), tombstone) ==
          0);
}

static void change_some(struct fixture *f)
{
    for (int i = 0; i < 30; i++)
        set(f, below(f, GROUPS), below(f, GROUP_KEYS), below(f, 3) == 0);
}

static void start(struct fixture *f)
{
    struct pl_store_options options = { .create = true, .map_bytes_max = 64 << 20, .readers_max = 8 };
    char path[128];
    struct pl_txn *txn;

    *f = (struct fixture){ .dir = scratch_dir_make(), .random = test_seed() };
    snprintf(path, sizeof path, "%s/store", f->dir.path);
    CHECK(pl_store_open(path, &options, &f->store, NULL) == 0);
    CHECK(pl_txn_begin(f->store, &txn) == 0 && pl_txn_put_identity(txn, pl_str("whose this is")) == 0);
    CHECK(pl_txn_commit(txn) == 0);
    CHECK(pl_state_new(f->store, 0, 7, &f->state) == 0 && pl_snapshot_open(f->state, &f->snapshot) == 0);
    for (uint32_t i = 0; i < GROUPS * GROUP_KEYS; i++)
        if (below(f, 10) > 0)
            set(f, i / GROUP_KEYS, i % GROUP_KEYS, false);
    CHECK(pl_state_freeze(f->state) == 0 && pl_state_flush(f->state) == 0);
    pl_state_drop_frozen(f->state);
}

static void end(struct fixture *f)
{
    pl_snapshot_close(f->snapshot);
    pl_state_free(f->state);
    pl_store_close(f->store);
    scratch_dir_remove(&f->dir);
}

static void note(struct pl_buf *out, struct pl_store_record record)
{
    pl_buf_append_bytes(out, record.key);
    pl_buf_append_varint(out, (uint32_t)record.value.len);
    pl_buf_append_bytes(out, record.value);
}

static bool is_wanted(struct pl_bytes key, struct pl_bytes from, struct pl_bytes to)
{
    return pl_bytes_has_prefix(key, pl_bytes(from.data, PREFIX_BYTES)) &&
           (to.len == 0 || pl_bytes_compare(key, to) < 0);
}

/* Appends the records from `from` up to `to` within their group, and returns the result of the last step. */
static int walk(struct fixture *f, struct pl_bytes from, struct pl_bytes to, size_t many_max,
                struct pl_buf *out)
{
    struct pl_store_record at, many[MANY_MAX];
    int rc = pl_snapshot_renew(f->snapshot);

    if (rc == 0)
        rc = pl_snapshot_seek_in(f->snapshot, from, PREFIX_BYTES, &at.key, &at.value);
    /* A damaged page can lead a walk in a circle. */
    for (size_t left = 2 * GROUP_KEYS; rc == 0 && left > 0 && is_wanted(at.key, from, to);) {
        size_t count_max = --left < many_max ? left : many_max;
        size_t count =
            many_max == 0 ? 0 : pl_snapshot_next_many(f->snapshot, PREFIX_BYTES, to, many, count_max);

        note(out, at);
        for (size_t i = 0; i < count; i++)
            note(out, many[i]);
        left -= count;
        f->by_leaf += count;
        rc = pl_snapshot_next(f->snapshot, &at.key, &at.value);
    }
    return rc;
}

static void compare_walks(struct fixture *f, uint32_t group)
{
    char from_room[KEY_BYTES + 1], to_room[KEY_BYTES + 1];
    struct pl_bytes from = key_of(group, below(f, 2) * below(f, GROUP_KEYS), from_room);
    struct pl_bytes to = below(f, 2) == 0 ? pl_str("") : key_of(group, below(f, GROUP_KEYS), to_room);
    struct pl_buf single = { 0 }, by_leaf = { 0 };
    int rc = walk(f, from, to, 0, &single);
    bool agree = walk(f, from, to, 1 + below(f, MANY_MAX), &by_leaf) == rc &&
                 pl_bytes_equal(pl_buf_view(&single), pl_buf_view(&by_leaf));

    pl_buf_deinit(&single);
    pl_buf_deinit(&by_leaf);
    f->damaged += rc == PL_ECORRUPT;
    CHECK_MSG(agree, "seed %llu, from %s", (unsigned long long)test_seed(), from_room);
}

static void leaves_give_the_same_records_beside_newer_writes(void)
{
    struct fixture f;

    start(&f);
    for (int round = 0; round < 12; round++) {
        for (uint32_t i = 0; i < 60; i++)
            compare_walks(&f, i % GROUPS);
        change_some(&f);
        if (round % 4 == 1)
            CHECK(pl_state_freeze(f.state) == 0);
        if (round % 4 == 3) {
            CHECK(pl_state_flush(f.state) == 0);
            pl_state_drop_frozen(f.state);
        }
    }
    CHECK_MSG(f.by_leaf > 50000 && f.damaged == 0, "%zu records by the leaf", f.by_leaf);
    end(&f);
}

/* Half of the damage is in the headers and slots of pages. The map shows what is written to the file. */
static void leaves_give_the_same_records_and_errors_in_damaged_pages(void)
{
    enum { PAGE_BYTES = 4096, META_BYTES = 2 * 65536, SPOTS = 20 };
    struct fixture f;
    struct stat facts;
    int fd;

    start(&f);
    change_some(&f);
    fd = open(pl_store_path(f.store), O_RDWR);
    CHECK(fd >= 0 && fstat(fd, &facts) == 0);
    for (int round = 0; round < test_count(150, 3000); round++) {
        off_t spots[SPOTS];
        uint8_t before[SPOTS];

        for (int i = 0; i < SPOTS; i++) {
            uint8_t after;

            spots[i] = META_BYTES +
                       below(&f, (uint32_t)(facts.st_size - META_BYTES) / PAGE_BYTES) * PAGE_BYTES +
                       below(&f, i % 2 == 0 ? 64 : PAGE_BYTES);
            CHECK(pread(fd, &before[i], 1, spots[i]) == 1);
            after = before[i] ^ (uint8_t)(1U << below(&f, 8));
            CHECK(pwrite(fd, &after, 1, spots[i]) == 1);
        }
        for (uint32_t group = 0; group < GROUPS; group++)
            compare_walks(&f, group);
        for (int i = SPOTS - 1; i >= 0; i--)
            CHECK(pwrite(fd, &before[i], 1, spots[i]) == 1);
    }
    close(fd);
    CHECK_MSG(f.by_leaf > 10000 && f.damaged > 50, "%zu records by the leaf, %zu errors", f.by_leaf,
              f.damaged);
    end(&f);
}

int main(void)
{
    RUN(leaves_give_the_same_records_beside_newer_writes);
    RUN(leaves_give_the_same_records_and_errors_in_damaged_pages);
    return test_summary();
}
