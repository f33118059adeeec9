/* SPDX-License-Identifier: MIT */
/* Stores as LMDB makes them on machines with pages of 16 or 64 KiB. For the latter it takes 32 KiB. */
#include "storage/store/page.h"
#include "storage/store/state.h"
#include "storage/store/store_verifier.h"

#include "scratch_tree.h"
#include "test.h"

#include <fcntl.h>
#include <unistd.h>

enum { KEY_BYTES = 11, KEYS = 20000 };

static struct pl_store *store;
static struct pl_state *state;
static char path[PATH_MAX];
static uint32_t lengths[KEYS]; /* 0: absent */

/* An empty store has only its two meta pages, and LMDB takes the page size from them. */
static void begin(uint32_t page_bytes)
{
    static unsigned number;
    uint8_t meta[PL_PAGE_META_BYTES];
    char name[16];
    int fd;

    snprintf(name, sizeof name, "%u", number++);
    snprintf(path, sizeof path, "%s", scratch_fresh(name));
    CHECK(pl_store_open(path, &(struct pl_store_options){ .create = true }, &store, NULL) == 0);
    pl_store_close(store);
    fd = open(path, O_RDWR);
    CHECK(pread(fd, meta, sizeof meta, 0) == sizeof meta && ftruncate(fd, 0) == 0);
    pl_put_le32(meta + PL_META_FREE_TREE, page_bytes);
    for (uint64_t page = 0; page < 2; page++) {
        pl_put_le64(meta, page);
        CHECK(pwrite(fd, meta, sizeof meta, (off_t)(page * page_bytes)) == sizeof meta);
    }
    CHECK(ftruncate(fd, 2 * (off_t)page_bytes) == 0 && close(fd) == 0);
    CHECK(pl_store_open(path, &(struct pl_store_options){ 0 }, &store, NULL) == 0);
    CHECK(pl_store_page_bytes(store) == page_bytes && pl_state_new(store, 0, 0, &state) == 0);
    memset(lengths, 0, sizeof lengths);
}

static struct pl_bytes key_of(uint32_t n, char key[KEY_BYTES])
{
    memset(key, 0, KEY_BYTES);
    key[PL_STORE_KIND_AT] = 16;
    pl_put_be32(key + KEY_BYTES - 4, n);
    return pl_bytes(key, KEY_BYTES);
}

static struct pl_bytes value_of(uint32_t n)
{
    static char value[2 * PL_PAGE_BYTES_MAX];

    memset(value, (int)(n % 200), lengths[n]);
    return pl_bytes(value, lengths[n]);
}

static void set(uint32_t n, uint32_t len)
{
    char key[KEY_BYTES];

    lengths[n] = len;
    CHECK(pl_state_set(state, key_of(n, key), value_of(n), len == 0) == 0);
}

static void flush(void)
{
    CHECK(pl_state_freeze(state) == 0 && pl_state_flush(state) == 0);
    pl_state_drop_frozen(state);
}

static void verify_and_end(void)
{
    struct pl_disk disk = pl_disk_system();
    struct pl_snapshot *snapshot;
    struct pl_bytes value;
    char key[KEY_BYTES];

    CHECK(pl_snapshot_open(state, &snapshot) == 0 && pl_snapshot_renew(snapshot) == 0);
    for (uint32_t n = 0; n < KEYS; n++) {
        int rc = pl_snapshot_get(snapshot, key_of(n, key), &value);

        CHECK_MSG(lengths[n] == 0 ? rc == PL_ENOTFOUND : rc == 0 && pl_bytes_equal(value, value_of(n)), "%u",
                  n);
    }
    pl_snapshot_close(snapshot);
    pl_state_free(state);
    pl_store_close(store);
    CHECK(pl_store_verify_file(&disk, path, NULL, NULL, NULL) == 0);
    unlink(path);
}

/* One leaf has two large records and then 34 tiny ones. A middling record arrives in its first half, or grows there. */
static void a_leaf_with_one_heavy_half_can_be_split(void)
{
    for (uint32_t page_bytes = 16 << 10; page_bytes <= PL_PAGE_BYTES_MAX; page_bytes *= 2)
        for (uint32_t free_bytes = 0; free_bytes < 400; free_bytes += 40) {
            begin(page_bytes);
            for (uint32_t i = 0; i < 36; i++)
                set(2 * i, i < 2 ? (page_bytes - 1120 - free_bytes) / 2 : 1);
            flush();
            set(free_bytes % 80 == 0 ? 5 : 6, page_bytes / 16 - 40);
            flush();
            verify_and_end();
        }
}

/* Dense rounds make the flush fill and pack leaves. */
static void random_sizes_can_always_be_stored(void)
{
    uint64_t random = test_seed();

    for (uint32_t page_bytes = 16 << 10; page_bytes <= PL_PAGE_BYTES_MAX; page_bytes *= 2) {
        begin(page_bytes);
        for (int round = test_count(4, 60); round > 0; round--) {
            uint32_t step = 1 + test_random(&random) % (round % 2 == 0 ? 2 : 50);

            for (uint32_t n = test_random(&random) % step; n < KEYS; n += step) {
                uint64_t kind = test_random(&random) % 100;
                uint32_t len_max = n % 40 < 2 ? page_bytes * 5 / 8 : kind < 3 ? page_bytes / 16 : 4;

                set(n, test_random(&random) % len_max);
            }
            flush();
        }
        verify_and_end();
    }
}

int main(void)
{
    RUN(a_leaf_with_one_heavy_half_can_be_split);
    RUN(random_sizes_can_always_be_stored);
    return test_summary();
}
