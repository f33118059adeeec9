/* SPDX-License-Identifier: MIT */
#include "engine/shard/commit_pause.h"
#include "test.h"

enum { US_NS = 1000, FULL = 32 };

static struct pl_commit_pause pause_state;
static uint64_t now_ns;

static void begin(void)
{
    pause_state = (struct pl_commit_pause){ 0 };
    now_ns = 1;
}

/* Three further writes arrive during each commit. */
static void commit(uint32_t count, uint64_t took_us, size_t write_count)
{
    for (uint32_t i = 0; i < count; i++) {
        uint64_t closed_ns = now_ns;

        now_ns += took_us * US_NS;
        pl_commit_pause_note(&pause_state, &(struct pl_applied_entry){ closed_ns, now_ns, write_count, 3 });
    }
}

static uint64_t left_us(size_t write_count)
{
    return pl_commit_pause_left_ns(&pause_state, write_count, now_ns) / US_NS;
}

static void a_leader_under_load_pauses_for_twice_the_usual_time_of_a_commit(void)
{
    begin();
    commit(1, 200, 1);
    commit(100, 1000, FULL);
    CHECK(left_us(3) > 1980 && left_us(3) <= 2000);
    now_ns += 2000 * US_NS;
    CHECK(left_us(3) == 0);
}

static void the_pause_ends_when_the_answered_clients_are_back(void)
{
    begin();
    commit(1, 200, 1);
    commit(100, 1000, FULL);
    CHECK(left_us(3 + FULL - 1) > 0 && left_us(3 + FULL) == 0);
}

static void no_pause_is_longer_than_4_ms(void)
{
    begin();
    commit(1, 200, 1);
    commit(50, 20000, FULL);
    CHECK(left_us(0) == 4000);
}

static void a_few_clients_never_wait(void)
{
    begin();
    commit(1, 200, 1);
    commit(100, 1000, FULL);
    commit(1, 1000, PL_FULL_ENTRY_WRITES - 1);
    CHECK(left_us(0) == 0);
}

static void commits_that_wait_for_no_processor_are_followed_by_no_pause(void)
{
    begin();
    commit(1, 800, FULL);
    commit(100, 1200, FULL);
    CHECK(left_us(0) == 0);
}

static void a_slow_disk_or_link_gets_no_pause_however_much_it_varies(void)
{
    begin();
    commit(1, 2500, FULL);
    commit(50, 20000, FULL);
    CHECK(left_us(0) == 0);
}

static void a_disk_that_becomes_slow_loses_the_pause_within_seconds(void)
{
    begin();
    commit(1, 200, 1);
    commit(100, 10000, FULL);
    CHECK(left_us(0) > 0);
    commit(310, 10000, FULL);
    CHECK(left_us(0) == 0);
}

int main(void)
{
    RUN(a_leader_under_load_pauses_for_twice_the_usual_time_of_a_commit);
    RUN(the_pause_ends_when_the_answered_clients_are_back);
    RUN(no_pause_is_longer_than_4_ms);
    RUN(a_few_clients_never_wait);
    RUN(commits_that_wait_for_no_processor_are_followed_by_no_pause);
    RUN(a_slow_disk_or_link_gets_no_pause_however_much_it_varies);
    RUN(a_disk_that_becomes_slow_loses_the_pause_within_seconds);
    return test_summary();
}
