/* SPDX-License-Identifier: MIT */
/* The board of reports, and the routing table. */
#include "storage/ring/board.h"

#include "storage/ring/routing_table.h"
#include "test.h"

static struct pl_ring ring, old;
static struct pl_board board;

/* Group 3 has replicas 11 and 12, on nodes 1 and 2. */
static void begin(void)
{
    ring = (struct pl_ring){
        .version = 1, .group_count = 2, .partition_count = 2, .owners = { { .epoch = 1 }, { .epoch = 1 } }
    };
    ring.groups[0] = (struct pl_ring_group){ .replica_count = 1, .replicas = { { 10, 1 } } };
    ring.groups[1] =
        (struct pl_ring_group){ .id = 3, .replica_count = 2, .replicas = { { 11, 1 }, { 12, 2 } } };
    board.group_count = 0;
    pl_board_follow(&board, &ring, 1);
}

static enum pl_board_news hear(uint16_t node, uint64_t term, uint64_t version)
{
    struct pl_replica_report report = { .id = (uint16_t)(10 + node),
                                        .group = 3,
                                        .lead = { .term = term, .version = version } };

    return pl_board_hear(&board, node, &report, 100);
}

static void a_report_is_read_as_it_was_written(void)
{
    struct pl_replica_report back, report = { .id = 11,
                                              .group = 3,
                                              .move_percent = 40,
                                              .writes = 77,
                                              .usage = { .is_measured = true,
                                                         .move_epoch = 8,
                                                         .total = { 50, 60 },
                                                         .heavy_count = 1,
                                                         .heavy = { { 7, { 20, 30 } } } },
                                              .health = { .is_whole = true,
                                                          .lacks_modules = true,
                                                          .applied_entry = 5,
                                                          .store_bytes = 6,
                                                          .live_bytes = 3 },
                                              .lead = { .term = 2,
                                                        .version = 9,
                                                        .members = { .voters = { 11 }, .voter_count = 1 },
                                                        .whole = { 11 },
                                                        .catalog_version = 4,
                                                        .is_maintained = true,
                                                        .move_epoch = 8,
                                                        .move_state = PL_MOVE_GIVEN } };
    struct pl_buf bytes = { 0 };

    pl_replica_report_encode(&report, &bytes);
    for (size_t len = 0; len <= bytes.len; len++) {
        struct pl_fields in = { .rest = pl_bytes(bytes.data, len) };

        pl_replica_report_decode(&in, &back);
        CHECK(in.failed == (len < bytes.len));
    }
    pl_buf_deinit(&bytes);
    CHECK(pl_group_report_equal(&back.lead, &report.lead) && back.move_percent == 40 && back.writes == 77);
    CHECK(back.health.is_whole && !back.health.is_fit && back.health.lacks_modules &&
          back.health.store_bytes == 6 && back.health.live_bytes == 3);
    CHECK(back.usage.is_measured && back.usage.move_epoch == 8 && back.usage.total[PL_USAGE_KIB] == 60 &&
          pl_usage_of(&back.usage, 7, PL_USAGE_WRITES) == 20);
}

static void the_leader_of_the_highest_term_counts_until_it_resigns_or_is_silent(void)
{
    const struct pl_board_group *group = &board.groups[1];

    begin();
    CHECK(!pl_board_has_leader(group, 1) && hear(3, 9, 1) == PL_BOARD_NOTHING);
    CHECK(hear(2, 5, 1) == PL_BOARD_FOR_ALL);
    CHECK(hear(2, 5, 1) == PL_BOARD_NOTHING);
    CHECK(hear(2, 5, 2) == PL_BOARD_FOR_PLANNER && hear(1, 4, 3) == PL_BOARD_NOTHING);
    CHECK(group->leader == 2 && pl_board_has_leader(group, 200) && !pl_board_has_leader(group, 10000));
    CHECK(hear(2, 0, 0) == PL_BOARD_FOR_ALL && !pl_board_has_leader(group, 200) &&
          group->report.version == 2);
}

static void the_board_keeps_what_it_knows_when_the_metadata_changes(void)
{
    begin();
    hear(2, 5, 1);
    ring.groups[1].replicas[0] = ring.groups[1].replicas[--ring.groups[1].replica_count];
    ring.groups[ring.group_count++].id = 4;
    pl_board_follow(&board, &ring, 500);
    CHECK(pl_board_find_replica(pl_board_find(&board, 3), 12)->heard_ms == 100);
    CHECK(pl_board_find_replica(pl_board_find(&board, 3), 11) == NULL &&
          pl_board_find(&board, 4)->led_ms == 500);
}

static void routes_follow_moves_and_never_go_back_to_an_older_epoch(void)
{
    static struct pl_routing_table table;

    CHECK(pl_routing_table_node_of(&table, 12) == 12);
    begin();
    ring.moves[ring.move_count++] = (struct pl_ring_move){ .epoch = 2, .partition = 1, .to = 3 };
    pl_routing_table_update(&table, &old, &ring);
    CHECK(pl_routing_table_node_of(&table, 12) == 2 && !pl_routing_table_route(&table, 0, 1).is_moving);
    CHECK(pl_routing_table_route(&table, 1, 0).group == 0 && pl_routing_table_route(&table, 1, 1).group == 3);
    pl_routing_table_learn(&table, 1, 3, 2);
    old = ring;
    ring.groups[1].replica_count--;
    pl_routing_table_update(&table, &old, &ring);
    CHECK(pl_routing_table_route(&table, 1, 1).group == 3 && pl_routing_table_route(&table, 1, 0).epoch == 2);
    CHECK(!pl_routing_table_route(&table, 1, 0).is_moving && pl_routing_table_node_of(&table, 12) == 0);
}

int main(void)
{
    RUN(a_report_is_read_as_it_was_written);
    RUN(the_leader_of_the_highest_term_counts_until_it_resigns_or_is_silent);
    RUN(the_board_keeps_what_it_knows_when_the_metadata_changes);
    RUN(routes_follow_moves_and_never_go_back_to_an_older_epoch);
    return test_summary();
}
