/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_UNIT_CACHE_FIXTURE_H
#define PL_TESTS_UNIT_CACHE_FIXTURE_H

#include "daemon/cache/cache.h"

#include "test.h"

/** A cache with one thread and a clock that the test moves. */
#define MS UINT64_C(1000000)

static struct pl_cache *cache;
static struct pl_cache_thread *thread;
static uint64_t now_ns;

static struct pl_index indexes[] = { { .name = { "Global", 6 }, .id = 6, .global = true },
                                     { .name = { "Local", 5 }, .id = 7 } };
static struct pl_table users = { .name = { "Users", 5 }, .id = 5, .indexes = indexes, .index_count = 2 };

static inline void do_nothing(void *state)
{
    (void)state;
}

static inline void close_cache(void)
{
    pl_cache_thread_free(thread);
    pl_cache_free(cache);
    thread = NULL;
    cache = NULL;
}

static inline void open_cache(size_t memory_bytes, uint32_t max_stale_ms)
{
    struct pl_cache_options options = { .memory_bytes = memory_bytes,
                                        .item_ttl_ms = 300000,
                                        .query_ttl_ms = 100000,
                                        .max_stale_ms = max_stale_ms,
                                        .seed = test_seed() };

    close_cache();
    now_ns = 5000 * MS;
    CHECK(pl_cache_new(&options, &cache) == 0);
    CHECK(pl_cache_thread_new(cache, do_nothing, NULL, &thread) == 0);
}

static inline struct pl_cache_key item(const char *pk, const char *tail)
{
    return pl_cache_item_key(&users, pl_str(pk), pl_str(tail));
}

static inline struct pl_cache_key query(const struct pl_index *index, const char *pk, const char *request)
{
    return pl_cache_query_key(&users, index, pl_str(pk), 0, pl_str(request));
}

static inline struct pl_cache_key scan(const struct pl_index *index)
{
    return pl_cache_scan_key(&users, index, 0, index == NULL ? users.name : index->name);
}

static inline bool has(struct pl_cache_key key)
{
    const struct pl_cache_value *value = pl_cache_get(thread, &key, now_ns);

    pl_cache_release(value);
    return value != NULL;
}

/** False: no fill was begun. */
static inline bool keep(struct pl_cache_key key, struct pl_bytes bytes)
{
    struct pl_cache_fill *fill;

    return pl_cache_miss(thread, &key, now_ns, NULL, &fill) == PL_CACHE_FILL &&
           pl_cache_finish(fill, &(struct pl_cache_value){ .bytes = bytes });
}

static inline struct pl_cache_metrics metrics(void)
{
    struct pl_cache_metrics out;

    pl_cache_measure(cache, now_ns, &out);
    return out;
}

/** A waiter that notes its answers. */
struct reader {
    struct pl_cache_waiter waiter;
    int answers, rc;
    char text[16];
};

static inline void note_answer(struct pl_cache_waiter *waiter, const struct pl_cache_value *value)
{
    struct reader *reader = pl_container_of(waiter, struct reader, waiter);

    reader->answers++;
    if (value == NULL)
        return;
    reader->rc = value->rc;
    if (value->bytes.len > 0)
        snprintf(reader->text, sizeof reader->text, "%.*s", (int)value->bytes.len, value->bytes.data);
    pl_cache_release(value);
}

#define READER ((struct reader){ .waiter = { .done = note_answer } })

#endif
