/* SPDX-License-Identifier: MIT */
#include "fresh_store.h"
#include "test.h"

#include "storage/store/state.h"
#include "storage/store/store_internal.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/vfs.h>

enum { PAGE_BYTES = 4096, KEY_BYTES = 100, KEYS = 30000, VALUE_BYTES = 900, LONG_BYTES = 9000 };

static struct pl_store *store;
static struct pl_state *state;

/* What a flush has done. */
static struct counts {
    long requests, requested_pages;
    long faults;     /* for which it has waited */
    long read_pages; /* from the disk */
} counts;

int __real_madvise(void *address, size_t len, int advice);
int __wrap_madvise(void *address, size_t len, int advice);

/* A request waits for its pages here, so that the count of faults does not depend on the disk's speed. */
int __wrap_madvise(void *address, size_t len, int advice)
{
    int rc = __real_madvise(address, len, advice);
    struct rusage before, after;

    if (advice != MADV_WILLNEED)
        return rc;
    counts.requests++;
    counts.requested_pages += (long)(len / PAGE_BYTES);
    CHECK(getrusage(RUSAGE_THREAD, &before) == 0);
    for (size_t at = 0; at < len; at += PAGE_BYTES)
        (void)((const volatile char *)address)[at];
    CHECK(getrusage(RUSAGE_THREAD, &after) == 0);
    counts.faults -= after.ru_majflt - before.ru_majflt;
    return rc;
}

static struct pl_bytes key_of(uint32_t n)
{
    static char key[KEY_BYTES] = { 0, 0, 16 };

    pl_put_be32(key + KEY_BYTES - 4, n);
    return pl_bytes(key, KEY_BYTES);
}

static void open_state(void)
{
    store = open_store("cold", (struct pl_store_options){ .map_bytes_max = 256 << 20 });
    CHECK(store != NULL && pl_state_new(store, 0, 1, &state) == 0);
}

static void close_state(void)
{
    pl_state_free(state);
    pl_store_close(store);
}

static struct pl_bytes value_of(size_t len)
{
    static const char value[LONG_BYTES];

    return pl_bytes(value, len);
}

/* The store gets the even keys below `end`. Its leaves are full if they come in ascending order, and otherwise half empty. */
static void begin(uint32_t end, size_t value_bytes, bool is_ascending)
{
    struct pl_txn *txn;

    scratch_fresh("cold");
    open_state();
    CHECK(pl_txn_begin(store, &txn) == 0);
    for (uint32_t n = 0; n < end; n += 2)
        CHECK(pl_txn_put(txn, key_of(is_ascending ? n : end - 2 - n), value_of(value_bytes)) == 0);
    CHECK(pl_txn_put_identity(txn, pl_str("test")) == 0 && pl_txn_commit(txn) == 0);
}

static void evict(void)
{
    int fd;

    close_state();
    fd = open(scratch_path(scratch(), "cold"), O_RDONLY);
    CHECK(fd >= 0 && fsync(fd) == 0 && posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED) == 0 && close(fd) == 0);
    open_state();
}

/* Write every `step`th key from `first` on, check the result, and close the store. */
static struct counts flush_each(uint32_t first, uint32_t step, uint32_t end, size_t value_bytes)
{
    struct rusage before, after;
    struct pl_snapshot *snapshot;
    struct counts result;
    struct pl_bytes value;

    for (uint32_t n = first; n < end; n += step)
        CHECK(pl_state_set(state, key_of(n), value_of(value_bytes), false) == 0);
    counts = (struct counts){ 0 };
    CHECK(pl_state_freeze(state) == 0 && getrusage(RUSAGE_THREAD, &before) == 0);
    CHECK(pl_state_flush(state) == 0 && getrusage(RUSAGE_THREAD, &after) == 0);
    result = counts;
    result.faults += after.ru_majflt - before.ru_majflt;
    result.read_pages = (after.ru_inblock - before.ru_inblock) / (PAGE_BYTES / 512);
    pl_state_drop_frozen(state);
    CHECK(pl_snapshot_open(state, &snapshot) == 0 && pl_snapshot_renew(snapshot) == 0);
    for (uint32_t n = first; n < end; n += step)
        CHECK(pl_snapshot_get(snapshot, key_of(n), &value) == 0 && value.len == value_bytes);
    pl_snapshot_close(snapshot);
    close_state();
    return result;
}

#define CHECK_COUNTS(c, condition)                                                                           \
    CHECK_MSG(condition, "%ld requests for %ld pages, %ld faults, %ld pages read", (c).requests,             \
              (c).requested_pages, (c).faults, (c).read_pages)

/* Each key is the last of three in its leaf, so a look at the next record would read another one. */
static void scattered_writes_wait_for_few_leaves_and_read_no_others(void)
{
    struct counts c;

    begin(KEYS, VALUE_BYTES, true);
    evict();
    c = flush_each(4, 24, KEYS, VALUE_BYTES - 1);
    CHECK_COUNTS(c, c.requested_pages > KEYS / 24 && c.faults < 30 && c.read_pages < KEYS / 24 * 115 / 100);
}

static void branches_are_read_ahead_too(void)
{
    struct counts c;

    begin(KEYS, VALUE_BYTES, true);
    evict();
    c = flush_each(0, 300, KEYS, VALUE_BYTES - 1);
    CHECK_COUNTS(c, c.requested_pages > KEYS / 300 * 3 / 2 && c.faults < 30);
}

static void consecutive_leaves_share_a_request(void)
{
    struct counts c;

    begin(KEYS, VALUE_BYTES, true);
    evict();
    c = flush_each(0, 2, KEYS, VALUE_BYTES - 1);
    CHECK_COUNTS(c, c.faults < 30 && c.requests * 4 < c.requested_pages);
}

/* A leaf has six records, so three of four leaves change. */
static void the_packer_reads_the_unchanged_leaves_ahead(void)
{
    struct counts c;

    begin(KEYS, VALUE_BYTES / 4, false);
    evict();
    c = flush_each(1, 16, KEYS, VALUE_BYTES / 4);
    CHECK_COUNTS(c, c.requested_pages > KEYS / 12 && c.faults < 80);
}

static void only_the_first_page_of_a_replaced_long_value_is_read(void)
{
    struct counts c;

    begin(KEYS / 5, LONG_BYTES, true);
    evict();
    c = flush_each(0, 4, KEYS / 5, 10);
    CHECK_COUNTS(c, c.requested_pages > KEYS / 20 && c.faults < 30 && c.read_pages < KEYS / 20 * 12 / 10);
}

static void long_values_that_are_too_many_to_pack_are_not_read(void)
{
    struct counts c;

    begin(KEYS / 5, LONG_BYTES, false);
    evict();
    c = flush_each(1, 20, KEYS / 5, 10);
    CHECK_COUNTS(c, c.read_pages < KEYS / 10 / 4);
}

static void a_flush_into_a_cached_tree_requests_nothing(void)
{
    struct counts c;

    begin(KEYS, VALUE_BYTES, true);
    (void)flush_each(0, 24, KEYS, VALUE_BYTES - 1); /* the program's own pages may come from the disk */
    open_state();
    c = flush_each(0, 24, KEYS, VALUE_BYTES - 2);
    CHECK_COUNTS(c, c.read_pages > 0 || c.faults > 0 || c.requests == 0);
}

#define NO_COLD_PAGES "pages do not stay cold under qemu-user"

int main(void)
{
    struct statfs system;

    setenv("TMPDIR", "/var/tmp", 1);
    if (statfs(scratch(), &system) != 0 || system.f_type == TMPFS_MAGIC || getpagesize() != PAGE_BYTES) {
        puts("skipped: these tests need /var/tmp on a disk, and pages of 4 KiB");
        return test_summary();
    }
    RUN_UNLESS_EMULATED(scattered_writes_wait_for_few_leaves_and_read_no_others, NO_COLD_PAGES);
    RUN_UNLESS_EMULATED(branches_are_read_ahead_too, NO_COLD_PAGES);
    RUN_UNLESS_EMULATED(consecutive_leaves_share_a_request, NO_COLD_PAGES);
    RUN_UNLESS_EMULATED(the_packer_reads_the_unchanged_leaves_ahead, NO_COLD_PAGES);
    RUN_UNLESS_EMULATED(only_the_first_page_of_a_replaced_long_value_is_read, NO_COLD_PAGES);
    RUN_UNLESS_EMULATED(long_values_that_are_too_many_to_pack_are_not_read, NO_COLD_PAGES);
    RUN(a_flush_into_a_cached_tree_requests_nothing);
    return test_summary();
}
