/* SPDX-License-Identifier: MIT */
/* The planner of a ring with one group. */
#include "ring_model.h"

static const struct pl_ring_group *const meta = &ring.groups[0];

static void begin(const char *zones)
{
    begin_with(zones, 0, 3);
}

static const char *voters(void)
{
    static char text[64];

    text[0] = '\0';
    for (uint16_t id = 1; id <= (uint16_t)view.node_count; id++) {
        const struct pl_ring_replica *replica = pl_ring_replica_on(meta, id);

        if (replica != NULL && pl_members_has_voter(&groups[0].truth.members, replica->id))
            snprintf(text + strlen(text), sizeof text - strlen(text), "%s%u", text[0] == '\0' ? "" : " ", id);
    }
    return text;
}

#define CHECK_VOTERS(wanted) CHECK_MSG(strcmp(voters(), wanted) == 0, "%s (%s)", voters(), step.text.text)

static bool drain_is_refused(uint16_t id, const char *part)
{
    struct pl_reason why;

    return obey((struct pl_planner_order){ .kind = PL_PLANNER_DRAIN, .node = id }, &why) == PL_EINVALID &&
           strstr(why.text, part) != NULL;
}

static void three_replicas_are_spread_over_the_zones(void)
{
    begin("aabbcc");
    CHECK_VOTERS("1 3 5");
    CHECK(step.action == PL_PLAN_NOTHING && ring.node_count == 6 && meta->replica_count == 3);
}

static void a_replica_moves_to_a_zone_that_joins_later(void)
{
    begin("aab");
    CHECK_VOTERS("1 2 3");
    add_node('b');
    settle();
    CHECK_VOTERS("1 2 3");
    add_node('c');
    settle();
    CHECK_VOTERS("1 3 5");
    CHECK(meta->replica_count == 3);
}

static void two_nodes_have_one_vote(void)
{
    begin("ab");
    CHECK_VOTERS("1");
    CHECK(groups[0].truth.members.learner_count == 1 && step.action == PL_PLAN_NOTHING);
}

static void a_lost_replica_is_rebuilt_in_its_zone_after_the_delay(void)
{
    begin("abcabc");
    lose(2, REPLACE_AFTER_MS - 1500);
    CHECK_WAITS("n2 is missing: its replica is rebuilt elsewhere in 2 s");
    lose(2, REPLACE_AFTER_MS);
    CHECK_VOTERS("1 3 5");
    CHECK(step.action == PL_PLAN_NOTHING && pl_ring_find_node(&ring, 2)->state == PL_RING_GONE);
}

static void a_replica_gets_its_vote_only_when_it_has_all_data(void)
{
    begin("----");
    is_copying = true;
    lose(2, REPLACE_AFTER_MS);
    CHECK_WAITS("n4 is copying the data");
    CHECK_VOTERS("1 2 3");
    is_copying = false;
    settle();
    CHECK_VOTERS("1 3 4");
}

static void a_copy_whose_node_is_lost_goes_elsewhere(void)
{
    begin("-------");
    is_copying = true;
    lose(2, REPLACE_AFTER_MS);
    lose(4, 10000);
    CHECK_WAITS("n5 is copying the data");
    CHECK(pl_ring_replica_on(meta, 4) == NULL);
}

static void a_learner_is_retired_only_when_the_group_has_let_go_of_it(void)
{
    begin("-----");
    is_copying = true;
    lose(2, REPLACE_AFTER_MS);
    ((struct pl_ring_replica *)pl_ring_replica_on(meta, 4))->is_leaving = true;
    pl_planner_next(&ring, &view, &step);
    CHECK(pl_ring_replica_on(meta, 4) != NULL);
}

static void seven_nodes_shrink_to_three_one_at_a_time(void)
{
    begin("-------");
    for (uint16_t id = 2; id <= 5; id++)
        lose(id, REPLACE_AFTER_MS);
    CHECK_VOTERS("1 6 7");
    lose(6, REPLACE_AFTER_MS);
    CHECK_WAITS("n6 is missing, and there is no other node for its replica");
}

static void repair_pauses_while_a_third_of_the_nodes_is_missing(void)
{
    begin("abcabc");
    node(5)->is_up = false;
    lose(2, REPLACE_AFTER_MS);
    CHECK_WAITS("repair is paused while 2 of 6 nodes are");
    CHECK_VOTERS("1 2 3");
}

static void a_node_that_returns_gets_a_replica_with_a_new_id(void)
{
    uint16_t old;

    begin("abca");
    old = pl_ring_replica_on(meta, 2)->id;
    lose(2, REPLACE_AFTER_MS);
    node(2)->is_up = true;
    settle();
    CHECK_VOTERS("1 2 3");
    CHECK(pl_ring_replica_on(meta, 2)->id > old);
}

static void a_node_without_room_gets_no_replica(void)
{
    begin("----");
    node(4)->disk_free_bytes = PARTITIONS * PARTITION_KIB * UINT64_C(1024);
    lose(2, REPLACE_AFTER_MS);
    CHECK_WAITS("no node that is up has room for its replica");
    CHECK(pl_ring_replica_on(meta, 4) == NULL);
}

static void a_node_that_takes_a_name_replaces_its_owner_at_once(void)
{
    begin("abc");
    lose(2, 1);
    node(add_node('b'))->replaces = 2;
    settle();
    CHECK_VOTERS("1 3 4");
    CHECK(pl_ring_find_node(&ring, 2) == NULL);
}

static void of_two_newcomers_with_one_name_the_second_waits(void)
{
    uint16_t first, second;

    begin("abc");
    first = add_node('a');
    second = add_node('a');
    strcpy(node(second)->identity.name, node(first)->identity.name);
    run_round();
    CHECK(pl_ring_find_node(&ring, first) != NULL && pl_ring_find_node(&ring, second) == NULL);
}

static void a_leader_that_drains_hands_over_only_to_a_fit_node(void)
{
    begin("abca");
    lacks_modules[2] = lacks_modules[3] = true;
    drain(1);
    CHECK_WAITS("n1 must hand over the lead, and no other voter can take it");
    lacks_modules[3] = false;
    settle();
    CHECK_VOTERS("2 3 4");
    CHECK(groups[0].leader == 3 && pl_ring_find_node(&ring, 1) == NULL);
}

static void a_drain_that_cannot_finish_is_refused_with_the_remedy(void)
{
    begin("ab");
    CHECK(drain_is_refused(1, "n1 has the only vote"));
    begin("abca");
    node(4)->disk_free_bytes = 0;
    CHECK(drain_is_refused(2, "because n4 has no room on its disk: repair or remove n4, or add a node"));
    lose(4, 1);
    CHECK(drain_is_refused(2, "because n4 is missing"));
    drain(4);
    add_node('a');
    lose(3, 1);
    CHECK(drain_is_refused(2, "n2 is needed while n3 is missing"));
    drain(5);
    drain(3);
    CHECK_VOTERS("1 2");
    CHECK(drain_is_refused(2, "a write would be on one disk only: let another node join first"));
}

static void a_cluster_of_five_becomes_a_ring_with_three_replicas(void)
{
    struct pl_members members;
    struct pl_reason why;

    begin("aabbc");
    members = (struct pl_members){
        .voters = { 1, 2, 3 }, .voter_count = 3, .learners = { 4, 5 }, .learner_count = 2
    };
    node(4)->is_up = false;
    CHECK(pl_planner_found(&ring, &members, PARTITIONS, &view, &why) == PL_EINVALID);
    node(4)->is_up = true;
    found(members);
    CHECK(meta->replica_count == 5);
    settle();
    CHECK_VOTERS("1 3 5");
    CHECK(meta->replica_count == 3);
}

static void a_ring_has_up_to_128_nodes_and_can_still_replace_one(void)
{
    begin("abc");
    while (view.node_count <= PL_RING_NODES_MAX)
        add_node('a');
    settle();
    CHECK_WAITS("n129 is not admitted: a ring has up to 128 nodes");
    lose(2, 1);
    node(add_node('b'))->replaces = 2;
    settle();
    CHECK_VOTERS("1 3 130");
    CHECK(ring.node_count == PL_RING_NODES_MAX);
}

int main(void)
{
    RUN(three_replicas_are_spread_over_the_zones);
    RUN(a_replica_moves_to_a_zone_that_joins_later);
    RUN(two_nodes_have_one_vote);
    RUN(a_lost_replica_is_rebuilt_in_its_zone_after_the_delay);
    RUN(a_replica_gets_its_vote_only_when_it_has_all_data);
    RUN(a_copy_whose_node_is_lost_goes_elsewhere);
    RUN(a_learner_is_retired_only_when_the_group_has_let_go_of_it);
    RUN(seven_nodes_shrink_to_three_one_at_a_time);
    RUN(repair_pauses_while_a_third_of_the_nodes_is_missing);
    RUN(a_node_that_returns_gets_a_replica_with_a_new_id);
    RUN(a_node_without_room_gets_no_replica);
    RUN(a_node_that_takes_a_name_replaces_its_owner_at_once);
    RUN(of_two_newcomers_with_one_name_the_second_waits);
    RUN(a_leader_that_drains_hands_over_only_to_a_fit_node);
    RUN(a_drain_that_cannot_finish_is_refused_with_the_remedy);
    RUN(a_cluster_of_five_becomes_a_ring_with_three_replicas);
    RUN(a_ring_has_up_to_128_nodes_and_can_still_replace_one);
    return test_summary();
}
