/* SPDX-License-Identifier: MIT */
#include "storage/raft/followers.h"

#include "base/timed_wait.h"
#include "test.h"

#define MIB (UINT64_C(1) << 20)

enum { TICKS = 100, OFFERED_MIB = 200 }; /* each second */

/* A leader whose clients write as fast as they may, and one follower. */
struct pair {
    struct pl_followers followers;
    struct pl_follower_report report;
    uint64_t stores_mib, applies_mib; /* each second */
    bool silent;
    uint64_t now_ns, end, applied, greatest_lag;
};

static struct pair with_voter(uint64_t stores_mib, uint64_t applies_mib)
{
    return (struct pair){ .report = { .node = 2, .votes = true },
                          .stores_mib = stores_mib,
                          .applies_mib = applies_mib };
}

static void advance(uint64_t *position, uint64_t mib, uint64_t end)
{
    *position += mib * MIB / TICKS;
    if (*position > end)
        *position = end;
}

static void tick(struct pair *pair)
{
    pair->now_ns += 1000 / TICKS * PL_MS_NS;
    if (!pair->silent) {
        advance(&pair->report.stored, pair->stores_mib, pair->end);
        advance(&pair->applied, pair->applies_mib, pair->report.stored);
        pair->report.unapplied_bytes = pair->report.stored - pair->applied;
        pl_followers_hear(&pair->followers, pair->now_ns, &pair->report, pair->end);
    }
    pl_followers_tick(&pair->followers, pair->now_ns, pair->end);
    for (int i = 0; i < OFFERED_MIB * 16 / TICKS && !pl_followers_throttle(&pair->followers, pair->end); i++)
        pair->end += MIB / 16;
    if (pair->end - pair->applied > pair->greatest_lag)
        pair->greatest_lag = pair->end - pair->applied;
}

/* Returns the MiB that were written each second. */
static uint64_t run(struct pair *pair, unsigned seconds)
{
    uint64_t begin = pair->end;

    for (unsigned i = 0; i < seconds * TICKS; i++)
        tick(pair);
    return (pair->end - begin) / MIB / seconds;
}

static void a_follower_that_keeps_up_costs_nothing(void)
{
    struct pair pair = with_voter(OFFERED_MIB, OFFERED_MIB);

    CHECK(run(&pair, 10) == OFFERED_MIB);
}

static void writes_go_at_the_pace_of_a_voter_that_stores_or_applies_slowly(void)
{
    for (uint64_t mib = 3; mib < OFFERED_MIB; mib *= 2) {
        struct pair stores = with_voter(mib, OFFERED_MIB), applies = with_voter(OFFERED_MIB, mib);

        CHECK(run(&stores, 100) == mib && stores.greatest_lag < 50 * MIB);
        CHECK(run(&applies, 100) == mib && applies.greatest_lag < 50 * MIB);
    }
}

static void a_disk_that_hangs_is_not_waited_for(void)
{
    struct pair pair = with_voter(0, 0);

    for (int i = 0; i < 5; i++)
        CHECK(run(&pair, 1) > 0);
    CHECK(run(&pair, 10) == OFFERED_MIB);
}

static void a_voter_that_was_gone_catches_up_while_writes_go_on(void)
{
    struct pair pair = with_voter(100, 100);

    run(&pair, 1);
    pair.silent = true;
    pl_followers_forget(&pair.followers, pair.report.node);
    CHECK(run(&pair, 2) == OFFERED_MIB);
    pair.silent = false;
    for (int i = 0; i < 25; i++)
        CHECK(run(&pair, 1) >= 70);
    CHECK(pair.end - pair.applied < 50 * MIB);
}

static void a_learner_is_waited_for_only_while_it_copies(void)
{
    struct pair pair = with_voter(50, 0);

    pair.report = (struct pl_follower_report){ .node = 2, .copying = true };
    CHECK(run(&pair, 100) == 50);
    pair.report.copying = false;
    CHECK(run(&pair, 10) == OFFERED_MIB);
}

static void room_is_counted_of_voters_that_answer(void)
{
    const struct pl_follower_report reports[] = { { .node = 2, .votes = true, .stored = 8 },
                                                  { .node = 3, .votes = true, .stored = 7 },
                                                  { .node = 4, .votes = true, .stored = 9, .full = true },
                                                  { .node = 5, .stored = 9 } };
    struct pl_followers followers = { 0 };
    struct pl_followers_room room;

    for (uint16_t gone = 100; gone < 100 + PL_CONSENSUS_PEERS_MAX; gone++)
        pl_followers_hear(&followers, gone, &(struct pl_follower_report){ .node = gone, .votes = true }, 0);
    for (size_t i = 0; i < sizeof reports / sizeof reports[0]; i++)
        pl_followers_hear(&followers, 1000 * PL_MS_NS, &reports[i], 9);
    room = pl_followers_room(&followers, 1000 * PL_MS_NS);
    CHECK(room.with == 2 && room.without == 1 && room.successor == 2);
}

int main(void)
{
    RUN(a_follower_that_keeps_up_costs_nothing);
    RUN(writes_go_at_the_pace_of_a_voter_that_stores_or_applies_slowly);
    RUN(a_disk_that_hangs_is_not_waited_for);
    RUN(a_voter_that_was_gone_catches_up_while_writes_go_on);
    RUN(a_learner_is_waited_for_only_while_it_copies);
    RUN(room_is_counted_of_voters_that_answer);
    return test_summary();
}
