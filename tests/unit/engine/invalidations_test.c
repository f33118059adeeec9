/* SPDX-License-Identifier: MIT */
#include "engine/execute/invalidations.h"
#include "engine/execute/lock.h"
#include "engine/records/change.h"

#include "test.h"

enum { CAPACITY = 4, PARTITIONS = 1, TABLE = 5, INDEX = 6 };

static struct pl_invalidations *invalidations;
static struct pl_invalidations_read reading;
static struct pl_random randomness;
static struct pl_buf change, scopes;

/* The number of scopes. */
static size_t read_on(void)
{
    pl_buf_clear(&scopes);
    CHECK(pl_invalidations_read(invalidations, &reading, &scopes) == 0);
    return scopes.len / sizeof(struct pl_scope);
}

static void begin(void)
{
    pl_invalidations_free(invalidations);
    invalidations = pl_invalidations_new(CAPACITY);
    randomness = pl_random_system();
    reading = (struct pl_invalidations_read){ .count_max = 3, .random = &randomness };
    CHECK(!pl_invalidations_begin(invalidations));
    CHECK(read_on() == 0 && reading.has_gap);
}

static void add_effect(enum pl_key_kind kind, uint32_t id, const char *pk, bool deletes)
{
    struct pl_key key;

    pl_key_build(&key, &(struct pl_keyspace){ kind, id, 64 }, pl_str(pk), pl_str("tail"));
    if (deletes)
        pl_change_delete(&change, pl_key_view(&key));
    else
        pl_change_put(&change, pl_key_view(&key), pl_str("value"));
}

/* True: a reader is to be notified. */
static bool apply(void)
{
    CHECK(pl_invalidations_begin(invalidations));
    pl_invalidations_add(invalidations, pl_buf_view(&change));
    pl_buf_clear(&change);
    return pl_invalidations_end(invalidations);
}

static bool put(int count)
{
    for (int i = 0; i < count; i++)
        add_effect(PL_KIND_ITEM, TABLE, "a", false);
    return apply();
}

static bool is_at(size_t index, struct pl_scope scope)
{
    return memcmp(scopes.data + index * sizeof scope, &scope, sizeof scope) == 0;
}

static void items_and_both_keys_of_an_index_entry_are_reported(void)
{
    char long_pk[PL_KEY_BYTES_MAX + 100] = { 0 };

    memset(long_pk, 'x', sizeof long_pk - 1);
    begin();
    add_effect(PL_KIND_ITEM, TABLE, long_pk, false);
    add_effect(PL_KIND_LOCAL_INDEX, 7, "a", false);
    add_effect(PL_KIND_GLOBAL_INDEX, INDEX, "old", true);
    pl_change_count(&change, 0, TABLE, 1, 1);
    add_effect(PL_KIND_GLOBAL_INDEX, INDEX, "new", false);
    apply();
    CHECK(read_on() == 3 && !reading.has_more && !reading.has_gap);
    CHECK(is_at(0, pl_scope_of_item(TABLE, pl_str(long_pk), pl_str("tail"))));
    CHECK(is_at(1, (struct pl_scope){ pl_key_hash(pl_str("old")), INDEX, 0 }));
    CHECK(is_at(2, (struct pl_scope){ pl_key_hash(pl_str("new")), INDEX, 0 }));
}

static void a_write_lock_reports_its_item(void)
{
    struct pl_operation write = { .plan = { .pk = pl_str("a"), .tail = pl_str("tail") } };
    struct pl_buf intents = { 0 };

    begin();
    pl_fields_end_sized(&intents, pl_intent_begin(&intents, &write, &(struct pl_table){ .id = TABLE }, NULL));
    pl_lock_record_put(&change, &(struct pl_lock_record){ .intents = pl_buf_view(&intents) });
    pl_buf_deinit(&intents);
    apply();
    CHECK(read_on() == 1 && is_at(0, pl_scope_of_item(TABLE, pl_str("a"), pl_str("tail"))));
}

static void a_slow_reader_finds_a_gap(void)
{
    begin();
    put(1);
    CHECK(read_on() == 1);
    put(CAPACITY);
    CHECK(read_on() == 3 && reading.has_more && !reading.has_gap);
    CHECK(read_on() == 1 && !reading.has_more);
    put(CAPACITY + 1);
    CHECK(read_on() == 0 && reading.has_gap);
    reading.position.count++; /* beyond the end */
    CHECK(read_on() == 0 && reading.has_gap);
}

static void only_a_reader_that_waits_is_notified_and_only_once(void)
{
    begin();
    CHECK(!put(1));
    reading.wants_notice = true;
    CHECK(read_on() == 1 && !put(1));
    CHECK(read_on() == 1);
    CHECK(read_on() == 0);
    CHECK(!put(0));
    CHECK(put(1));
    CHECK(!put(1));
}

static void the_buffer_ends_a_minute_after_the_last_read(void)
{
    begin();
    pl_invalidations_tick(invalidations, UINT64_C(59000000000));
    put(0);
    pl_invalidations_tick(invalidations, UINT64_C(61000000000));
    CHECK(!pl_invalidations_begin(invalidations));
    CHECK(read_on() == 0 && reading.has_gap);
}

int main(void)
{
    RUN(items_and_both_keys_of_an_index_entry_are_reported);
    RUN(a_write_lock_reports_its_item);
    RUN(a_slow_reader_finds_a_gap);
    RUN(only_a_reader_that_waits_is_notified_and_only_once);
    RUN(the_buffer_ends_a_minute_after_the_last_read);
    pl_invalidations_free(invalidations);
    pl_buf_deinit(&change);
    pl_buf_deinit(&scopes);
    return test_summary();
}
