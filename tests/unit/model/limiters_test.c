/* SPDX-License-Identifier: MIT */
#include "model/limiters.h"

#include "test.h"

#define MS_NS    UINT64_C(1000000)
#define TICK_NS  (250 * MS_NS)
#define BEGIN_NS (1000000 * MS_NS)

enum { NODES = 3, RATE = 100, FULL_HALVES = 2 * RATE * PL_ALLOWANCE_BURST_S, TABLE_ID = 7 };

struct node {
    struct pl_limiters limiters;
    struct pl_table *table;
    uint64_t admitted;
};

static uint64_t now_ns;

/* A replica loads a version of the catalog. */
static struct pl_table *load(struct pl_limiters *limiters, uint32_t id, uint32_t group, uint64_t version,
                             uint64_t rate)
{
    struct pl_table *table = NULL;
    struct pl_tables tables = { .tables = &table, .count = 1, .catalog_version = version };

    CHECK(
        pl_table_from_text(
            pl_str(
                "{\"table\":\"Things\",\"partition_key\":\"P:S\",\"throughput\":{\"read\":1,\"write\":1},"
                "\"indexes\":{\"ByG\":{\"partition_key\":\"G:S\",\"throughput\":{\"read\":1,\"write\":1}}}}"),
            false, &table, NULL) == 0);
    table->id = id;
    table->indexes[0].id = id + 1;
    table->throughput.write_units = rate;
    CHECK(pl_limiters_share(limiters, table) == 0);
    pl_limiters_provision(limiters, &tables, group, false, now_ns);
    return table;
}

static void start(struct node *node)
{
    *node = (struct node){ 0 };
    pl_limiters_init(&node->limiters);
    node->table = load(&node->limiters, TABLE_ID, 0, 1, RATE);
}

static void stop(struct node *node)
{
    pl_table_unref(node->table);
    pl_limiters_deinit(&node->limiters);
}

static void start_all(struct node nodes[NODES])
{
    now_ns = BEGIN_NS;
    for (int i = 0; i < NODES; i++)
        start(&nodes[i]);
}

static void stop_all(struct node nodes[NODES])
{
    for (int i = 0; i < NODES; i++)
        stop(&nodes[i]);
}

static struct pl_allowance *writes(const struct node *node)
{
    return &node->table->allowances->write;
}

/* Returns the report's length. */
static size_t tell_others(struct node nodes[NODES], int from)
{
    struct pl_buf report = { 0 };
    size_t len;

    pl_limiters_report(&nodes[from].limiters, now_ns, &report);
    for (int i = 0; i < NODES; i++)
        if (i != from)
            pl_limiters_hear(&nodes[i].limiters, pl_buf_view(&report), now_ns);
    len = report.len;
    pl_buf_deinit(&report);
    return len;
}

/* Each of the first `busy` nodes gets a write of one unit in each millisecond. Returns how many all admit in a second. */
static uint64_t overload(struct node nodes[NODES], int busy, uint64_t seconds)
{
    uint64_t total = 0;

    for (int i = 0; i < NODES; i++)
        nodes[i].admitted = 0;
    for (uint64_t ms = 0; ms < 1000 * seconds; ms++, now_ns += MS_NS) {
        for (int i = 0; i < NODES; i++) {
            if (i < busy && pl_allowance_admits(writes(&nodes[i]), now_ns)) {
                pl_allowance_take(writes(&nodes[i]), 2, now_ns);
                nodes[i].admitted++;
                total++;
            }
            if ((now_ns + (uint64_t)i * 70 * MS_NS) % TICK_NS == 0)
                tell_others(nodes, i);
        }
    }
    return (total + seconds / 2) / seconds;
}

static void replicas_of_a_node_use_the_same_allowances_at_the_newest_rate(void)
{
    struct node node;
    struct pl_table *newer, *older, *undone;

    now_ns = BEGIN_NS;
    start(&node);
    newer = load(&node.limiters, TABLE_ID, 1, 3, 30);
    CHECK(newer->allowances == node.table->allowances);
    CHECK(newer->indexes[0].allowances == node.table->indexes[0].allowances);
    CHECK(newer->indexes[0].allowances != newer->allowances);
    older = load(&node.limiters, TABLE_ID, 2, 2, 20);
    CHECK(writes(&node)->units == 30);
    undone = load(&node.limiters, TABLE_ID, 1, 2, 20);
    CHECK(writes(&node)->units == 20);
    pl_table_unref(newer);
    pl_table_unref(older);
    pl_table_unref(undone);
    stop(&node);
}

static void a_charge_is_reported_once_and_only_if_the_rate_is_enforced(void)
{
    struct node nodes[NODES];

    start_all(nodes);
    CHECK(tell_others(nodes, 0) == 0);
    pl_allowance_take(writes(&nodes[0]), 10, now_ns);
    pl_allowance_take(&nodes[1].table->indexes[0].allowances->read, 3, now_ns);
    for (int i = 0; i < 2 * NODES; i++)
        CHECK((tell_others(nodes, i % NODES) > 0) == (i < 2));
    for (int i = 0; i < NODES; i++) {
        CHECK(pl_allowance_left(writes(&nodes[i]), now_ns) == FULL_HALVES - 10);
        CHECK(pl_allowance_left(&nodes[i].table->indexes[0].allowances->read, now_ns) ==
              2 * PL_ALLOWANCE_BURST_S - 3);
    }
    pl_allowance_enforce(writes(&nodes[0]), false);
    pl_allowance_take(writes(&nodes[0]), 10, now_ns);
    CHECK(tell_others(nodes, 0) == 0);
    stop_all(nodes);
}

static void one_node_or_all_together_get_the_whole_rate(void)
{
    for (int busy = 1; busy <= NODES; busy++) {
        struct node nodes[NODES];

        start_all(nodes);
        overload(nodes, busy, 60);
        CHECK(overload(nodes, busy, 100) == RATE);
        stop_all(nodes);
    }
}

static void a_node_that_restarts_gets_no_second_burst_and_starves_nobody(void)
{
    struct node nodes[NODES];

    start_all(nodes);
    overload(nodes, NODES, 60);
    stop(&nodes[0]);
    start(&nodes[0]);
    CHECK(overload(nodes, NODES, 20) <= RATE + 3);
    CHECK(overload(nodes, NODES, 100) == RATE);
    for (int i = 0; i < NODES; i++)
        CHECK_MSG(nodes[i].admitted > 100 * RATE / 10, "node %d got %d", i, (int)nodes[i].admitted);
    stop_all(nodes);
}

static void bursts_on_all_nodes_at_once_make_limited_debt(void)
{
    struct node nodes[NODES];

    start_all(nodes);
    for (int i = 0; i < NODES; i++)
        pl_allowance_take(writes(&nodes[i]), FULL_HALVES, now_ns);
    for (int i = 0; i < NODES; i++)
        tell_others(nodes, i);
    now_ns += TICK_NS;
    CHECK(overload(nodes, NODES, PL_ALLOWANCE_REMOTE_DEBT_S - 1) == 0);
    CHECK(overload(nodes, NODES, 3) > 0);
    stop_all(nodes);
}

static void of_many_tables_only_the_used_are_reported_and_the_dropped_are_freed(void)
{
    enum { TABLES = 200 };
    struct pl_table *tables[TABLES];
    struct node nodes[NODES];

    start_all(nodes);
    for (uint32_t i = 0; i < TABLES; i++)
        tables[i] = load(&nodes[0].limiters, 10 + 2 * (i * 77 % TABLES), 0, 1, RATE);
    pl_allowance_take(&tables[5]->allowances->write, 2, now_ns);
    CHECK(tell_others(nodes, 0) == 4 + 2 * 24);
    CHECK(nodes[0].limiters.count == 2 + 2 * TABLES);
    CHECK(pl_allowance_left(writes(&nodes[1]), now_ns) == FULL_HALVES);
    for (uint32_t i = 0; i < TABLES; i++)
        pl_table_unref(tables[i]);
    tell_others(nodes, 0);
    CHECK(nodes[0].limiters.count == 2);
    stop_all(nodes);
}

static void a_report_that_is_cut_off_or_extreme_does_no_lasting_harm(void)
{
    uint8_t report[4 + 2 * 24] = { TABLE_ID };
    struct node nodes[NODES];

    start_all(nodes);
    pl_put_le64(report + 28, RATE);
    pl_put_le64(report + 36, UINT64_MAX);
    pl_put_le64(report + 44, INT64_MAX);
    for (size_t len = 0; len < sizeof report; len++)
        pl_limiters_hear(&nodes[0].limiters, pl_bytes(report, len), now_ns);
    CHECK(pl_allowance_left(writes(&nodes[0]), now_ns) == FULL_HALVES);
    pl_limiters_hear(&nodes[0].limiters, pl_bytes(report, sizeof report), now_ns);
    tell_others(nodes, 0);
    CHECK(pl_allowance_left(writes(&nodes[0]), now_ns) == -2 * RATE * PL_ALLOWANCE_REMOTE_DEBT_S);
    stop_all(nodes);
}

int main(void)
{
    RUN(replicas_of_a_node_use_the_same_allowances_at_the_newest_rate);
    RUN(a_charge_is_reported_once_and_only_if_the_rate_is_enforced);
    RUN(one_node_or_all_together_get_the_whole_rate);
    RUN(a_node_that_restarts_gets_no_second_burst_and_starves_nobody);
    RUN(bursts_on_all_nodes_at_once_make_limited_debt);
    RUN(of_many_tables_only_the_used_are_reported_and_the_dropped_are_freed);
    RUN(a_report_that_is_cut_off_or_extreme_does_no_lasting_harm);
    return test_summary();
}
