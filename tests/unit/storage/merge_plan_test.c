/* SPDX-License-Identifier: MIT */
#include "storage/store/merge_plan.h"

#include "test.h"

static struct pl_run runs[64];
static struct pl_run_list list = { .runs = runs };

/* Sizes from the newest run to the base. */
#define RUNS(...) set_runs((uint64_t[]){ __VA_ARGS__, 0 })

static void set_runs(const uint64_t *sizes)
{
    list.tree_has_items = false;
    for (list.count = 0; sizes[list.count] != 0; list.count++)
        runs[list.count] = (struct pl_run){ .bytes = sizes[list.count] };
}

/* The number of runs in a new merge, which has the newest ones. 0: there is none. */
#define MERGED(...) merged((struct pl_merge_conditions){ __VA_ARGS__ })

static uint32_t merged(struct pl_merge_conditions conditions)
{
    struct pl_merge_plan plan;

    if (!pl_merge_plan(&list, &conditions, &plan) || !plan.is_new)
        return 0;
    CHECK(plan.first == 0);
    return plan.count;
}

static void a_base_merge_begins_at_half_the_base_or_a_dead_third(void)
{
    RUNS(200, 299, 1000);
    CHECK(MERGED(0) == 0);
    runs[0].dead_bytes = 499;
    CHECK(MERGED(0) == 3);
    RUNS(200, 300, 1000);
    CHECK(MERGED(0) == 3);
    RUNS(1000);
    CHECK(MERGED(.is_paused = true, .is_disk_low = true, .skipped_keys = 1000) == 0);
}

static void a_low_disk_a_pause_and_slow_walks_make_deletes_worth_a_merge(void)
{
    RUNS(10, 64000);
    runs[0].dead_bytes = 100;
    CHECK(MERGED(.is_paused = true, .skipped_keys = 1000) == 0);
    CHECK(MERGED(.is_disk_low = true) == 0 && MERGED(.skipped_keys = 1001) == 2);
    runs[0].dead_bytes = 1000;
    CHECK(MERGED(.is_disk_low = true) == 2);
    runs[0].dead_bytes = 2011;
    CHECK(MERGED(0) == 0 && MERGED(.is_paused = true) == 2);
}

static void overwrites_and_queues_above_the_base_do_not_rewrite_it(void)
{
    RUNS(100, 6000, 64000);
    runs[1].dead_bytes = 6000;
    CHECK(MERGED(.is_paused = true) == 0 && MERGED(.skipped_keys = 100000) == 2);
}

static void a_small_discard_is_merged_only_on_a_low_disk_or_after_damage(void)
{
    RUNS(64000);
    CHECK(MERGED(.discarded_bytes = 2000) == 0 && MERGED(.discarded_bytes = 2001) == 1);
    CHECK(MERGED(.discarded_bytes = 1, .is_disk_low = true) == 1 &&
          MERGED(.discarded_bytes = 1, .is_corrupt = true) == 1);
}

static void similar_runs_are_merged_unless_a_base_merge_is_near(void)
{
    RUNS(10, 10, 10, 10, 10, 10, 80, 10000);
    CHECK(MERGED(0) == 0 && MERGED(.is_paused = true) == 7);
    RUNS(1, 10, 10, 10, 10, 10, 10, 10, 80, 10000);
    CHECK(MERGED(0) == 8);
    RUNS(10, 10, 10, 10, 10, 10, 10, 200);
    CHECK(MERGED(0) == 0);
    RUNS(1, 100, 10000);
    CHECK(MERGED(.is_paused = true) == 0);
}

static void a_newer_merge_goes_before_one_that_is_under_way(void)
{
    struct pl_merge_plan plan;

    RUNS(10, 10, 500, 1000, 30);
    runs[4].state = PL_RUN_MERGES_RUNS;
    runs[4].input_count = 2;
    CHECK(pl_merge_plan(&list, &(struct pl_merge_conditions){ 0 }, &plan));
    CHECK(!plan.is_new && plan.first == 2 && plan.count == 2 && !pl_merge_lags(&list));
    CHECK(MERGED(.is_paused = true) == 2);
    runs[0].bytes = 400;
    CHECK(pl_merge_lags(&list));
}

static void damaged_runs_are_left_alone(void)
{
    RUNS(10, 10, 10, 10, 10, 10, 10, 10, 10);
    CHECK(MERGED(0) == 9 && MERGED(.has_damage = true, .damaged_count = 2) == 7);
    CHECK(MERGED(.has_damage = true, .damaged_count = 9) == 0);
}

int main(void)
{
    RUN(a_base_merge_begins_at_half_the_base_or_a_dead_third);
    RUN(a_low_disk_a_pause_and_slow_walks_make_deletes_worth_a_merge);
    RUN(overwrites_and_queues_above_the_base_do_not_rewrite_it);
    RUN(a_small_discard_is_merged_only_on_a_low_disk_or_after_damage);
    RUN(similar_runs_are_merged_unless_a_base_merge_is_near);
    RUN(a_newer_merge_goes_before_one_that_is_under_way);
    RUN(damaged_runs_are_left_alone);
    return test_summary();
}
