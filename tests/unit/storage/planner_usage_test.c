/* SPDX-License-Identifier: MIT */
/* The planner balances by size and load, and looks after disk space. */
#include "ring_model.h"

enum { WINDOW_MS = 300000, HOUR_MS = 12 * WINDOW_MS, GIB_KIB = 1 << 20 };

#define GIB (UINT64_C(1) << 30)

static void begin(const char *zones)
{
    begin_with(zones, 1, 3);
    check_balanced();
    view.balance_window_ms = WINDOW_MS;
    forget_moves();
}

static void set_all(enum pl_usage_kind kind, uint32_t each)
{
    for (uint32_t p = 0; p < PARTITIONS; p++)
        usage_of[p][kind] = each;
}

static uint16_t nth_of(uint16_t group, uint32_t n)
{
    uint16_t p = 1;

    while (ring.owners[p].group != group || n-- > 0)
        p++;
    return p;
}

static uint32_t count_moved(void)
{
    uint32_t sum = 0;

    for (uint32_t id = 0; id <= ring.last_group; id++)
        sum += moved[id];
    return sum;
}

static uint32_t count_beside(uint16_t partition)
{
    return pl_ring_count_owned(&ring, ring.owners[partition].group) - 1;
}

static void rest_after(uint64_t ms)
{
    pass_time(ms);
    settle();
    REQUIRE(step.action == PL_PLAN_NOTHING && pl_planner_moves_left(&ring, &view) == 0);
}

static void check_stays_at_rest(void)
{
    uint64_t version = ring.version;

    rest_after(2 * (uint64_t)HOUR_MS);
    REQUIRE(ring.version == version);
}

static void move(uint16_t partition, uint16_t group)
{
    CHECK(obey((struct pl_planner_order){ .kind = PL_PLANNER_MOVE, .partition = partition, .group = group },
               NULL) == 1);
    rest_after(0);
}

/* ---- size and load ------------------------------------------------------------------------------------ */

static void only_the_heaviest_partitions_are_reported(void)
{
    struct pl_partition_usage all[12] = { { 0, { 5, 5 } } };
    struct pl_usage usage;

    for (uint16_t p = 1; p < 12; p++) {
        all[p].partition = p;
        all[p].of[p % 2] = 100U + p;
    }
    usage = pl_usage_sum_up(all, 12, 1);
    CHECK(usage.total[PL_USAGE_WRITES] == 535 && usage.heavy_count == PL_USAGE_HEAVY_MAX);
    CHECK(usage.heavy[0].partition == 10 && pl_usage_of(&usage, 7, PL_USAGE_KIB) == 107);
    CHECK(pl_usage_of(&usage, 5, PL_USAGE_KIB) == 0 && pl_usage_sum_up(all, 3, 1).heavy_count == 2);
}

static void a_small_or_idle_database_is_left_alone(void)
{
    begin("abcabc");
    set_all(PL_USAGE_KIB, 0);
    for (uint32_t n = 0; n < 3; n++) {
        usage_of[nth_of(2, n)][PL_USAGE_WRITES] = 330;
        usage_of[nth_of(3, n)][PL_USAGE_KIB] = GIB_KIB / 4;
    }
    check_stays_at_rest();
}

static void an_overloaded_group_gives_a_partition_away_and_gets_none_back(void)
{
    for (int kind = 0; kind < PL_USAGE_KINDS; kind++) {
        uint32_t unit = kind == PL_USAGE_KIB ? GIB_KIB : 1000;
        uint16_t smallest = 0;

        begin("abcabc");
        set_all(kind, unit);
        while (pl_ring_count_owned(&ring, smallest) > PARTITIONS / 6)
            smallest++;
        for (uint32_t n = 0; n < 3; n++)
            usage_of[nth_of(smallest, n)][kind] = unit * 5 / 2;
        rest_after(0);
        CHECK(moved[smallest] == 1 && count_moved() == 1);
        check_stays_at_rest();
    }
}

static void a_move_that_gains_less_than_a_tenth_is_not_made(void)
{
    begin("abcabc");
    set_all(PL_USAGE_KIB, GIB_KIB);
    usage_of[nth_of(2, 3)][PL_USAGE_KIB] = 20 * GIB_KIB;
    check_stays_at_rest();
}

static void a_move_for_load_makes_no_group_too_large(void)
{
    begin("abcabc");
    set_all(PL_USAGE_WRITES, 1000);
    set_all(PL_USAGE_KIB, GIB_KIB);
    for (uint32_t n = 0; n < pl_ring_count_owned(&ring, 2); n++) {
        usage_of[nth_of(2, n)][PL_USAGE_WRITES] = n < 2 ? 3500 : 1000;
        usage_of[nth_of(2, n)][PL_USAGE_KIB] = n < 2 ? 5 * GIB_KIB : 0;
    }
    check_stays_at_rest();
}

static void a_moved_partition_stays_for_an_hour(void)
{
    uint16_t first, second;

    begin("abcabc");
    first = nth_of(1, 0);
    second = nth_of(2, 0);
    move(first, 3);
    move(second, 3);
    usage_of[first][PL_USAGE_KIB] = usage_of[second][PL_USAGE_KIB] = GIB_KIB;
    rest_after(HOUR_MS - 1000);
    CHECK(ring.owners[first].group == 3 && ring.owners[second].group == 3);
    rest_after(1000);
    CHECK(ring.owners[first].group != ring.owners[second].group);
}

static void an_operator_can_give_a_group_more_than_its_share(void)
{
    begin("abcabc");
    for (uint32_t i = 0; i < 15; i++) {
        uint16_t p = 1;

        while (ring.owners[p].group == 3 || ring.owners[p].pinned_s != 0)
            p++;
        move(p, 3);
    }
    CHECK(pl_ring_count_owned(&ring, 3) == 15);
    rest_after(HOUR_MS);
    check_balanced();
}

static void a_hot_partition_is_alone_until_it_has_cooled(void)
{
    for (int place = 0; place < 3; place++) {
        uint16_t hot;

        begin("abcabc");
        hot = place == 0 ? 0 : nth_of(place == 1 ? PL_META_GROUP : 4, 2);
        set_all(PL_USAGE_WRITES, 100);
        usage_of[hot][PL_USAGE_WRITES] = 5000;
        rest_after(0);
        CHECK(ring.owners[hot].is_hot && count_beside(hot) == 0 && count_moved() <= 12);
        usage_of[hot][PL_USAGE_WRITES] = 1000;
        check_stays_at_rest();
        usage_of[hot][PL_USAGE_WRITES] = 100;
        rest_after(0);
        CHECK(!ring.owners[hot].is_hot);
        check_balanced();
    }
}

static void hot_partitions_get_at_most_half_of_the_groups(void)
{
    uint32_t alone = 0;

    begin("abcabc");
    for (uint16_t group = 1; group < 6; group++)
        usage_of[nth_of(group, 0)][PL_USAGE_WRITES] = 1000U << 2 * group;
    rest_after(0);
    for (uint16_t p = 0; p < (uint16_t)PARTITIONS; p++)
        alone += ring.owners[p].is_hot && count_beside(p) == 0;
    CHECK(alone == 3);
    for (uint16_t id = 6; id > 3; id--)
        drain(id);
    check_balanced();
    for (uint16_t p = 0; p < (uint16_t)PARTITIONS; p++)
        CHECK(!ring.owners[p].is_hot);
}

static void with_two_groups_a_hot_partition_does_not_push_all_data_into_one(void)
{
    begin("abcabc");
    usage_of[nth_of(4, 0)][PL_USAGE_WRITES] = 50000;
    rest_after(0);
    CHECK(obey((struct pl_planner_order){ .kind = PL_PLANNER_GROUPS, .count = 2 }, NULL) == 1);
    rest_after(HOUR_MS);
    rest_after(HOUR_MS);
    check_balanced();
    CHECK(ring.group_count == 2);
}

static void a_pause_stops_balancing(void)
{
    begin("abcabc");
    CHECK(obey((struct pl_planner_order){ .kind = PL_PLANNER_PAUSE }, NULL) == 1);
    usage_of[20][PL_USAGE_WRITES] = 5000;
    check_stays_at_rest();
}

/* ---- disk space --------------------------------------------------------------------------------------- */

/* 64 GiB on three nodes, and then more nodes. */
static void grow(const char *zones, uint64_t disk_bytes)
{
    begin("abc");
    set_all(PL_USAGE_KIB, GIB_KIB);
    for (uint16_t id = 1; id <= 3; id++)
        node(id)->disk_bytes = disk_bytes;
    rest_after(HOUR_MS);
    while (*zones != '\0')
        node(add_node(*zones++))->disk_bytes = disk_bytes;
    settle();
}

static void a_large_ring_grows_without_a_wasted_group(void)
{
    grow("abc", 1000 * GIB);
    check_balanced();
    CHECK(ring.group_count == 6 && ring.last_group == 5);
    check_stays_at_rest();
}

/* The model checks that no disk gets fuller than nine tenths. */
static void nearly_full_nodes_are_relieved_by_new_ones(void)
{
    grow("abcabc", 72 * GIB);
    check_balanced();
    CHECK(ring.group_count == 9);
}

static void one_new_node_beside_full_ones_waits_for_more(void)
{
    grow("a", 75 * GIB);
    CHECK_WAITS("room");
    CHECK(step.is_stuck && count_moved() == 0);
    node(add_node('b'))->disk_bytes = 75 * GIB;
    node(add_node('c'))->disk_bytes = 75 * GIB;
    settle();
    check_balanced();
    CHECK(ring.group_count == 6);
}

/* ---- at random ---------------------------------------------------------------------------------------- */

static uint32_t pick(uint32_t count)
{
    return (uint32_t)(test_random(&chance) % count);
}

static void disturb(void)
{
    uint32_t kind = pick(12);
    uint16_t id = (uint16_t)(1 + pick(view.node_count)), partition = (uint16_t)pick(PARTITIONS);

    if (kind < 3)
        usage_of[partition][PL_USAGE_WRITES] = pick(1U << (8 + pick(9)));
    else if (kind < 6)
        usage_of[partition][PL_USAGE_KIB] = pick(1U << (18 + pick(6)));
    else if (kind == 6)
        set_all(PL_USAGE_WRITES, pick(500));
    else if (kind == 7)
        pass_time(pick(HOUR_MS));
    else if (kind == 8 && view.node_count < 12 && pick(2))
        add_node("abc"[view.node_count % 3]);
    else if (kind == 8 && groups[PL_META_GROUP].is_led)
        obey((struct pl_planner_order){ .kind = PL_PLANNER_DRAIN, .node = id }, NULL);
    else if (kind == 9)
        node(id)->is_up = pick(2);
    else if (groups[PL_META_GROUP].is_led)
        obey((struct pl_planner_order){ .kind = kind == 10 ? PL_PLANNER_MOVE : PL_PLANNER_GROUPS,
                                        .partition = partition,
                                        .group = ring.groups[pick(ring.group_count)].id,
                                        .count = (uint16_t)(pick(2) ? 0 : pick(9)) },
             NULL);
}

/* Each hour frees the partitions that had to stay, so the last moves may come some hours late. */
static void the_ring_comes_to_rest_whatever_the_usage(void)
{
    uint64_t seeds = getenv("PL_SEEDS") != NULL ? strtoull(getenv("PL_SEEDS"), NULL, 10) : 10;

    for (seed = 1; seed <= seeds; seed++) {
        begin(seed % 2 == 0 ? "abcabc" : "abca");
        chance = seed * UINT64_C(0x9E3779B97F4A7C15);
        for (int event = 0; event < 50; event++) {
            disturb();
            for (uint32_t rounds = pick(4) == 0 ? pick(80) : pick(6); rounds > 0; rounds--) {
                pass_time(100);
                run_round();
            }
        }
        chance = 0;
        for (uint16_t id = 1; id <= (uint16_t)view.node_count; id++)
            node(id)->is_up = true;
        for (int hour = 0; hour < 10; hour++)
            rest_after(HOUR_MS);
        check_stays_at_rest();
        for (uint16_t p = 0; p < (uint16_t)PARTITIONS; p++)
            REQUIRE(!ring.owners[p].is_hot || count_beside(p) == 0);
    }
}

int main(void)
{
    RUN(only_the_heaviest_partitions_are_reported);
    RUN(a_small_or_idle_database_is_left_alone);
    RUN(an_overloaded_group_gives_a_partition_away_and_gets_none_back);
    RUN(a_move_that_gains_less_than_a_tenth_is_not_made);
    RUN(a_move_for_load_makes_no_group_too_large);
    RUN(a_moved_partition_stays_for_an_hour);
    RUN(an_operator_can_give_a_group_more_than_its_share);
    RUN(a_hot_partition_is_alone_until_it_has_cooled);
    RUN(hot_partitions_get_at_most_half_of_the_groups);
    RUN(with_two_groups_a_hot_partition_does_not_push_all_data_into_one);
    RUN(a_pause_stops_balancing);
    RUN(a_large_ring_grows_without_a_wasted_group);
    RUN(nearly_full_nodes_are_relieved_by_new_ones);
    RUN(one_new_node_beside_full_ones_waits_for_more);
    RUN(disturb);
    RUN(the_ring_comes_to_rest_whatever_the_usage);
    return test_summary();
}
