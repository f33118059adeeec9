/* SPDX-License-Identifier: MIT */
#include "engine/execute/lock_table.h"

#include "engine/execute/commit.h"
#include "test.h"

enum { KEY = 7, ITEM = 11, OTHER_ITEM = 13, WHOLE_KEY = 0, OLD = 1, MIDDLE, YOUNG, REQUESTS_MAX = 64 };

static struct pl_lock_table *table;
static struct pl_lock_request *requests[REQUESTS_MAX];
static int request_count;

static void begin(void)
{
    while (request_count > 0)
        free(requests[--request_count]);
    free(table);
    table = pl_lock_table_new();
}

static struct pl_lock_request *request(enum pl_lock_mode mode, uint64_t item, uint64_t age)
{
    struct pl_buf keys = { 0 };

    pl_lock_key_put(&keys, (struct pl_lock_key){ KEY, item, mode });
    requests[request_count] = pl_lock_request_new(pl_buf_view(&keys), (struct pl_priority){ age, 0 });
    pl_buf_deinit(&keys);
    return requests[request_count++];
}

static struct pl_lock_request *hold(enum pl_lock_mode mode, uint64_t item, uint64_t age)
{
    struct pl_lock_request *held = request(mode, item, age);

    held->is_held = true;
    pl_lock_table_add(table, held);
    return held;
}

static enum pl_lock_verdict ask(enum pl_lock_mode mode, uint64_t item, uint64_t age)
{
    return pl_lock_table_check(table, request(mode, item, age));
}

static void the_older_waits_and_the_younger_dies(void)
{
    begin();
    hold(PL_LOCK_WRITE, ITEM, MIDDLE);
    CHECK(ask(PL_LOCK_WRITE, ITEM, OLD) == PL_LOCK_WAIT && ask(PL_LOCK_READ, ITEM, OLD) == PL_LOCK_WAIT);
    CHECK(ask(PL_LOCK_WRITE, ITEM, YOUNG) == PL_LOCK_DIE && ask(PL_LOCK_READ, ITEM, YOUNG) == PL_LOCK_DIE);
    CHECK(ask(PL_LOCK_WRITE, OTHER_ITEM, YOUNG) == PL_LOCK_FREE);
}

static void a_request_that_holds_nothing_waits_for_anybody(void)
{
    struct pl_lock_request *single;

    begin();
    hold(PL_LOCK_READ, ITEM, OLD);
    single = request(PL_LOCK_WRITE, ITEM, YOUNG);
    single->holds_nothing = true;
    CHECK(pl_lock_table_check(table, single) == PL_LOCK_WAIT);
}

static void readers_share_an_item_until_an_older_writer_waits(void)
{
    begin();
    hold(PL_LOCK_READ, ITEM, YOUNG);
    CHECK(ask(PL_LOCK_READ, ITEM, YOUNG + 1) == PL_LOCK_FREE);
    pl_lock_table_add(table, request(PL_LOCK_WRITE, ITEM, MIDDLE));
    CHECK(ask(PL_LOCK_READ, ITEM, YOUNG + 1) == PL_LOCK_DIE);
    CHECK(ask(PL_LOCK_READ, ITEM, OLD) == PL_LOCK_FREE);
}

static void a_lock_on_a_partition_key_covers_all_its_items(void)
{
    begin();
    hold(PL_LOCK_READ, WHOLE_KEY, OLD);
    CHECK(ask(PL_LOCK_WRITE, ITEM, YOUNG) == PL_LOCK_DIE);
    begin();
    hold(PL_LOCK_WRITE, ITEM, OLD);
    CHECK(ask(PL_LOCK_READ, WHOLE_KEY, YOUNG) == PL_LOCK_DIE);
}

static void a_reservation_stops_only_younger_writers(void)
{
    begin();
    hold(PL_LOCK_RESERVE, ITEM, MIDDLE);
    CHECK(ask(PL_LOCK_WRITE, ITEM, YOUNG) == PL_LOCK_DIE);
    CHECK(ask(PL_LOCK_WRITE, ITEM, OLD) == PL_LOCK_FREE && ask(PL_LOCK_READ, ITEM, YOUNG) == PL_LOCK_FREE);
    pl_lock_table_add(table, request(PL_LOCK_RESERVE, ITEM, OLD));
    CHECK(ask(PL_LOCK_WRITE, ITEM, MIDDLE) == PL_LOCK_FREE); /* its owner passes who waits for it */
}

static void a_reserved_commit_within_a_group_passes_waiters_but_no_holder(void)
{
    struct pl_lock_request *commit;

    begin();
    hold(PL_LOCK_RESERVE, ITEM, YOUNG);
    pl_lock_table_add(table, request(PL_LOCK_RESERVE, ITEM, OLD));
    commit = request(PL_LOCK_WRITE, ITEM, YOUNG);
    commit->holds_nothing = true;
    CHECK(pl_lock_table_check(table, commit) == PL_LOCK_WAIT);
    commit->has_reservation = true;
    CHECK(pl_lock_table_check(table, commit) == PL_LOCK_FREE);
    hold(PL_LOCK_READ, ITEM, MIDDLE);
    CHECK(pl_lock_table_check(table, commit) == PL_LOCK_WAIT);
}

static void readers_wait_until_the_result_can_be_seen(void)
{
    struct pl_lock_request *held;

    begin();
    hold(PL_LOCK_READ, OTHER_ITEM, OLD);
    CHECK(!pl_lock_table_may_block(table, KEY));
    held = hold(PL_LOCK_WRITE, ITEM, OLD);
    pl_lock_table_remove(table, held);
    CHECK(ask(PL_LOCK_WRITE, ITEM, YOUNG) == PL_LOCK_FREE && pl_lock_table_may_block(table, KEY));
    pl_lock_table_admit_readers(table, held);
    CHECK(!pl_lock_table_may_block(table, KEY));
    pl_lock_table_set_incomplete(table, true);
    CHECK(pl_lock_table_may_block(table, KEY));
}

static bool was_granted(uint32_t position, uint64_t pk_hash, uint64_t item)
{
    return pl_lock_table_was_granted(table, position, (struct pl_lock_key){ pk_hash, item, PL_LOCK_READ });
}

static void a_get_learns_of_shared_locks_and_a_query_of_all_write_locks(void)
{
    struct pl_lock_request *held;
    uint32_t position;

    begin();
    pl_lock_table_remove(table, hold(PL_LOCK_ADD, ITEM, OLD));
    position = pl_lock_table_position(table);
    pl_lock_table_remove(table, hold(PL_LOCK_READ, ITEM, OLD));
    CHECK(!was_granted(position, KEY, WHOLE_KEY));
    hold(PL_LOCK_WRITE, ITEM, OLD);
    CHECK(was_granted(position, KEY, WHOLE_KEY) && !was_granted(position, KEY, ITEM));
    position = pl_lock_table_position(table);
    held = hold(PL_LOCK_ADD, OTHER_ITEM, OLD);
    CHECK(was_granted(position, KEY, OTHER_ITEM) && was_granted(position, KEY, WHOLE_KEY));
    CHECK(!was_granted(position, KEY, ITEM) && !was_granted(position, KEY + 4096, WHOLE_KEY));
    for (int i = 0; i < PL_LOCK_LOG_LENGTH; i++) {
        pl_lock_table_remove(table, held);
        pl_lock_table_add(table, held);
    }
    CHECK(was_granted(position, KEY, ITEM)); /* the log no longer knows */
}

static void a_read_under_way_holds_up_only_younger_additions(void)
{
    begin();
    pl_lock_table_begin_read(table, request(PL_LOCK_READ, ITEM, MIDDLE));
    CHECK(ask(PL_LOCK_ADD, ITEM, YOUNG) == PL_LOCK_WAIT && ask(PL_LOCK_ADD, ITEM, OLD) == PL_LOCK_FREE);
    CHECK(ask(PL_LOCK_WRITE, ITEM, YOUNG) == PL_LOCK_FREE &&
          ask(PL_LOCK_ADD, OTHER_ITEM, YOUNG) == PL_LOCK_FREE);
}

static void a_query_under_way_holds_up_prepares_and_later_queries_wait_behind_them(void)
{
    struct pl_lock_request *first, *prepare, *later;

    begin();
    first = request(PL_LOCK_READ, WHOLE_KEY, MIDDLE);
    pl_lock_table_begin_read(table, first);
    CHECK(ask(PL_LOCK_WRITE, ITEM, YOUNG) == PL_LOCK_FREE); /* a plain write takes no lock */
    prepare = request(PL_LOCK_WRITE, ITEM, OLD);
    prepare->is_prepare = true;
    CHECK(pl_lock_table_check(table, prepare) == PL_LOCK_WAIT);
    pl_lock_table_add(table, prepare);
    later = request(PL_LOCK_READ, WHOLE_KEY, YOUNG);
    later->is_plain_read = later->holds_nothing = true;
    CHECK(pl_lock_table_check(table, later) == PL_LOCK_WAIT);

    /* Now the prepare might wait for the later query's own transaction. */
    hold(PL_LOCK_READ, ITEM, YOUNG);
    CHECK(pl_lock_table_check(table, prepare) == PL_LOCK_WAIT);
    CHECK(pl_lock_table_check(table, later) == PL_LOCK_FREE);
}

static void items_under_one_shortened_key_have_locks_of_their_own(void)
{
    struct pl_bytes key = pl_str("a store key that was cut");
    struct pl_lock_key one = pl_lock_key_of(&(struct pl_place){ key, pl_str("one") }, PL_LOCK_WRITE);
    struct pl_lock_key two = pl_lock_key_of(&(struct pl_place){ key, pl_str("two") }, PL_LOCK_WRITE);

    CHECK(one.pk_hash == two.pk_hash && one.item_hash != two.item_hash);
}

static void a_query_of_a_function_locks_its_whole_partition_key(void)
{
    struct pl_read_set set = { 0 };
    struct pl_operation query = { .plan = { .pk = pl_str("key"), .read_set = &set } };
    struct pl_commit commit = { 0 };
    struct pl_read_range range;
    struct pl_buf keys = { 0 };
    struct pl_lock_key key;
    bool has_key;

    pl_read_range_begin(&range, &query, &(struct pl_keyspace){ PL_KIND_ITEM, 1, 8 });
    pl_read_range_end(&range);
    commit.reads = pl_buf_view(&set.entries);
    pl_lock_keys_of(&(struct pl_operation){ .name = PL_OP_COMMIT, .plan.commit = &commit }, PL_LOCK_READ,
                    &keys);
    has_key = pl_lock_key_take(&(struct pl_fields){ .rest = pl_buf_view(&keys) }, &key);
    pl_buf_deinit(&keys);
    pl_read_set_deinit(&set);
    CHECK(has_key && key.pk_hash == pl_key_hash(query.plan.pk) && key.item_hash == WHOLE_KEY);
}

/* With so many items, some share their bucket with each other and with the whole partition key. */
static void each_of_many_read_locks_stops_only_its_own_writer(void)
{
    enum { ITEMS = 40000 };
    struct pl_lock_request *reader, *writer;
    struct pl_buf keys = { 0 };

    begin();
    for (uint64_t i = 0; i < ITEMS; i += 3)
        pl_lock_key_put(&keys, (struct pl_lock_key){ KEY, 2 * i + 1, PL_LOCK_READ });
    reader = requests[request_count++] =
        pl_lock_request_new(pl_buf_view(&keys), (struct pl_priority){ OLD, 0 });
    pl_buf_deinit(&keys);
    reader->is_held = true;
    pl_lock_table_add(table, reader);
    writer = request(PL_LOCK_WRITE, ITEM, YOUNG);
    for (uint64_t i = 0; i < ITEMS; i++) {
        writer->locks[0].key.item_hash = 2 * i + 1;
        CHECK(pl_lock_table_check(table, writer) == (i % 3 == 0 ? PL_LOCK_DIE : PL_LOCK_FREE));
    }
    CHECK(ask(PL_LOCK_RESERVE, WHOLE_KEY, YOUNG) == PL_LOCK_FREE);
    pl_lock_table_remove(table, reader);
    CHECK(ask(PL_LOCK_WRITE, 1, YOUNG) == PL_LOCK_FREE);
}

int main(void)
{
    RUN(each_of_many_read_locks_stops_only_its_own_writer);
    RUN(the_older_waits_and_the_younger_dies);
    RUN(a_request_that_holds_nothing_waits_for_anybody);
    RUN(readers_share_an_item_until_an_older_writer_waits);
    RUN(a_lock_on_a_partition_key_covers_all_its_items);
    RUN(a_reservation_stops_only_younger_writers);
    RUN(a_reserved_commit_within_a_group_passes_waiters_but_no_holder);
    RUN(readers_wait_until_the_result_can_be_seen);
    RUN(a_get_learns_of_shared_locks_and_a_query_of_all_write_locks);
    RUN(a_read_under_way_holds_up_only_younger_additions);
    RUN(a_query_under_way_holds_up_prepares_and_later_queries_wait_behind_them);
    RUN(items_under_one_shortened_key_have_locks_of_their_own);
    RUN(a_query_of_a_function_locks_its_whole_partition_key);
    begin();
    free(table);
    return test_summary();
}
