/* SPDX-License-Identifier: MIT */
/* What a node does when its replica is taken away while other threads use it. */
#include "node/replica/replica_set.h"

#include "test.h"

#include <unistd.h>

static struct pl_replica_set set;
static struct pl_replica first = { .group = 1 }, second = { .group = 2 };
static atomic_bool is_removed;

static void *remove_first(void *unused)
{
    pl_replica_set_remove(&set, &first);
    is_removed = true;
    return unused;
}

static bool is_listed(uint16_t group)
{
    struct pl_replica *replica = pl_replica_set_get(&set, group);

    pl_replica_set_put(&set, replica);
    return replica != NULL;
}

/* Its files are deleted next, and a backup may still read them. */
static void removing_a_replica_waits_for_its_last_user(void)
{
    pthread_t thread;
    bool was_early;

    pl_replica_set_init(&set);
    pl_replica_set_add(&set, &first);
    pl_replica_set_add(&set, &second);
    CHECK(pl_replica_set_get(&set, 1) == &first && !is_listed(3));
    CHECK(pthread_create(&thread, NULL, remove_first, NULL) == 0);
    while (is_listed(1))
        usleep(1000);
    usleep(100000);
    was_early = is_removed;
    pl_replica_set_put(&set, &first);
    pthread_join(thread, NULL);
    CHECK(!was_early && is_listed(2));
    pl_replica_set_remove(&set, &second);
    pl_replica_set_deinit(&set);
}

static void follow(struct pl_role *role, uint64_t applied_entry)
{
    pl_role_init(role);
    pl_role_publish(role, &(struct pl_shard_role){
                              .term = 4, .leader = 2, .applied_entry = applied_entry, .whole = true });
    CHECK(pl_role_serves_reads(role) && pl_role_serves_others(role, applied_entry));
}

static void a_retired_replica_is_not_read_and_later_reads_are_no_older(void)
{
    struct pl_role role;

    follow(&role, 30);
    pl_role_retire(&role);
    CHECK(!pl_role_serves_reads(&role) && !pl_role_serves_others(&role, 0));
    pl_role_clear(&role);
    CHECK(pl_role_applied(&role) == 0 && pl_role_watermark(&role) == 30);
    pl_role_deinit(&role);
}

static void a_node_that_has_started_is_read_only_when_it_has_caught_up_or_is_isolated(void)
{
    struct pl_shard_role state = { .term = 4, .applied_entry = 30, .behind_ms = UINT64_MAX, .whole = true };
    struct pl_role role;

    pl_role_init(&role);
    for (state.leader = 0; state.leader < 2; state.leader++) {
        pl_role_publish(&role, &state);
        CHECK(!pl_role_serves_reads(&role) && !pl_role_serves_others(&role, 0));
        CHECK(!pl_role_has_own_writes(&role) && !pl_role_has_watermark(&role));
    }
    pl_role_set_isolated(&role, true);
    CHECK(pl_role_serves_reads(&role) && pl_role_has_own_writes(&role) && !pl_role_has_watermark(&role));
    state.behind_ms = 20;
    pl_role_publish(&role, &state);
    CHECK(!pl_role_is_isolated(&role) && pl_role_serves_reads(&role) && pl_role_has_watermark(&role));
    state.leader = 0; /* an election does not end that */
    pl_role_publish(&role, &state);
    CHECK(pl_role_serves_reads(&role) && pl_role_has_own_writes(&role));
    pl_role_deinit(&role);
}

/* The group may have let it go, and the metadata that says so has not come yet. */
static void a_replica_that_has_missed_a_leader_is_not_read(void)
{
    struct pl_role role;

    follow(&role, 30);
    pl_role_hear(&role, &(struct pl_role_news){ .leader = { .term = 3, .node = 7 } });
    CHECK(pl_role_serves_reads(&role) && pl_role_leader(&role).node == 2);
    pl_role_hear(&role, &(struct pl_role_news){ .leader = { .term = 5, .node = 7 } });
    CHECK(!pl_role_serves_reads(&role) && !pl_role_serves_others(&role, 0) &&
          pl_role_leader(&role).node == 7);
    pl_role_deinit(&role);
}

static void a_write_raises_the_watermarks_of_its_keys_and_of_reads_without_one(void)
{
    static const uint64_t hashes[] = { 1, 2 };
    const struct pl_role_keys one = { 7, &hashes[0], 1 }, other = { 7, &hashes[1], 1 },
                              both = { 7, hashes, 2 }, unknown = { 0 };
    struct pl_role role;

    pl_role_init(&role);
    pl_role_acknowledge_keys(&role, &one, 10);
    pl_role_acknowledge_keys(&role, &other, 20);
    CHECK(pl_role_watermark_of(&role, &one) == 10 && pl_role_watermark_of(&role, &other) == 20);
    CHECK(pl_role_watermark_of(&role, &both) == 20 && pl_role_watermark_of(&role, &unknown) == 20);
    pl_role_acknowledge_keys(&role, &both, 30);
    CHECK(pl_role_watermark_of(&role, &one) == 30 && pl_role_watermark_of(&role, &other) == 30);
    pl_role_acknowledge_keys(&role, &unknown, 40);
    CHECK(pl_role_watermark_of(&role, &one) == 40);

    /* What the node has written as a leader is only in its applied entry. */
    pl_role_publish(&role, &(struct pl_shard_role){ .applied_entry = 50 });
    CHECK(pl_role_watermark_of(&role, &one) == 50);
    pl_role_clear(&role);
    CHECK(pl_role_watermark_of(&role, &one) == 50);
    pl_role_deinit(&role);
}

static void keys_that_come_from_other_tables_count_as_any_key(void)
{
    static const uint64_t hashes[] = { 1, 2 };
    const struct pl_role_keys old = { 7, &hashes[0], 1 }, new = { 8, &hashes[1], 1 };
    struct pl_role role;

    pl_role_init(&role);
    pl_role_acknowledge_keys(&role, &old, 10);
    pl_role_acknowledge_keys(&role, &old, 30);
    CHECK(pl_role_watermark_of(&role, &new) == 30);
    pl_role_acknowledge_keys(&role, &new, 20);
    CHECK(pl_role_watermark_of(&role, &new) == 30);
    pl_role_acknowledge_keys(&role, &old, 40);
    CHECK(pl_role_watermark_of(&role, &new) == 40);
    pl_role_deinit(&role);
}

int main(void)
{
    RUN(a_write_raises_the_watermarks_of_its_keys_and_of_reads_without_one);
    RUN(keys_that_come_from_other_tables_count_as_any_key);
    RUN(a_node_that_has_started_is_read_only_when_it_has_caught_up_or_is_isolated);
    RUN(removing_a_replica_waits_for_its_last_user);
    RUN(a_retired_replica_is_not_read_and_later_reads_are_no_older);
    RUN(a_replica_that_has_missed_a_leader_is_not_read);
    return test_summary();
}
