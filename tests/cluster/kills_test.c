/* SPDX-License-Identifier: MIT */
#include "caller.h"
#include "load.h"
#include "test.h"
#include "world.h"

#include <inttypes.h>
#include <unistd.h>

/*
 * Three real nodes that are killed or restarted under a load (load.h). In the end all hold the same.
 *
 *     kills_test PERILUNE SURROUNDINGS [leader | replaced | alone | restart | upgrade]
 *
 * SURROUNDINGS is the library of surroundings.c. The upgrade starts from the server in PL_PREVIOUS. PL_KILLS makes it longer,
 * PL_SEED other; PL_REST_MS lets clients rest between kills; PL_KEEP keeps the data of a run that failed. bench/deadlines
 * evaluates the times that it prints.
 */
enum {
    KILLS = 50,
    KILLS_MAX = 10000,
    POWER_LOSSES = 20,
    RESTART_ROUNDS = 3,
    RUN_MS_MAX = 200, /* between two events */
    HURRY_MS = 20,    /* before a kill */
};

static const char *program, *previous, *library;
static struct trio trio;
static struct world world;
static uint32_t failover_ms[KILLS_MAX]; /* from a kill to the next acknowledged write */
static unsigned kills = KILLS, rest_ms;
static uint64_t seed;

static void run_a_while(void)
{
    usleep((useconds_t)(test_random(&seed) % (RUN_MS_MAX * 1000)));
}

/* Returns who led, once another does. */
static int kill_leader(uint32_t *took_ms)
{
    uint64_t killed_ns, written_ns;
    int leader;

    run_a_while();
    leader = trio_await_leader(&trio);
    CHECK(leader != -1);
    load_hurry(true);
    usleep(HURRY_MS * 1000);
    killed_ns = caller_now_ns();
    trio_kill(&trio, leader);
    written_ns = load_await_write();
    load_hurry(false);
    CHECK_MSG(written_ns != 0, "no write is acknowledged since %s was killed", trio.nodes[leader].name);
    *took_ms = (uint32_t)((written_ns - killed_ns) / 1000000);
    run_a_while();
    return leader;
}

static void start_again(int node, int voters)
{
    CHECK(trio_start(&trio, node));
    CHECK(trio_await(&trio, voters));
    CHECK(load_mistakes() == 0);
}

static void begin(const char *server, int voters, enum load_tolerance tolerance)
{
    static const char *const one_voter[] = { "--voters", "1", NULL };

    CHECK(trio_init(&trio, server, voters == 1 ? one_voter : NULL));
    CHECK(world_open(&world, &trio, library));
    CHECK(trio_found(&trio, voters));
    CHECK(load_start(&trio, tolerance, rest_ms, test_random(&seed)));
}

static void end(int voters)
{
    struct load_tally tally = load_finish();

    printf("%" PRIu64 " writes acknowledged, %" PRIu64 " of unknown outcome, %" PRIu64
           " strong reads; the longest pause of a client: %" PRIu64 " ms\n",
           tally.writes, tally.unknown, tally.reads, tally.longest_pause_ms);
    CHECK(load_mistakes() == 0);
    CHECK(trio_agrees(&trio, "Ledger"));
    CHECK(trio_stop(&trio));
    CHECK(trio_found(&trio, voters));
    CHECK(trio_agrees(&trio, "Ledger"));
    CHECK(trio_stop(&trio));
}

static int by_size(const void *a, const void *b)
{
    uint32_t left = *(const uint32_t *)a, right = *(const uint32_t *)b;

    return left < right ? -1 : left > right;
}

/* ---- the stories ------------------------------------------------------------------------------------ */

static void a_killed_leader_loses_no_write(void)
{
    begin(program, 3, LOAD_UNKNOWN_OUTCOME);
    for (unsigned i = 0; i < kills; i++)
        start_again(kill_leader(&failover_ms[i]), 3);
    qsort(failover_ms, kills, sizeof failover_ms[0], by_size);
    printf("%u kills; until the next acknowledged write %u ms (median), %u ms (longest)\n", kills,
           failover_ms[kills / 2], failover_ms[kills - 1]);
    end(3);
}

/* What the new one has acknowledged counts: after the second kill there is nobody else. */
static void a_replaced_node_keeps_what_was_acknowledged(void)
{
    begin(program, 3, LOAD_UNKNOWN_OUTCOME);
    CHECK(trio_replace(&trio, kill_leader(&failover_ms[0])));
    CHECK(trio_await(&trio, 3));
    start_again(kill_leader(&failover_ms[1]), 3);
    end(3);
}

/* Its disk stops first, so the followers have entries that it lacks when it is back. */
static void a_sole_voter_that_loses_power_loses_no_write(void)
{
    begin(program, 1, LOAD_NO_LEADER);
    for (int i = 0; i < POWER_LOSSES; i++) {
        run_a_while();
        world_hang_disk(&world, 0, true);
        usleep(HURRY_MS * 1000);
        trio_kill(&trio, 0);
        world_hang_disk(&world, 0, false);
        start_again(0, 1);
        CHECK(load_await_write() != 0);
    }
    end(1);
}

static void restart_each_node(const char *server)
{
    for (int i = 0; i < TRIO_NODES; i++) {
        run_a_while();
        CHECK(trio_stop_node(&trio, i));
        CHECK(load_await_write() != 0);
        trio.nodes[i].served.program = server;
        start_again(i, 3);
    }
}

static void restarting_one_node_after_the_other_shows_no_error(void)
{
    begin(program, 3, LOAD_NO_ERROR);
    for (int i = 0; i < RESTART_ROUNDS; i++)
        restart_each_node(program);
    end(3);
}

static void upgrading_and_going_back_shows_no_error(void)
{
    begin(previous, 3, LOAD_NO_ERROR);
    restart_each_node(program);
    restart_each_node(previous);
    restart_each_node(program);
    end(3);
}

/* ------------------------------------------------------------------------------------------------------ */

#define STORY(word, test) { word, #test, test }

static const struct story {
    const char *word, *name;
    void (*test)(void);
} stories[] = {
    STORY("leader", a_killed_leader_loses_no_write),
    STORY("replaced", a_replaced_node_keeps_what_was_acknowledged),
    STORY("alone", a_sole_voter_that_loses_power_loses_no_write),
    STORY("restart", restarting_one_node_after_the_other_shows_no_error),
    STORY("upgrade", upgrading_and_going_back_shows_no_error),
};

static void try(const struct story *story)
{
    int failed = test_fail_count;

    if (story->test == upgrading_and_going_back_shows_no_error && previous == NULL) {
        printf("skipped: %s, which needs PL_PREVIOUS\n", story->name);
        return;
    }
    printf("%s:\n", story->name);
    test_run(story->name, story->test);
    load_abandon();
    trio_deinit(&trio, test_fail_count > failed && getenv("PL_KEEP") != NULL);
    world_close(&world);
}

int main(int count, char **args)
{
    const char *word = count > 3 ? args[3] : getenv("PL_UPGRADES") != NULL ? "upgrade" : NULL;

    if (getenv("PL_KILLS") != NULL)
        kills = (unsigned)atoi(getenv("PL_KILLS"));
    if (getenv("PL_REST_MS") != NULL)
        rest_ms = (unsigned)atoi(getenv("PL_REST_MS"));
    if (count < 3 || kills == 0 || kills > KILLS_MAX) {
        fprintf(stderr,
                "usage: [PL_KILLS=1..%d] kills_test PERILUNE SURROUNDINGS [leader | replaced | alone | "
                "restart | upgrade]\n",
                KILLS_MAX);
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0); /* long runs are watched */
    program = args[1];
    previous = getenv("PL_PREVIOUS");
    library = args[2];
    seed = test_seed();
    for (size_t i = 0; i < sizeof stories / sizeof stories[0]; i++)
        if (word == NULL || strcmp(word, stories[i].word) == 0)
            try(&stories[i]);
    if (test_fail_count > 0)
        fprintf(stderr, "PL_SEED=%" PRIu64 "\n", test_seed());
    return test_summary();
}
