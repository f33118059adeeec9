/* SPDX-License-Identifier: MIT */
#include "storage/store/page.h"

#include "fresh_store.h"
#include "test.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/vfs.h>

enum { KEYS = 20000, GROUP_KEYS = 100, VALUE_BYTES = 300, LONG_KEYS = 600, LONG_BYTES = 10000 };

struct fixture {
    struct pl_store *store;
    struct pl_reader *reader;
    struct pl_txn *txn;
    char keys[PL_STORE_LOAD_MAX][16];
    struct pl_store_range ranges[PL_STORE_LOAD_MAX];
};

static bool is_cold(struct pl_txn *txn, struct pl_bytes key)
{
    return pl_txn_is_cold(txn, &(struct pl_store_range){ .key = key });
}

static const char value[LONG_BYTES];

static struct pl_bytes key_of(uint32_t n, char text[16])
{
    return pl_bytes(text, (size_t)snprintf(text, 16, "%04u.%02u", n / GROUP_KEYS, n % GROUP_KEYS));
}

static void write_store(uint32_t count, size_t value_bytes)
{
    struct pl_store *store = fresh_store("cold", (struct pl_store_options){ 0 });
    struct pl_txn *txn;
    char key[16];

    CHECK(pl_txn_begin(store, &txn) == 0 && pl_txn_put_identity(txn, pl_str("test")) == 0);
    for (uint32_t n = 0; n < count; n++)
        CHECK(pl_txn_put(txn, key_of(n, key), pl_bytes(value, value_bytes)) == 0);
    CHECK(pl_txn_commit(txn) == 0);
    pl_store_close(store);
}

/* The ranges are keys of the middle half, because opening a store reads both of its ends. */
static void open_cold(struct fixture *f, uint32_t count)
{
    int fd = open(scratch_path(scratch(), "cold"), O_RDONLY);

    CHECK(fd >= 0 && fsync(fd) == 0 && posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED) == 0 && close(fd) == 0);
    f->store = open_store("cold", (struct pl_store_options){ 0 });
    CHECK(pl_reader_open(f->store, &f->reader) == 0 && pl_reader_renew(f->reader, &f->txn) == 0);
    for (uint32_t i = 0; i < PL_STORE_LOAD_MAX; i++)
        f->ranges[i] = (struct pl_store_range){ .key = key_of(count / 4 + i * count / 2 / PL_STORE_LOAD_MAX,
                                                              f->keys[i]) };
}

static void close_fixture(struct fixture *f)
{
    pl_reader_close(f->reader);
    pl_store_close(f->store);
}

/* Nothing touches its pages meanwhile, so somebody has asked for them ahead. */
static bool gets_cached(struct fixture *f, uint32_t n)
{
    char key[16];

    for (int tries = 0; tries < 20000; tries++, usleep(1000))
        if (!is_cold(f->txn, key_of(n, key)))
            return true;
    return false;
}

static void check_load(uint32_t count, size_t value_bytes)
{
    struct pl_bytes found;
    struct fixture f;

    write_store(count, value_bytes);
    open_cold(&f, count);
    for (size_t i = 0; i < PL_STORE_LOAD_MAX; i++)
        CHECK(is_cold(f.txn, f.ranges[i].key));
    CHECK(pl_txn_load(f.txn, f.ranges, PL_STORE_LOAD_MAX) >= PL_STORE_LOAD_MAX);
    for (size_t i = 0; i < PL_STORE_LOAD_MAX; i++) {
        CHECK(!is_cold(f.txn, f.ranges[i].key));
        CHECK(pl_txn_get(f.txn, f.ranges[i].key, &found) == 0 && found.len == value_bytes);
    }
    CHECK(pl_txn_load(f.txn, f.ranges, PL_STORE_LOAD_MAX) == 0);
    close_fixture(&f);
}

static void a_load_reads_leaves_and_long_values_together(void)
{
    check_load(KEYS, VALUE_BYTES);
    check_load(LONG_KEYS, LONG_BYTES);
}

/* The kernel shows "rr" among the flags of a map for which it reads single pages. */
static bool reads_single_pages(void)
{
    FILE *maps = fopen("/proc/self/smaps", "r");
    char line[4096];
    bool is_store = false, found = false;

    CHECK(maps != NULL);
    while (!found && fgets(line, sizeof line, maps) != NULL) {
        is_store = is_store || strstr(line, "/cold\n") != NULL;
        found = is_store && strncmp(line, "VmFlags:", 8) == 0;
    }
    fclose(maps);
    CHECK(found);
    return strstr(line, " rr") != NULL;
}

static void a_fault_reads_around_only_on_request(void)
{
    struct fixture f;

    write_store(LONG_KEYS, VALUE_BYTES);
    open_cold(&f, LONG_KEYS);
    for (int round = 0; round < 3; round++) {
        pl_store_set_read_around(f.store, round == 1);
        pl_reader_close(f.reader);
        CHECK(pl_reader_open(f.store, &f.reader) == 0 && pl_reader_renew(f.reader, &f.txn) == 0);
        CHECK(pl_txn_get(f.txn, f.ranges[0].key, NULL) == 0);
        CHECK(reads_single_pages() == (round != 1));
    }
    close_fixture(&f);
}

static void a_load_for_a_walk_ends_with_its_prefix(void)
{
    write_store(KEYS, VALUE_BYTES);
    for (int down = 0; down < 2; down++) {
        struct fixture f;
        char key[16];

        open_cold(&f, KEYS);
        f.ranges[0] = (struct pl_store_range){ key_of(down ? 5299 : 5200, f.keys[0]), 4, 64, down };
        CHECK(pl_txn_load(f.txn, f.ranges, 1) > 0);
        CHECK(gets_cached(&f, down ? 5200 : 5299));
        CHECK(is_cold(f.txn, key_of(5170, key)) && is_cold(f.txn, key_of(5330, key)));
        close_fixture(&f);
    }
}

static void a_load_walks_over_keys_and_their_long_values(void)
{
    struct fixture f;
    char key[16];

    write_store(LONG_KEYS, LONG_BYTES);
    open_cold(&f, LONG_KEYS);
    f.ranges[0] = (struct pl_store_range){ key_of(200, f.keys[0]), 4, .walked_keys = 80 };
    CHECK(is_cold(f.txn, key_of(279, key)));
    pl_txn_load(f.txn, f.ranges, 1);
    for (uint32_t n = 200; n < 280; n++)
        CHECK(!is_cold(f.txn, key_of(n, key)));
    close_fixture(&f);
}

/* Only reading ahead can cache the pages of a key that is still `ahead` steps away. */
static void check_walk(uint32_t count, uint32_t ahead, int by)
{
    uint32_t n = count / 2;
    struct pl_cursor *cursor;
    struct pl_bytes found;
    struct fixture f;
    bool has_read_ahead = false;
    char key[16];

    open_cold(&f, count);
    CHECK(pl_cursor_open(f.txn, &cursor) == 0 && pl_cursor_seek(cursor, key_of(n, key), NULL, NULL) == 0);
    for (uint32_t step = 0; step < 4 * ahead + 50 && !has_read_ahead; step++) {
        CHECK((by > 0 ? pl_cursor_next(cursor, &found, NULL) : pl_cursor_prev(cursor, &found, NULL)) == 0);
        n += (uint32_t)by;
        CHECK(pl_bytes_equal(found, key_of(n, key)));
        usleep(100 * step); /* for the reads that are under way */
        has_read_ahead = !is_cold(f.txn, key_of(n + (uint32_t)by * ahead, key));
    }
    CHECK_MSG(has_read_ahead, "%u keys, by %d", count, by);
    CHECK(is_cold(f.txn, key_of(count / 2 - (uint32_t)by * (count / 8), key)));
    pl_cursor_close(cursor);
    close_fixture(&f);
}

static void a_walk_reads_ahead_in_its_direction(void)
{
    write_store(KEYS, VALUE_BYTES);
    check_walk(KEYS, 50, 1);
    check_walk(KEYS, 50, -1);
    write_store(LONG_KEYS, LONG_BYTES);
    check_walk(LONG_KEYS, 3, 1);
    check_walk(LONG_KEYS, 3, -1);
}

static void a_write_transaction_loads_between_its_writes(void)
{
    struct pl_txn *txn;
    struct fixture f;

    write_store(KEYS, VALUE_BYTES);
    open_cold(&f, KEYS);
    CHECK(pl_txn_begin(f.store, &txn) == 0);
    for (size_t i = 0; i < PL_STORE_LOAD_MAX; i++) {
        CHECK(pl_txn_load(txn, &f.ranges[i], 1) > 0 && !is_cold(f.txn, f.ranges[i].key));
        CHECK(pl_txn_put(txn, f.ranges[i].key, pl_str("new")) == 0);
    }
    CHECK(pl_txn_commit(txn) == 0);
    close_fixture(&f);
}

/* Random bytes in every page but the last leaf, which has the identity, and the branches above it. */
static void a_load_survives_damaged_pages(void)
{
    size_t len, page_bytes = (size_t)getpagesize();
    uint64_t random = 42;
    unsigned char *file;
    struct fixture f;

    for (int round = 0; round < 8; round++) {
        uint32_t count = round % 2 == 0 ? KEYS : LONG_KEYS;

        write_store(count, round % 2 == 0 ? VALUE_BYTES : LONG_BYTES);
        file = scratch_read(scratch_path(scratch(), "cold"), &len);
        for (unsigned char *page = file + 2 * page_bytes; page < file + len; page += page_bytes) {
            bool is_kept = memmem(page, page_bytes, "identity", 8) != NULL ||
                           (pl_page_flags(page) == PL_PAGE_BRANCH &&
                            (count == LONG_KEYS || memmem(page, page_bytes, "0199.", 5) != NULL ||
                             pl_page_lower(page) < 64));

            for (int i = 0; i < 200 && !is_kept; i++) {
                random = random * 6364136223846793005u + 1442695040888963407u;
                page[(random >> 33) % page_bytes] = (unsigned char)(random >> 24);
            }
        }
        scratch_write(scratch_path(scratch(), "cold"), file, len);
        free(file);
        open_cold(&f, count);
        for (size_t i = 0; i < PL_STORE_LOAD_MAX; i++)
            f.ranges[i] = (struct pl_store_range){ f.ranges[i].key, 2, 64, i % 2 };
        CHECK(pl_txn_load(f.txn, f.ranges, PL_STORE_LOAD_MAX) > 0);
        close_fixture(&f);
    }
}

/* The number of the page that has the identity says where the map begins. */
static void a_wrong_page_number_leaves_the_search_to_lmdb(void)
{
    size_t len, page_bytes = (size_t)getpagesize();
    struct pl_bytes found;
    unsigned char *file;
    struct fixture f;

    for (int bit = 0; bit < 48; bit += 3) {
        write_store(LONG_KEYS, VALUE_BYTES);
        file = scratch_read(scratch_path(scratch(), "cold"), &len);
        for (unsigned char *page = file + 2 * page_bytes; page < file + len; page += page_bytes)
            if (memmem(page, page_bytes, "identity", 8) != NULL)
                pl_put_le64(page, pl_page_number(page) ^ UINT64_C(1) << bit);
        scratch_write(scratch_path(scratch(), "cold"), file, len);
        free(file);
        open_cold(&f, LONG_KEYS);
        CHECK(pl_txn_load(f.txn, f.ranges, PL_STORE_LOAD_MAX) == 0);
        CHECK(pl_txn_get(f.txn, f.ranges[0].key, &found) == 0 && found.len == VALUE_BYTES);
        close_fixture(&f);
    }
}

static uint32_t count_checks(uint32_t cold_one_in)
{
    struct pl_cold_sampler sampler = { 0 };
    uint32_t checks = 0;

    for (uint32_t i = 1; i <= 100000; i++)
        if (pl_cold_sampler_is_due(&sampler)) {
            pl_cold_sampler_note(&sampler, 1, i % cold_one_in == 0);
            checks++;
        }
    return checks;
}

static void all_reads_are_checked_only_while_many_are_cold(void)
{
    CHECK(count_checks(1) == 100000);
    CHECK(count_checks(10) > 98000);
    CHECK(count_checks(1000) < 1000);
    CHECK(count_checks(UINT32_MAX) > 500);
}

#define NO_COLD_PAGES "pages do not stay cold under qemu-user"

int main(void)
{
    struct statfs system;

    RUN(all_reads_are_checked_only_while_many_are_cold);
    setenv("TMPDIR", "/var/tmp", 1);
    if (statfs(scratch(), &system) != 0 || system.f_type == TMPFS_MAGIC || getpagesize() != 4096) {
        puts("skipped: the other tests need /var/tmp on a disk, and pages of 4 KiB");
        return test_summary();
    }
    RUN_UNLESS_EMULATED(a_load_reads_leaves_and_long_values_together, NO_COLD_PAGES);
    RUN_UNLESS_EMULATED(a_load_for_a_walk_ends_with_its_prefix, NO_COLD_PAGES);
    RUN_UNLESS_EMULATED(a_fault_reads_around_only_on_request, NO_COLD_PAGES);
    RUN(a_load_walks_over_keys_and_their_long_values);
    RUN_UNLESS_EMULATED(a_walk_reads_ahead_in_its_direction, NO_COLD_PAGES);
    RUN_UNLESS_EMULATED(a_write_transaction_loads_between_its_writes, NO_COLD_PAGES);
    RUN(a_load_survives_damaged_pages);
    RUN(a_wrong_page_number_leaves_the_search_to_lmdb);
    return test_summary();
}
