/* SPDX-License-Identifier: MIT */
/* The planner of a ring with several groups. */
#include "ring_model.h"

static struct pl_reason why;

static void begin(const char *zones)
{
    begin_with(zones, 1, 3);
    check_balanced();
}

static int order(int kind, uint16_t number)
{
    return obey((struct pl_planner_order){ .kind = kind, .node = number, .count = number }, &why);
}

static int move(uint16_t partition, uint16_t group)
{
    return obey((struct pl_planner_order){ .kind = PL_PLANNER_MOVE, .partition = partition, .group = group },
                &why);
}

#define CHECK_REFUSED(rc, part)                                                                              \
    CHECK_MSG((rc) == PL_EINVALID && strstr(why.text, part) != NULL, "%s", why.text)

static uint32_t count_fullest(void)
{
    uint32_t most = 0;

    for (uint16_t id = 1; id <= (uint16_t)view.node_count; id++) {
        uint32_t held = 0;

        for (uint32_t p = 0; p < PARTITIONS; p++)
            held += pl_ring_replica_on(pl_ring_find_group(&ring, ring.owners[p].group), id) != NULL;
        most = held > most ? held : most;
    }
    return most;
}

static void join(const char *zones)
{
    uint16_t last_old = ring.last_group;

    forget_moves();
    while (*zones != '\0')
        add_node(*zones++);
    settle();
    check_balanced();
    for (uint16_t id = 0; id <= ring.last_group; id++)
        CHECK(id <= last_old ? received[id] == 0 : moved[id] == 0);
    CHECK(ring.group_count == view.node_count && ring.last_group == view.node_count - 1);
}

static void the_first_spread_gives_each_group_one_run_of_partitions(void)
{
    uint32_t runs = 1;

    begin("abc");
    CHECK(ring.group_count == 1);
    join("abc");
    for (uint32_t p = 1; p < PARTITIONS; p++)
        runs += ring.owners[p].group != ring.owners[p - 1].group;
    CHECK(runs == 6 && count_fullest() <= 33);
    join("abcabc");
    CHECK(count_fullest() <= 18);
}

static void nodes_that_join_one_by_one_end_up_equally_full(void)
{
    for (int has_zones = 0; has_zones < 2; has_zones++) {
        begin(has_zones ? "abc" : "---");
        for (int count = 4; count <= 12; count++) {
            uint16_t last_id = ring.last_id;

            join((char[]){ has_zones ? "cab"[count % 3] : '-', '\0' });
            CHECK_MSG(count == 4 || ring.last_id - last_id <= 5, "%d copies", ring.last_id - last_id);
            CHECK_MSG(count != 6 || count_fullest() <= 33, "%u", count_fullest());
        }
        CHECK_MSG(count_fullest() <= 18, "%u", count_fullest());
    }
}

static void a_join_during_the_first_spread_moves_nothing_twice(void)
{
    begin("abc");
    add_node('a');
    while (received[1] < 3)
        run_round();
    CHECK(pl_planner_moves_left(&ring, &view) >= 45);
    add_node('b');
    settle();
    check_balanced();
    CHECK(moved[0] == PARTITIONS - pl_ring_count_owned(&ring, 0) &&
          ring.last_epoch == PL_FIRST_EPOCH + moved[0]);
}

static void nine_nodes_become_three_with_all_data_in_the_meta_group(void)
{
    begin("abcabcabc");
    unset_groups();
    for (uint16_t id = 1; id <= 6; id++) {
        drain(id);
        check_balanced();
        CHECK(ring.node_count == 9U - id && ring.group_count == (id == 6 ? 1 : ring.node_count));
    }
}

static uint32_t count_holders(void)
{
    uint32_t holders = 0;

    for (uint16_t id = 1; id <= (uint16_t)view.node_count; id++) {
        uint32_t held = 0;

        for (uint32_t i = 0; i < ring.group_count; i++)
            held += pl_ring_replica_on(&ring.groups[i], id) != NULL;
        holders += held > 0;
    }
    return holders;
}

static void by_default_each_group_has_three_nodes_of_its_own(void)
{
    for (int has_zones = 0; has_zones < 2; has_zones++) {
        begin(has_zones ? "abc" : "---");
        unset_groups();
        for (uint32_t count = 4; count <= 12; count++) {
            uint16_t last_id = ring.last_id;

            add_node(has_zones ? "cab"[count % 3] : '-');
            settle();
            check_balanced();
            CHECK_MSG(ring.group_count == count / 3 && count_holders() == count / 3 * 3, "%u nodes", count);
            /* No replica of an older group is copied. */
            CHECK_MSG(ring.last_id - last_id == (count % 3 == 0 ? 3 : 0), "%d copies",
                      ring.last_id - last_id);
        }
    }
}

static void the_default_dissolves_no_group_but_an_order_does(void)
{
    begin("abcabc");
    forget_moves();
    unset_groups();
    CHECK(ring.group_count == 6 && ring.last_group == 5);
    for (uint16_t id = 0; id <= ring.last_group; id++)
        CHECK(moved[id] == 0);
    CHECK(order(PL_PLANNER_GROUPS, 2) == 1);
    settle();
    CHECK(order(PL_PLANNER_GROUPS, 0) == 1);
    settle();
    check_balanced();
    CHECK(ring.group_count == 2 && count_holders() == 6);
}

static void a_node_that_leads_no_group_leaves_the_default_to_the_others(void)
{
    begin("abc");
    unset_groups();
    for (const char *zone = "abca"; *zone != '\0'; zone++)
        add_node(*zone);
    node(7)->identity.groups = 0;
    node(7)->identity.has_set_groups = true;
    settle();
    check_balanced();
    CHECK(ring.group_count == 2);
}

static void by_default_a_spare_takes_over_from_a_lost_node(void)
{
    for (uint16_t lost = 1; lost <= 6; lost++) {
        uint16_t last_id;

        begin("abc");
        unset_groups();
        for (const char *zone = "abc"; *zone != '\0'; zone++)
            add_node(*zone);
        settle();
        add_node(node(lost)->identity.zone[0]);
        settle();
        forget_moves();
        last_id = ring.last_id;
        lose(lost, REPLACE_AFTER_MS);
        check_balanced();
        CHECK(ring.group_count == 2 && count_holders() == 6 && moved[0] + moved[1] == 0);
        CHECK_MSG(ring.last_id - last_id == 1, "%d copies", ring.last_id - last_id);
    }
}

static void a_lost_node_loses_its_group_and_gets_another_when_it_returns(void)
{
    begin("abcabc");
    lose(5, REPLACE_AFTER_MS);
    check_balanced();
    CHECK(ring.group_count == 5 && pl_ring_find_node(&ring, 5)->state == PL_RING_GONE);
    node(5)->is_up = true;
    node(5)->up_ms = 0;
    settle();
    check_balanced();
    CHECK(ring.group_count == 6);
}

static void a_replacement_takes_over_the_group_and_no_partition_moves(void)
{
    begin("abcabc");
    forget_moves();
    lose(5, 1);
    node(add_node('b'))->replaces = 5;
    settle();
    check_balanced();
    CHECK(ring.last_group == 5 && ring.groups[4].home == 7 && moved[4] + received[4] == 0);
}

static void a_group_whose_founder_is_lost_is_removed(void)
{
    begin("abcabc");
    add_node('a');
    while (ring.group_count == 6)
        run_round();
    lose(7, 10000);
    CHECK(ring.group_count == 6 && ring.last_group == 6);
    CHECK_WAITS("the ring has 6 of 7 groups");
}

static void the_lead_returns_home_when_the_node_has_been_up_for_a_while(void)
{
    begin("abcabc");
    lose(2, 1);
    node(2)->is_up = true;
    node(2)->up_ms = 0;
    settle();
    CHECK_WAITS("g1: n2 gets the lead in 30 s");
    pass_time(30000);
    settle();
    check_balanced();
    CHECK(order(PL_PLANNER_LEAD, 2) == 1);
    settle();
    CHECK(order(PL_PLANNER_LEAD, 2) == 0 && step.action == PL_PLAN_NOTHING);
    for (uint16_t id = 0; id < 6; id++)
        CHECK(groups[id].leader == (pl_ring_replica_on(&ring.groups[id], 2) != NULL ? 2 : id + 1));
}

static void a_node_that_has_lost_the_lead_waits_while_the_ring_rests(void)
{
    for (uint16_t count = 1; count <= 2; count++) {
        struct pl_lead_record *record = &view.board.groups[1].lead_record;

        begin("abcabc");
        lose(2, 1);
        pl_lead_record_confirm(record, record->term, (struct pl_lead_losses){ count, (int64_t)view.now_ms });
        node(2)->is_up = true;
        node(2)->up_ms = REPLACE_AFTER_MS;
        pass_time(count * 30000 - 1);
        settle();
        CHECK(groups[1].leader != 2 && step.action == PL_PLAN_NOTHING);
        pass_time(1);
        settle();
        CHECK(groups[1].leader == 2);
    }
}

static void one_node_can_lead_four_groups(void)
{
    begin_with("a", 4, 1);
    check_balanced();
    CHECK(ring.group_count == 4);
    CHECK_REFUSED(order(PL_PLANNER_GROUPS, 65), "up to 64 groups");
    CHECK(order(PL_PLANNER_GROUPS, 1) == 1);
    settle();
    check_balanced();
    CHECK(ring.group_count == 1 && order(PL_PLANNER_LEAD, 1) == 0);
}

static void a_drain_waits_for_maintenance_and_for_the_end_of_a_pause(void)
{
    begin("abcabc");
    view.needs_maintenance = true;
    drain(6);
    CHECK_WAITS("backfill");
    CHECK(move(1, 1) == PL_EINUSE && order(PL_PLANNER_DRAIN, 6) == 0);
    view.needs_maintenance = false;
    are_moves_slow = true;
    settle();
    CHECK(ring.move_count == 1 && order(PL_PLANNER_PAUSE, 0) == 1);
    settle();
    CHECK_WAITS("the ring is paused");
    are_moves_slow = false;
    CHECK(ring.move_count == 0 && order(PL_PLANNER_RESUME, 0) == 1);
    settle();
    check_balanced();
}

static void a_partition_that_an_operator_has_moved_stays(void)
{
    begin("abcabc");
    CHECK_REFUSED(move(1, 9), "no group g9");
    CHECK_REFUSED(move(64, 1), "no partition 64");
    CHECK_REFUSED(move(0, 1), "partition 0");
    node(2)->disk_free_bytes = 0;
    CHECK_REFUSED(move(1, 1), "n2 has no room on its disk");
    node(2)->disk_free_bytes = node(1)->disk_free_bytes;
    CHECK(move(1, 0) == 0 && move(1, 1) == 1 && move(1, 1) == 0 && move(2, 2) == PL_EINUSE);
    settle();
    check_balanced();
    CHECK(ring.owners[1].group == 1 && ring.owners[1].pinned_s != 0 &&
          ring.groups[1].last_epoch >= ring.owners[1].epoch);
}

static void a_group_without_a_majority_holds_up_no_other(void)
{
    const struct pl_ring_group *group = &ring.groups[1];
    uint16_t second;

    begin("abcabcabcabc");
    while (pl_ring_replica_on(&ring.groups[0], group->replicas[0].node) != NULL ||
           pl_ring_replica_on(&ring.groups[0], group->replicas[1].node) != NULL)
        group++;
    are_moves_slow = true;
    CHECK(move(1, group->id) == 1);
    second = group->replicas[1].node;
    node(group->replicas[0].node)->is_up = node(second)->is_up = false;
    pass_time(2000);
    settle();
    CHECK_WAITS("has no leader");
    CHECK_REFUSED(move(2, group->id), node(second)->identity.name);
    pass_time(REPLACE_AFTER_MS);
    are_moves_slow = false;
    settle();
    CHECK(ring.moves[0].state == PL_RING_MOVE_CANCELLED);
    for (group = ring.groups; group < ring.groups + ring.group_count; group++)
        CHECK(!groups[group->id].is_led || pl_ring_replica_on(group, second) == NULL);
}

static uint16_t pick(uint32_t count)
{
    return (uint16_t)(test_random(&chance) % count);
}

static void disturb(const char *zones)
{
    uint16_t id = 1 + pick(view.node_count), kind = pick(16);

    if (kind < 3 && view.node_count < 10)
        add_node(zones[pick(3)]);
    else if (kind < 5)
        node(id)->is_up = false;
    else if (kind < 9)
        node(id)->is_up = true;
    else if (kind == 9)
        pass_time(pick(2) ? 10000 : REPLACE_AFTER_MS);
    else if (kind == 10)
        view.needs_maintenance = pick(3) == 0;
    else if (!groups[PL_META_GROUP].is_led)
        return;
    else if (kind == 11)
        order(PL_PLANNER_DRAIN, id);
    else if (kind == 12)
        order(PL_PLANNER_LEAD, id);
    else if (kind == 13)
        move(pick(PARTITIONS), ring.groups[pick(ring.group_count)].id);
    else if (kind == 14)
        order(pick(3) == 0 ? PL_PLANNER_PAUSE : PL_PLANNER_RESUME, 0);
    else
        order(PL_PLANNER_GROUPS, pick(2) ? 0 : pick(9));
}

static void heal(const char *zones)
{
    chance = 0;
    view.needs_maintenance = false;
    for (uint16_t id = 1; id <= (uint16_t)view.node_count; id++)
        node(id)->is_up = true;
    add_node(zones[0]);
    pass_time(REPLACE_AFTER_MS);
    order(PL_PLANNER_RESUME, 0);
    settle();
}

/* The model checks each step. PL_SEEDS runs more than the usual number. */
static void the_ring_is_safe_and_comes_to_rest_whatever_happens(void)
{
    uint64_t seeds = getenv("PL_SEEDS") != NULL ? strtoull(getenv("PL_SEEDS"), NULL, 10) : 30;

    for (seed = 1; seed <= seeds; seed++) {
        const char *zones = (const char *[]){ "abc", "---", "aab" }[seed % 3];

        begin_with(zones, seed % 5 == 0 ? 2 : 1, seed % 7 == 0 ? 1 : 3);
        if (seed % 4 == 1 && default_groups == 1)
            unset_groups();
        chance = seed * UINT64_C(0x9E3779B97F4A7C15);
        for (int event = 0; event < 60; event++) {
            disturb(zones);
            for (int rounds = pick(4) == 0 ? pick(80) : pick(6); rounds > 0; rounds--) {
                pass_time(100);
                run_round();
            }
        }
        heal(zones);
        check_balanced();
        for (uint32_t i = 0; i < ring.node_count; i++)
            REQUIRE(ring.nodes[i].state == PL_RING_ACTIVE);
    }
}

int main(void)
{
    RUN(the_first_spread_gives_each_group_one_run_of_partitions);
    RUN(nodes_that_join_one_by_one_end_up_equally_full);
    RUN(a_join_during_the_first_spread_moves_nothing_twice);
    RUN(nine_nodes_become_three_with_all_data_in_the_meta_group);
    RUN(by_default_each_group_has_three_nodes_of_its_own);
    RUN(the_default_dissolves_no_group_but_an_order_does);
    RUN(a_node_that_leads_no_group_leaves_the_default_to_the_others);
    RUN(by_default_a_spare_takes_over_from_a_lost_node);
    RUN(a_lost_node_loses_its_group_and_gets_another_when_it_returns);
    RUN(a_replacement_takes_over_the_group_and_no_partition_moves);
    RUN(a_group_whose_founder_is_lost_is_removed);
    RUN(the_lead_returns_home_when_the_node_has_been_up_for_a_while);
    RUN(a_node_that_has_lost_the_lead_waits_while_the_ring_rests);
    RUN(one_node_can_lead_four_groups);
    RUN(a_drain_waits_for_maintenance_and_for_the_end_of_a_pause);
    RUN(a_partition_that_an_operator_has_moved_stays);
    RUN(a_group_without_a_majority_holds_up_no_other);
    RUN(the_ring_is_safe_and_comes_to_rest_whatever_happens);
    return test_summary();
}
