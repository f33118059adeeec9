/* SPDX-License-Identifier: MIT */
#include "base/hash_table.h"

#include "base/bytes.h"
#include "test.h"

enum { THINGS = 3000, HASHES = 700 };

static struct thing {
    struct pl_hash_entry entry;
    uint64_t added_at; /* 0: it is not in the table */
} things[THINGS];

static struct thing *thing_at(struct pl_hash_entry *entry)
{
    return pl_container_of(entry, struct thing, entry);
}

/* Some differ only in their upper bits, and others only in their lower ones. */
static uint64_t hash_of(const struct thing *thing)
{
    uint64_t number = (uint64_t)(thing - things) % HASHES;

    return number % 2 == 0 ? number << 48 : number;
}

static void check_all(const struct pl_hash_table *table)
{
    size_t count = 0, found = 0;
    uint64_t last = 0;

    for (const struct thing *thing = things; thing < things + THINGS; thing++)
        count += thing->added_at != 0;
    CHECK(table->count == count);
    PL_HASH_TABLE_EACH (at, table) {
        CHECK(thing_at(at)->added_at > last);
        last = thing_at(at)->added_at;
        found++;
    }
    CHECK(found == count);
    for (const struct thing *first = things; first < things + HASHES; first++) {
        last = UINT64_MAX;
        PL_HASH_TABLE_EACH_WITH (at, table, hash_of(first)) {
            CHECK(hash_of(thing_at(at)) == hash_of(first));
            CHECK(thing_at(at)->added_at != 0 && thing_at(at)->added_at < last);
            last = thing_at(at)->added_at;
            found--;
        }
    }
    CHECK(found == 0);
}

static void entries_are_found_and_walked_in_their_order_while_the_table_grows(void)
{
    struct pl_hash_table table = { 0 };
    uint64_t random = test_seed();

    for (uint64_t step = 1; step <= 10 * THINGS; step++) {
        struct thing *thing = &things[test_random(&random) % THINGS];

        if (thing->added_at != 0)
            pl_hash_table_remove(&table, &thing->entry);
        else
            pl_hash_table_add(&table, &thing->entry, hash_of(thing));
        thing->added_at = thing->added_at != 0 ? 0 : step;
        if (step < 20 || step % 500 == 0)
            check_all(&table);
    }
    pl_hash_table_deinit(&table);
    memset(things, 0, sizeof things);
    check_all(&table);
}

static void a_walk_may_remove_its_entry(void)
{
    struct pl_hash_table table = { 0 };

    for (struct thing *thing = things; thing < things + THINGS; thing++)
        pl_hash_table_add(&table, &thing->entry, (uint64_t)(thing - things) % 2);
    PL_HASH_TABLE_EACH_WITH (at, &table, 1) {
        pl_hash_table_remove(&table, at);
        *at = (struct pl_hash_entry){ 0 };
    }
    CHECK(table.count == THINGS / 2 && pl_hash_table_find(&table, 1) == NULL);
    PL_HASH_TABLE_EACH (at, &table) {
        pl_hash_table_remove(&table, at);
        *at = (struct pl_hash_entry){ 0 };
    }
    CHECK(table.count == 0 && table.oldest == NULL && table.newest == NULL);
    pl_hash_table_deinit(&table);
}

int main(void)
{
    RUN(entries_are_found_and_walked_in_their_order_while_the_table_grows);
    RUN(a_walk_may_remove_its_entry);
    return test_summary();
}
