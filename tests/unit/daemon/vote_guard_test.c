/* SPDX-License-Identifier: MIT */
#include "daemon/membership/vote_guard.h"

#include "test.h"

enum { BEGAN_MS = 1000 };

static struct pl_vote_guard guard;
static struct pl_roster roster;
static struct pl_testimony own;

static void hear(uint16_t from, struct pl_log_status log)
{
    struct pl_testimony logs[] = { { .group = 7, .log.end = { 9, 99 } }, { .group = 1, .log = log } };
    char bytes[2 * PL_VOTE_GUARD_LOG_BYTES + 1] = { 0 };

    pl_vote_guard_hear(&guard, from, pl_bytes(bytes, pl_vote_guard_encode(logs, 2, bytes) + 1));
}

static bool allows(uint64_t term, uint64_t index)
{
    return pl_vote_guard_allows(&guard, 1, (struct pl_log_end){ term, index });
}

static bool track(void)
{
    return pl_vote_guard_track(&guard, &roster, &own, 1);
}

/* This node's log is long and old. Node 2 has the newest, and node 3 a little less. */
static void start(void)
{
    guard.until_ms = guard.count = 0;
    own = (struct pl_testimony){ .group = 1, .log.end = { 3, 100 } };
    roster.count = 3;
    roster.now_ms = BEGAN_MS;
    for (uint16_t i = 0; i < 3; i++)
        roster.each[i] = (struct pl_roster_node){ .node = i + 1, .connected = true };
    hear(2, (struct pl_log_status){ .end = { 5, 1 } });
    hear(2, (struct pl_log_status){ .end = { 4, 95 }, .commit = 94 });
    hear(3, (struct pl_log_status){ .end = { 4, 91 }, .commit = 90 });
}

static void no_log_is_elected_that_is_older_than_a_running_node_s(void)
{
    start();
    CHECK(track());
    CHECK(!allows(3, 100) && !allows(4, 94) && allows(4, 95) && allows(5, 92));
    CHECK(pl_vote_guard_allows(&guard, 7, (struct pl_log_end){ 0 })); /* it has no replica there */
    hear(3, (struct pl_log_status){ .end = { 6, 200 } });
    CHECK(allows(4, 95));
    roster.each[1].connected = false;
    CHECK(track());
    CHECK(!allows(4, 90) && allows(4, 91));
}

static void it_ends_when_the_log_has_caught_up(void)
{
    start();
    own.log.end = (struct pl_log_end){ 4, 94 };
    CHECK(track());
    own.log.end.index++;
    CHECK(!track());
}

static void it_ends_although_the_newest_log_is_never_elected(void)
{
    start();
    CHECK(track());
    roster.now_ms += 9999;
    CHECK(track());
    roster.now_ms++;
    CHECK(!track() && allows(3, 100));
}

static void an_only_voter_must_have_all_that_is_committed(void)
{
    start();
    own.log.end = (struct pl_log_end){ 4, 93 };
    CHECK(!pl_vote_guard_finds_old_copy(&guard, &own, 1));
    own.log.is_only_voter = true;
    CHECK(pl_vote_guard_finds_old_copy(&guard, &own, 1));
    own.log.end.index++; /* it has crashed before the sync of an entry that it had sent */
    CHECK(!pl_vote_guard_finds_old_copy(&guard, &own, 1));
}

int main(void)
{
    RUN(no_log_is_elected_that_is_older_than_a_running_node_s);
    RUN(it_ends_when_the_log_has_caught_up);
    RUN(it_ends_although_the_newest_log_is_never_elected);
    RUN(an_only_voter_must_have_all_that_is_committed);
    return test_summary();
}
