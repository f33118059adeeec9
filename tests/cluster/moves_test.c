/* SPDX-License-Identifier: MIT */
#include "auditor.h"
#include "customers.h"
#include "fault.h"
#include "parties.h"
#include "rivals.h"
#include "shuffler.h"
#include "test.h"
#include "witnesses.h"

#include <inttypes.h>
#include <unistd.h>

/*
 * Five real nodes of a ring, whose partitions move all the time. In the middle of a move, something happens to the leader of
 * its source, of its target or of the meta group. Histories with transactions stay strictly serializable, the banks
 * keep their sums, and neither the witnesses (witnesses.h) nor the auditor (auditor.h) see anything wrong. Before that, many clients
 * compete for a few items (rivals.h).
 *
 *     moves_test PERILUNE SURROUNDINGS [kills]
 *
 * A round counts only if the move that its fault has met takes effect afterwards. In the first 18, each of the three leaders
 * is killed, paused, cut off, and slowed down in three ways. Later rounds add the other faults, faults of two nodes at once, cancelled moves, and
 * groups that are founded and dissolved. With `kills`, PL_ROUNDS counts kills of such leaders, whatever becomes of the moves.
 * PL_ROUNDS and PL_SEED make it longer and other; PL_KEEP keeps the data of a run that failed.
 */
enum {
    NODES = 5, /* so each node lacks a replica of some groups */
    TAME_ROUNDS = 18,
    MOVES_IN_ROUND = 3, /* at least, on average */
    TRIES_MAX = 20,     /* of one round */
    FAULT_MS_MIN = 300,
    FAULT_MS_MAX = 1600,
    KILLS_IN_ROUND = 2,   /* with `kills` */
    KILLED_MS_MAX = 1000, /* with `kills`. Some nodes return before the election, and some after it */
    SECOND_FAULT_ONE_IN = 4,
    SLOW_SYNC_US =
        15000, /* of two nodes: some groups commit more slowly than others, and some followers lag */
    WAIT_MS = 120000,
    STEP_MS = 50,
    PATIENCE_MS = 5000,
};

enum victim { VICTIM_SOURCE, VICTIM_TARGET, VICTIM_META, VICTIM_TOTAL };

static const char *const victim_words[] = { "source", "target", "meta group" };
static const enum fault faults[] = { FAULT_KILLED,     FAULT_PAUSED,  FAULT_ALONE,   FAULT_SLOW_DISK,
                                     FAULT_SLOW_GROUP, FAULT_STALLED, FAULT_STOPPED, FAULT_MUTE,
                                     FAULT_DEAF,       FAULT_PARTED };
enum { FAULTS = sizeof faults / sizeof faults[0] };

/* Pages are paced, so that a move lasts long enough to be met. */
static const char *const flags[] = {
    "--ring", "yes",       "--groups",   "1", "--copy-bytes-per-second", "4000000", "--election-timeout-ms",
    "500",    "--scripts", BANK_MODULES, NULL
};

/* A node without a replica of a group reads from the one in its zone. */
static const char *const zones[NODES] = { "a", "b", "c", "a", "b" };

static const char *program, *library;
static struct trio trio;
static struct world world;
static struct parties parties;
static struct customers customers;
static struct caller onlooker;
static struct tally tally;
static unsigned round_count = TAME_ROUNDS, fault_count;
static bool only_kills;
static uint64_t seed;

static unsigned choose(unsigned count)
{
    return (unsigned)(test_random(&seed) % count);
}

static bool is_overdue(uint64_t begun_ns)
{
    return (caller_now_ns() - begun_ns) / 1000000 > WAIT_MS;
}

static void tell_ring(void)
{
    for (int i = 0; i < NODES; i++) {
        const char *ring = trio_ask(&trio, i, "RING\n");

        fprintf(stderr, "n%d: %s\n", i + 1, ring != NULL ? ring : "no answer");
        served_quote(&trio.nodes[i].served);
    }
}

static bool await_balance(void)
{
    struct layout layout;

    for (uint64_t begun_ns = caller_now_ns(); !is_overdue(begun_ns); usleep(STEP_MS * 1000))
        if (shuffler_look(&onlooker, &layout) && layout.is_balanced && layout.group_count == NODES)
            return true;
    tell_ring();
    return false;
}

/* ---- rounds ----------------------------------------------------------------------------------------- */

struct aim {
    struct layout_move move;
    int node;
    bool has_arrived; /* only its cleanup is left */
    unsigned arrivals;
};

static bool find_aim(enum victim victim, struct aim *out)
{
    struct layout layout;

    if (!shuffler_look(&onlooker, &layout) || layout.move_count == 0)
        return false;
    out->move = layout.moves[choose((unsigned)layout.move_count)];
    out->has_arrived = layout.owners[out->move.partition] == out->move.to;
    out->arrivals = shuffler_arrivals(&out->move);
    out->node = layout_leader(&layout, victim == VICTIM_SOURCE   ? out->move.from
                                       : victim == VICTIM_TARGET ? out->move.to
                                                                 : 0);
    return out->node != -1;
}

/* Moves are looked for at random times, so that faults meet all their steps. */
static bool await_aim(enum victim victim, struct aim *out)
{
    for (uint64_t begun_ns = caller_now_ns(); !is_overdue(begun_ns); usleep(choose(2 * STEP_MS) * 1000))
        if (find_aim(victim, out))
            return true;
    tell_ring();
    return false;
}

static void let_happen(enum fault fault, int node, bool is_wild)
{
    int other =
        is_wild && choose(SECOND_FAULT_ONE_IN) == 0 ? (node + 1 + (int)choose(NODES - 1)) % NODES : -1;
    enum fault second = faults[choose(FAULTS)];

    CHECK(fault_strike(&world, &trio, fault, node));
    CHECK(other == -1 || fault_strike(&world, &trio, second, other));
    usleep((only_kills ? choose(KILLED_MS_MAX) : FAULT_MS_MIN + choose(FAULT_MS_MAX - FAULT_MS_MIN)) * 1000);
    CHECK(fault_mend(&world, &trio, fault, node));
    CHECK(other == -1 || fault_mend(&world, &trio, second, other));
    fault_count += 1 + (other != -1);
}

/* False: it was cancelled. */
static bool await_arrival(const struct aim *aim)
{
    struct layout layout;
    bool is_listed = true;

    for (uint64_t begun_ns = caller_now_ns(); is_listed; usleep(STEP_MS * 1000)) {
        if (is_overdue(begun_ns))
            tell_ring();
        CHECK_MSG(!is_overdue(begun_ns), "the move of partition %d does not end", aim->move.partition);
        if (!shuffler_look(&onlooker, &layout))
            continue;
        if (shuffler_arrivals(&aim->move) != aim->arrivals)
            return true;
        is_listed = false;
        for (int i = 0; i < layout.move_count; i++)
            is_listed = is_listed || memcmp(&layout.moves[i], &aim->move, sizeof aim->move) == 0;
    }
    return false;
}

static bool is_nothing_wrong(void)
{
    return witnesses_mistakes() == 0 && auditor_mistakes() == 0 && customers.books.wrong == 0;
}

/* True: it counts. */
static bool try_round(enum fault fault, enum victim victim, bool is_wild, bool has_transactions)
{
    struct aim aim;

    CHECK(await_aim(victim, &aim));
    CHECK(parties_begin(&parties, has_transactions, &seed) || parties_end(&parties));
    CHECK(await_aim(victim, &aim));
    let_happen(fault, aim.node, is_wild);
    for (int i = 1; only_kills && i < KILLS_IN_ROUND; i++) {
        CHECK(trio_await(&trio, TRIO_RING) && await_aim(victim, &aim));
        let_happen(fault, aim.node, false);
    }
    CHECK_MSG(parties_end(&parties) && parties_judge(&parties, &seed, &tally) && is_nothing_wrong(),
              "n%d, which led the %s, was %s while partition %d moved from g%d to g%d", aim.node + 1,
              victim_words[victim], fault_words[fault], aim.move.partition, aim.move.from, aim.move.to);
    CHECK(trio_await(&trio, TRIO_RING));
    return only_kills || (!aim.has_arrived && await_arrival(&aim));
}

static void play_round(unsigned number)
{
    enum fault fault = only_kills ? FAULT_KILLED : faults[number / VICTIM_TOTAL % FAULTS];
    enum victim victim = number % VICTIM_TOTAL;
    bool is_wild = !only_kills && number >= TAME_ROUNDS;

    if (is_wild)
        shuffler_go_wild();
    for (int tries = 1; !try_round(fault, victim, is_wild, only_kills || number % 2 == 0); tries++)
        CHECK_MSG(tries < TRIES_MAX, "no move goes on after the leader of the %s was %s",
                  victim_words[victim], fault_words[fault]);
}

/* ---- the test --------------------------------------------------------------------------------------- */

static void begin(void)
{
    CHECK(parties_init(&parties, &trio, true, &seed));
    CHECK(trio_init_many(&trio, program, flags, NODES));
    CHECK(world_open(&world, &trio, library) && world_lay_cables(&world, &trio));
    for (int i = 0; i < NODES; i++)
        trio_add_flag(&trio.nodes[i], "--zone", zones[i]);
    caller_init(&onlooker, &trio, PATIENCE_MS);
    CHECK(trio_found(&trio, TRIO_RING) && await_balance());
    CHECK_MSG(cables_are_used(world.cables), "%s has no effect", library);
    CHECK(caller_insist(&trio, wire_create));
    CHECK(only_kills || rivals_all_make_progress(&trio, test_random(&seed)));
    if (!only_kills)
        world.nodes[0].around->sync_us = world.nodes[2].around->sync_us = SLOW_SYNC_US;
    CHECK(witnesses_start(&trio, test_random(&seed)));
    CHECK(customers_start(&customers, &trio, true, test_random(&seed)));
    CHECK(auditor_start(&trio, BANK_MODULES, test_random(&seed)) &&
          shuffler_start(&trio, test_random(&seed)));
}

static bool has_moved_enough(void)
{
    return shuffler_moves() >= (only_kills ? 1 : MOVES_IN_ROUND) * round_count;
}

static void end(void)
{
    const struct bank_books *books = &customers.books;
    struct witness_tally seen;

    for (uint64_t begun_ns = caller_now_ns(); !has_moved_enough() && !is_overdue(begun_ns);)
        usleep(STEP_MS * 1000);
    customers_stop(&customers);
    auditor_stop();
    seen = witnesses_finish();
    shuffler_stop();
    printf("%u moves, %u rounds, %u faults; %zu histories, %zu calls, %zu of them of unknown "
           "outcome; "
           "%lu additions, %lu own writes read, %lu stream records, %lu scans\n",
           shuffler_moves(), round_count, fault_count, tally.histories, tally.calls, tally.unknown,
           seen.additions, seen.own_reads, seen.records, seen.scans);
    printf("banks: %lu transfers, %lu sums read, %u backups\n", books->moves, books->reads,
           auditor_backups());
    CHECK(is_nothing_wrong());
    CHECK(books->moves > 0 && books->reads > 0 && auditor_backups() > 0);
    CHECK(has_moved_enough() && tally.lies > 0);
    CHECK(seen.additions > 0 && seen.own_reads > 0 && seen.records >= seen.additions && seen.scans > 0);
    CHECK(caller_insist(&trio, "RING GROUPS AUTO\n") && caller_insist(&trio, "RING RESUME\n"));
    CHECK(await_balance());
    CHECK(auditor_approves(trio.nodes[0].served.listen));
    CHECK(trio_stop(&trio));
}

static void promises_hold_while_partitions_move_and_leaders_fail(void)
{
    begin();
    for (unsigned i = 0; i < round_count; i++)
        play_round(i);
    end();
}

int main(int count, char **args)
{
    only_kills = count == 4 && strcmp(args[3], "kills") == 0;
    if (count != 3 + only_kills) {
        fprintf(stderr, "usage: moves_test PERILUNE SURROUNDINGS [kills]\n");
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0); /* long runs are watched */
    program = args[1];
    library = args[2];
    seed = test_seed();
    if (getenv("PL_ROUNDS") != NULL)
        round_count = (unsigned)strtoul(getenv("PL_ROUNDS"), NULL, 0);
    if (only_kills)
        round_count = (round_count + KILLS_IN_ROUND - 1) / KILLS_IN_ROUND;
    RUN(promises_hold_while_partitions_move_and_leaders_fail);
    shuffler_stop();
    customers_stop(&customers);
    auditor_stop();
    witnesses_abandon();
    parties_deinit(&parties);
    trio_deinit(&trio, test_fail_count > 0 && getenv("PL_KEEP") != NULL);
    world_close(&world);
    if (test_fail_count > 0)
        fprintf(stderr, "PL_SEED=%" PRIu64 "\n", test_seed());
    return test_summary();
}
