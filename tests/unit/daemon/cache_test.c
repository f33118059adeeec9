/* SPDX-License-Identifier: MIT */
#include "cache_fixture.h"
#include "failing_allocation.h"

#include <malloc.h>
#include <math.h>
#include <pthread.h>
#include <sched.h>

enum { BUDGET = 1 << 20 };

static const char zeroes[BUDGET];
static const struct pl_cache_value old = { .bytes = { "old", 3 } }, new = { .bytes = { "new", 3 } };

static enum pl_cache_outcome miss(struct pl_cache_key key, struct reader *reader, struct pl_cache_fill **fill)
{
    return pl_cache_miss(thread, &key, now_ns, &reader->waiter, fill);
}

static void written(const char *pk, const char *tail, bool is_unsure)
{
    struct pl_cache_key key = item(pk, tail);

    pl_cache_written(cache, &key, is_unsure, now_ns);
}

static struct pl_cache_key numbered(const uint32_t *number)
{
    return pl_cache_item_key(&users, pl_bytes(number, sizeof *number), pl_str(""));
}

static void concurrent_misses_share_one_fill(void)
{
    struct reader first = READER, second = READER, late = READER;
    struct pl_cache_fill *fill, *none;

    open_cache(BUDGET, 0);
    CHECK(miss(item("a", "1"), &first, &fill) == PL_CACHE_FILL);
    CHECK(!has(item("a", "1")));
    CHECK(miss(item("a", "1"), &second, &none) == PL_CACHE_JOINED);
    CHECK(pl_cache_finish(fill, &new));
    CHECK(miss(item("a", "1"), &late, &none) == PL_CACHE_JOINED);
    CHECK(first.answers == 0);
    pl_cache_deliver(thread);
    pl_cache_deliver(thread);
    CHECK(first.answers == 1 && second.answers == 1 && late.answers == 1);
    CHECK(strcmp(first.text, "new") == 0 && strcmp(second.text, "new") == 0 && strcmp(late.text, "new") == 0);
    CHECK(metrics().item_misses == 2 && metrics().coalesced == 1 && metrics().item_hits == 1);
}

static void an_invalidated_fill_answers_only_those_who_came_before(void)
{
    struct reader before = READER, after = READER;
    struct pl_cache_fill *first, *second;
    struct pl_cache_key key = item("a", "1");
    const struct pl_cache_value *value;

    open_cache(BUDGET, 0);
    CHECK(miss(key, &before, &first) == PL_CACHE_FILL);
    written("a", "1", false);
    CHECK(miss(key, &after, &second) == PL_CACHE_FILL);
    CHECK(pl_cache_finish(second, &new));
    CHECK(!pl_cache_finish(first, &old));
    pl_cache_deliver(thread);
    CHECK(strcmp(before.text, "old") == 0 && strcmp(after.text, "new") == 0);
    value = pl_cache_get(thread, &key, now_ns);
    written("a", "1", false);
    CHECK(pl_bytes_equal(value->bytes, new.bytes)); /* it outlives its removal */
    pl_cache_release(value);
}

static void failures_are_not_kept_but_absence_is(void)
{
    struct reader reader = READER;
    struct pl_cache_fill *fill;

    open_cache(BUDGET, 0);
    CHECK(miss(item("a", ""), &reader, &fill) == PL_CACHE_FILL);
    pl_cache_finish(fill, &(struct pl_cache_value){ .rc = PL_ECLOSED });
    pl_cache_deliver(thread);
    CHECK(reader.rc == PL_ECLOSED && !has(item("a", "")));
    CHECK(miss(item("a", ""), &reader, &fill) == PL_CACHE_FILL);
    pl_cache_finish(fill, &(struct pl_cache_value){ .is_absent = true });
    pl_cache_deliver(thread);
    CHECK(has(item("a", "")) && metrics().negative_hits == 1);
}

static void keys_differ_by_table_kind_protocol_and_parts(void)
{
    static struct pl_table again = { .name = { "Users", 5 }, .id = 8 };

    open_cache(BUDGET, 0);
    CHECK(keep(item("ab", "c"), new.bytes) && keep(query(NULL, "ab", "Users"), new.bytes));
    CHECK(!has(item("a", "bc")) && !has(item("ab", "")) && !has(scan(NULL)));
    CHECK(!has(pl_cache_item_key(&again, pl_str("ab"), pl_str("c"))));
    CHECK(!has(pl_cache_query_key(&users, NULL, pl_str("ab"), 1, pl_str("Users"))));
}

static void a_write_invalidates_what_depends_on_its_item(void)
{
    struct pl_cache_key gone[] = { item("a", "1"), query(NULL, "a", "x"),        query(&indexes[1], "a", "y"),
                                   scan(NULL),     query(&indexes[0], "g", "z"), scan(&indexes[0]) };
    struct pl_cache_key spared[] = { item("a", "2"), item("b", "1"), query(NULL, "b", "w") };

    open_cache(BUDGET, 0);
    for (size_t i = 0; i < 6; i++)
        CHECK(keep(gone[i], old.bytes) && has(gone[i]));
    for (size_t i = 0; i < 3; i++)
        CHECK(keep(spared[i], old.bytes));
    written("a", "1", false);
    for (size_t i = 0; i < 6; i++)
        CHECK_MSG(!has(gone[i]), "%zu", i);
    for (size_t i = 0; i < 3; i++)
        CHECK_MSG(has(spared[i]), "%zu", i);
    pl_cache_invalidate_table(cache, &users, now_ns);
    for (size_t i = 0; i < 3; i++)
        CHECK_MSG(!has(spared[i]), "%zu", i);
}

static void what_a_lagging_origin_may_have_answered_expires_after_a_second(void)
{
    struct pl_cache_key keys[] = { query(NULL, "a", "x"), scan(NULL), query(&indexes[0], "g", "z"),
                                   item("b", "1"), item("a", "1") };

    open_cache(BUDGET, 0);
    written("a", "1", false);
    written("b", "1", true);
    now_ns += 999 * MS;
    for (size_t i = 0; i < 5; i++)
        CHECK(keep(keys[i], old.bytes) && has(keys[i]));
    now_ns += MS;
    for (size_t i = 0; i < 5; i++)
        CHECK_MSG(has(keys[i]) == (i == 4), "%zu", i);
}

static void a_procedure_voids_everything_without_watch(void)
{
    struct reader reader = READER;

    open_cache(BUDGET, 0);
    CHECK(keep(item("a", ""), old.bytes));
    pl_cache_sync(thread, now_ns, &reader.waiter);
    pl_cache_deliver(thread);
    CHECK(reader.answers == 1 && !has(item("a", "")));
}

static uint32_t count_kept(uint32_t end)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < end; i++)
        count += has(numbered(&i));
    return count;
}

static void entries_expire_during_the_last_tenth_of_the_ttl(void)
{
    open_cache(BUDGET, 0);
    for (uint32_t i = 0; i < 100; i++)
        CHECK(keep(numbered(&i), old.bytes));
    CHECK(keep(scan(NULL), old.bytes));
    now_ns += 270000 * MS;
    CHECK(count_kept(100) == 100 && !has(scan(NULL)));
    now_ns += 15000 * MS;
    CHECK(count_kept(100) > 20 && count_kept(100) < 80);
    now_ns += 15000 * MS;
    CHECK(count_kept(100) == 0);
}

static void bytes_never_exceed_the_budget(void)
{
    uint64_t random = test_seed();

    open_cache(BUDGET, 0);
    for (uint32_t i = 0; i < 60000; i++) {
        uint32_t number = (uint32_t)(test_random(&random) % 20000);
        size_t len = test_random(&random) % (i / 10000 % 2 == 0 ? 16 : 20000);

        if (!has(numbered(&number)))
            CHECK(keep(numbered(&number), pl_bytes(zeroes, len)));
        CHECK(metrics().bytes <= BUDGET);
    }
    CHECK(metrics().bytes > BUDGET * 9 / 10 && metrics().evicted > 0);
    CHECK(keep(item("large", ""), pl_bytes(zeroes, BUDGET / 8)) && !has(item("large", "")));
}

static size_t heap_bytes(void)
{
    struct mallinfo2 info = mallinfo2();

    return info.arena + info.hblkhd;
}

/* Every tenth entry is popular, and outlasts its neighbours. A sanitizer's heap appears empty. */
static void popular_entries_are_moved_together_when_sizes_change(void)
{
    enum { LARGE_BUDGET = 16 << 20, SMALL_ENTRIES = 30000 };
    const struct pl_cache_value *value, *held;
    uint32_t first = 0;
    struct pl_cache_key key = numbered(&first);
    size_t before;

    pl_cache_tune_allocator();
    open_cache(LARGE_BUDGET, 0);
    before = heap_bytes();
    for (uint32_t i = 0; i < SMALL_ENTRIES; i++) {
        uint32_t words[64] = { i };

        CHECK(keep(numbered(&i), pl_bytes(words, sizeof words)));
        CHECK(i % 10 != 0 || has(numbered(&i)));
    }
    held = pl_cache_get(thread, &key, now_ns);
    for (uint32_t i = SMALL_ENTRIES; i < SMALL_ENTRIES + 200; i++)
        CHECK(keep(numbered(&i), pl_bytes(zeroes, 200000)));
    CHECK(heap_bytes() < before + LARGE_BUDGET / 4 * 5);
    for (uint32_t i = 0; i < SMALL_ENTRIES; i += 10) {
        key = numbered(&i);
        value = pl_cache_get(thread, &key, now_ns);
        CHECK(value != NULL && pl_get_le32(value->bytes.data) == i);
        pl_cache_release(value);
    }
    CHECK(held->bytes.len == 256 && pl_get_le32(held->bytes.data) == 0);
    pl_cache_release(held);
}

enum { KEYS = 20000 };

/* The hits of an LRU cache of `capacity` entries, as a circular list with its head at KEYS. */
static uint32_t hits_of_lru(const uint32_t *trace, uint32_t len, uint64_t capacity)
{
    static uint32_t older[KEYS + 1], newer[KEYS + 1];
    static bool is_in[KEYS];
    uint32_t hits = 0, count = 0;

    older[KEYS] = newer[KEYS] = KEYS;
    for (uint32_t i = 0; i < len; i++) {
        uint32_t key = trace[i], leaving = is_in[key] ? key : count == capacity ? newer[KEYS] : KEYS;

        hits += is_in[key];
        if (leaving != KEYS) {
            newer[older[leaving]] = newer[leaving];
            older[newer[leaving]] = older[leaving];
            is_in[leaving] = false;
            count--;
        }
        older[key] = older[KEYS];
        newer[key] = KEYS;
        newer[older[KEYS]] = key;
        older[KEYS] = key;
        is_in[key] = true;
        count++;
    }
    return hits;
}

/* Zipf 0.99, memory for a tenth of the keys, and one pass over all of them in the middle. */
static void the_hit_ratio_is_above_that_of_lru(void)
{
    enum { LEN = 10 * KEYS };
    static double sums[KEYS];
    static uint32_t trace[LEN];
    uint64_t random = test_seed();
    uint32_t hits = 0, lru_hits;

    for (uint32_t i = 0; i < KEYS; i++)
        sums[i] = (i == 0 ? 0 : sums[i - 1]) + pow(i + 1, -0.99);
    for (uint32_t i = 0; i < LEN; i++) {
        double target = (double)(test_random(&random) >> 11) / (double)(1ULL << 53) * sums[KEYS - 1];
        uint32_t low = 0, high = KEYS - 1;

        while (low < high)
            if (sums[(low + high) / 2] < target)
                low = (low + high) / 2 + 1;
            else
                high = (low + high) / 2;
        trace[i] = i / KEYS == 5 ? i % KEYS : low;
    }
    open_cache((size_t)KEYS / 10 * 420, 0);
    for (uint32_t i = 0; i < LEN; i++)
        if (has(numbered(&trace[i])))
            hits++;
        else
            CHECK(keep(numbered(&trace[i]), pl_bytes(zeroes, 256)));
    lru_hits = hits_of_lru(trace, LEN, metrics().entries);
    printf("hits with %llu of %d keys: %.1f %%, LRU %.1f %%\n", (unsigned long long)metrics().entries, KEYS,
           100.0 * hits / LEN, 100.0 * lru_hits / LEN);
    CHECK(hits > lru_hits + LEN / 50);
}

static void without_memory_a_reader_passes_or_gets_an_error(void)
{
    struct reader reader = READER;
    struct pl_cache_fill *fill;
    enum pl_cache_outcome outcome;

    open_cache(BUDGET, 0);
    allocation_failing(0, false);
    outcome = miss(item("a", ""), &reader, &fill);
    CHECK(allocation_failed());
    CHECK(outcome == PL_CACHE_PASS);
    CHECK(miss(item("a", ""), &reader, &fill) == PL_CACHE_FILL);
    allocation_failing(0, false);
    pl_cache_finish(fill, &new);
    CHECK(allocation_failed());
    pl_cache_deliver(thread);
    CHECK(reader.answers == 1 && reader.rc == PL_ENOMEM && !has(item("a", "")));
}

enum { THREADS = 4, ROUNDS = 5000 };

static void *read_and_write(void *state)
{
    struct reader *reader = state;
    struct pl_cache_thread *own;

    if (pl_cache_thread_new(cache, do_nothing, NULL, &own) != 0)
        return NULL;
    for (uint32_t i = 0; i < ROUNDS; i++) {
        uint32_t number = i % 3;
        struct pl_cache_key key = numbered(&number);
        struct pl_cache_fill *fill;

        if (pl_cache_miss(own, &key, now_ns, &reader->waiter, &fill) == PL_CACHE_FILL)
            pl_cache_finish(fill, &new);
        for (pl_cache_deliver(own); reader->answers == (int)i; pl_cache_deliver(own))
            sched_yield();
        pl_cache_written(cache, &key, false, now_ns);
    }
    pl_cache_thread_free(own);
    return NULL;
}

static void each_waiter_is_answered_once_on_its_own_thread(void)
{
    struct reader readers[THREADS];
    pthread_t threads[THREADS];

    open_cache(64 << 20, 0);
    for (int i = 0; i < THREADS; i++) {
        readers[i] = READER;
        CHECK(pthread_create(&threads[i], NULL, read_and_write, &readers[i]) == 0);
    }
    for (int i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
    for (int i = 0; i < THREADS; i++)
        CHECK(readers[i].answers == ROUNDS);
    CHECK(metrics().item_hits + metrics().item_misses == (uint64_t)THREADS * ROUNDS);
}

int main(void)
{
    RUN(concurrent_misses_share_one_fill);
    RUN(an_invalidated_fill_answers_only_those_who_came_before);
    RUN(failures_are_not_kept_but_absence_is);
    RUN(keys_differ_by_table_kind_protocol_and_parts);
    RUN(a_write_invalidates_what_depends_on_its_item);
    RUN(what_a_lagging_origin_may_have_answered_expires_after_a_second);
    RUN(a_procedure_voids_everything_without_watch);
    RUN(entries_expire_during_the_last_tenth_of_the_ttl);
    RUN(bytes_never_exceed_the_budget);
    RUN(popular_entries_are_moved_together_when_sizes_change);
    RUN(the_hit_ratio_is_above_that_of_lru);
    RUN(without_memory_a_reader_passes_or_gets_an_error);
    RUN(each_waiter_is_answered_once_on_its_own_thread);
    close_cache();
    return test_summary();
}
