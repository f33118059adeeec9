/* SPDX-License-Identifier: MIT */
#include "fresh_store.h"
#include "test.h"

#include "storage/store/state.h"
#include "storage/store/store_internal.h"

#include <fcntl.h>

/* Two partitions. The first keys of each are of the kind that comes last. */
enum { KEYS = 2000, LAST_KEYS = 100, KEY_BYTES = 16, LAST_KIND = 2, VALUE_BYTES_MAX = 9000 };

static const struct pl_flush_stages stages = { .last_kinds = 1 << LAST_KIND };

static struct pl_store *store;
static struct pl_state *state;
static struct pl_reader *pin; /* in place of a checkpoint */
static size_t lengths[KEYS];  /* 0: deleted */
static bool fails_commits;    /* every third one */

int __real_pl_txn_commit(struct pl_txn *txn);
int __wrap_pl_txn_commit(struct pl_txn *txn);
int __wrap_pl_txn_commit(struct pl_txn *txn)
{
    static unsigned count;

    if (!fails_commits || ++count % 3 != 0)
        return __real_pl_txn_commit(txn);
    pl_txn_abort(txn);
    return PL_EFULL;
}

static struct pl_bytes key_of(uint32_t n)
{
    static char key[KEY_BYTES];

    key[1] = n >= KEYS / 2;
    key[2] = n % (KEYS / 2) < LAST_KEYS ? LAST_KIND : 16;
    pl_put_be32(key + KEY_BYTES - 4, n);
    return pl_bytes(key, KEY_BYTES);
}

static struct pl_bytes value_of(uint32_t n)
{
    static char value[VALUE_BYTES_MAX];

    return pl_bytes(memset(value, (int)(n % 251), lengths[n]), lengths[n]);
}

static void begin(const char *name, uint64_t dirty_bytes_max)
{
    struct pl_txn *txn;

    store = fresh_store(name, (struct pl_store_options){ .map_bytes_max = 256 << 20, .punches_holes = true });
    CHECK(store != NULL && pl_txn_begin(store, &txn) == 0);
    CHECK(pl_txn_put_identity(txn, pl_str(name)) == 0 && __real_pl_txn_commit(txn) == 0);
    CHECK(pl_state_new(store, dirty_bytes_max, 1, &state) == 0 && pl_pin_open(store, &pin) == 0);
    memset(lengths, 0, sizeof lengths);
    fails_commits = false;
}

static void end(void)
{
    pl_reader_close(pin);
    pl_state_free(state);
    pl_store_close(store);
}

static void set(uint32_t n, size_t length)
{
    lengths[n] = length;
    CHECK(pl_state_set(state, key_of(n), value_of(n), length == 0) == 0);
}

static void set_each(uint32_t first, uint32_t step, size_t length)
{
    for (uint32_t n = first; n < KEYS; n += step)
        set(n, length);
}

/* The number of keys below `end` that the store has as they were set last. */
static uint32_t count_stored(uint32_t end)
{
    struct pl_reader *reader;
    struct pl_bytes value;
    struct pl_txn *txn;
    uint32_t count = 0;

    CHECK(pl_reader_open(store, &reader) == 0);
    for (uint32_t n = 0; n < end; n++) {
        int rc;

        CHECK(pl_reader_renew(reader, &txn) == 0);
        rc = pl_txn_get(txn, key_of(n), &value);
        count += lengths[n] == 0 ? rc == PL_ENOTFOUND : rc == 0 && pl_bytes_equal(value, value_of(n));
    }
    pl_reader_close(reader);
    return count;
}

/* Returns the number of stages. */
static int flush(void)
{
    uint32_t last_keys = count_stored(LAST_KEYS);
    bool is_complete = false;
    uint64_t txn_id;
    int count = 0;

    CHECK(pl_state_freeze(state) == 0);
    while (!is_complete) {
        int rc = pl_state_flush_stage(state, &stages, &is_complete);

        if (rc == PL_EFULL && fails_commits)
            continue;
        CHECK(rc == 0 && (is_complete || count_stored(LAST_KEYS) == last_keys));
        pl_reader_reset(pin);
        CHECK(pl_pin_take(pin, &txn_id) == 0);
        count++;
    }
    pl_state_drop_frozen(state);
    return count;
}

static struct pl_store_room room(void)
{
    struct pl_store_room measured;

    CHECK(pl_store_room(store, &measured) == 0);
    return measured;
}

static void overwrites_reuse_the_pages_of_earlier_stages(void)
{
    begin("reuse", 64 << 10);
    set_each(0, 1, 600);
    CHECK(flush() == 1);
    set_each(0, 1, 601);
    CHECK(flush() > 8 && count_stored(KEYS) == KEYS);
    CHECK(room().file_bytes < room().live_bytes / 10 * 14);
    end();
}

static void no_stage_ends_within_the_last_kinds_even_after_a_full_disk(void)
{
    begin("full", 64 << 10);
    set_each(0, 1, 600);
    flush();
    set_each(0, 1, 601);
    fails_commits = true;
    flush();
    CHECK(count_stored(KEYS) == KEYS);
    end();
}

static void leaves_stay_full_after_scattered_inserts_and_when_records_shrink(void)
{
    begin("packed", 0);
    for (uint32_t first = 0; first < 5; first++) {
        set_each(first, 5, 300);
        flush();
    }
    CHECK_MSG(room().live_bytes < KEYS * 420, "%llu", (unsigned long long)room().live_bytes);
    set_each(0, 1, 10);
    flush();
    CHECK_MSG(room().live_bytes < KEYS * 80, "%llu", (unsigned long long)room().live_bytes);
    CHECK(count_stored(KEYS) == KEYS);
    end();
}

static void random_flushes_keep_every_record(void)
{
    static const size_t limits[] = { 1, 20, 20, 300, 1500, 2300, VALUE_BYTES_MAX };
    uint64_t seed = test_seed();

    begin("random", 1 << 20);
    for (int round = 0; round < test_count(15, 300); round++) {
        size_t limit = limits[test_random(&seed) % (sizeof limits / sizeof limits[0])];
        uint64_t gap = 1 + test_random(&seed) % 4;

        for (uint32_t n = 0; n < KEYS; n += 1 + (uint32_t)(test_random(&seed) % gap))
            set(n, test_random(&seed) % limit);
        flush();
        CHECK_MSG(count_stored(KEYS) == KEYS, "seed %llu, round %d", (unsigned long long)test_seed(), round);
    }
    end();
}

static void a_few_scattered_overwrites_copy_only_their_own_leaves(void)
{
    uint64_t before;

    begin("scattered", 0);
    set_each(0, 1, 300);
    flush();
    before = room().used_bytes;
    set_each(0, (uint32_t)store->page_bytes / 75, 299); /* about every fifth leaf */
    flush();
    CHECK(room().used_bytes < before + before / 2);
    end();
}

/* The leaf loses its page number, which LMDB would put on the free list. Or the key becomes that of another record. */
static void damage(uint32_t n, bool hits_key)
{
    int fd = open(pl_store_path(store), O_WRONLY);
    struct pl_reader *reader;
    struct pl_bytes value;
    struct pl_txn *txn;
    const uint8_t *key;
    off_t leaf;

    CHECK(pl_reader_open(store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0);
    CHECK(pl_txn_get(txn, key_of(n), &value) == 0 && pl_txn_find_tree(txn));
    leaf = ((const uint8_t *)value.data - txn->tree.map) / store->page_bytes * store->page_bytes;
    key = memmem(txn->tree.map + leaf, store->page_bytes, key_of(n).data, KEY_BYTES);
    CHECK(hits_key ? pwrite(fd, key_of(n - 200).data, KEY_BYTES, key - txn->tree.map) == KEY_BYTES
                   : pwrite(fd, "\0\0\0\0\0\0\0", 8, leaf) == 8);
    pl_reader_close(reader);
    close(fd);
}

static void flush_around_damage(bool hits_key)
{
    uint32_t before;

    begin(hits_key ? "key" : "leaf", 0);
    set_each(0, 1, 300);
    flush();
    damage(500, hits_key);
    before = count_stored(KEYS);
    for (uint32_t n = 0; n < KEYS; n++)
        if (n < 450 || n > 550)
            set(n, 100);
    flush();
    CHECK(pl_store_usable(store) == 0 && count_stored(KEYS) == before);
    end();
}

static void a_damaged_leaf_between_changed_ones_is_not_packed(void)
{
    flush_around_damage(false);
}

static void a_damaged_key_between_changed_leaves_is_not_packed(void)
{
    flush_around_damage(true);
}

static void holes_are_punched_although_somebody_always_waits(void)
{
    int steps = 0;

    begin("holes", 0);
    set_each(0, 1, 3000);
    flush();
    set_each(0, 2, 0);
    flush();
    atomic_store(&store->pacer.is_hurried, true);
    for (; pl_store_has_new_free_pages(store); steps++) {
        CHECK(steps < 10);
        pl_store_punch_holes(store);
    }
    CHECK(steps > 1 && room().disk_bytes < room().file_bytes / 10 * 6 && count_stored(KEYS) == KEYS);
    end();
}

static void a_store_can_be_larger_than_a_tebibyte(void)
{
    store = fresh_store("huge", (struct pl_store_options){ .map_bytes = 1 << 20 });
    CHECK(store != NULL && room().map_bytes_max == UINT64_C(64) << 40);
    pl_store_close(store);
}

int main(void)
{
    RUN(overwrites_reuse_the_pages_of_earlier_stages);
    RUN(no_stage_ends_within_the_last_kinds_even_after_a_full_disk);
    RUN(leaves_stay_full_after_scattered_inserts_and_when_records_shrink);
    RUN(random_flushes_keep_every_record);
    RUN(a_few_scattered_overwrites_copy_only_their_own_leaves);
    RUN(a_damaged_leaf_between_changed_ones_is_not_packed);
    RUN(a_damaged_key_between_changed_leaves_is_not_packed);
    RUN(holes_are_punched_although_somebody_always_waits);
    RUN_UNLESS_EMULATED(a_store_can_be_larger_than_a_tebibyte, "its maps are smaller");
    return test_summary();
}
