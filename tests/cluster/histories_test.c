/* SPDX-License-Identifier: MIT */
#include "customers.h"
#include "fault.h"
#include "parties.h"
#include "search.h"
#include "test.h"

#include <inttypes.h>
#include <unistd.h>

/*
 * Clients on each of three real nodes share a few items. The nodes are killed, stopped, paused, cut off from each other, slowed
 * down, given the lead and wrong clocks: whatever the clients are told has an order that explains it, and has none with a falsehood in it.
 * Beside the transactions, the banks keep their sums.
 *
 *     histories_test PERILUNE SURROUNDINGS [items | transactions] [refuses]
 *
 * SURROUNDINGS is the library of surroundings.c. With `refuses` PERILUNE is one with a planted fault, and a history
 * without an order must turn up. PL_FAULT=paused lets only that happen to nodes, and PL_CLOCK_MS is how far clocks are
 * wrong at most. PL_HISTORIES and PL_SEED make it longer and other; PL_KEEP keeps the data of a run that failed.
 */
enum {
    HISTORIES = 200, /* of both kinds together */
    MUTANT_HISTORIES_MAX = 400,
    FAULT_MS_MIN = 200,
    FAULT_MS_MAX = 1500,
    CLOCK_ONE_IN = 3,
    CLOCK_MS = 86400000,
};

static const char *program, *library;
static struct trio trio;
static struct world world;
static struct parties parties;
static struct customers customers;
static size_t history_count;
static uint64_t seed, clock_ms = CLOCK_MS;

/* ---- what happens to the nodes ---------------------------------------------------------------------- */

static size_t fault_counts[FAULT_TOTAL], jumps;

/* One at a time: when most clocks are wrong, no node can tell. */
static void set_a_clock(void)
{
    int64_t ahead_ms = (int64_t)(test_random(&seed) % (2 * clock_ms)) - (int64_t)clock_ms;

    world_set_clock(&world, (int)(test_random(&seed) % TRIO_NODES), ahead_ms);
    jumps++;
}

/* One kind after the other. */
static enum fault choose_fault(void)
{
    static unsigned next;
    const char *only = getenv("PL_FAULT");

    for (int i = 0; i < FAULT_TOTAL && only != NULL; i++)
        if (strcmp(fault_words[i], only) == 0)
            return (enum fault)i;
    return (enum fault)((test_seed() + next++) % FAULT_TOTAL);
}

/* Mostly to the one that leads. */
static void let_something_happen(void)
{
    enum fault fault = choose_fault();
    int leader = trio_leader(&trio), node = (int)(test_random(&seed) % TRIO_NODES);
    unsigned ms = FAULT_MS_MIN + (unsigned)(test_random(&seed) % (FAULT_MS_MAX - FAULT_MS_MIN));

    if (leader != -1 && test_random(&seed) % 4 != 0)
        node = leader;
    CHECK(fault_strike(&world, &trio, fault, node));
    if (test_random(&seed) % CLOCK_ONE_IN == 0)
        set_a_clock();
    usleep(ms * 1000);
    CHECK(fault_mend(&world, &trio, fault, node));
    fault_counts[fault]++;
}

/* ---- histories -------------------------------------------------------------------------------------- */

static bool record(bool transactions)
{
    bool recorded;

    CHECK(trio_await(&trio, 3));
    if (parties_begin(&parties, transactions, &seed))
        let_something_happen();
    recorded = parties_end(&parties);
    for (int node = 0; node < TRIO_NODES; node++)
        world_set_clock(&world, node, 0);
    return recorded;
}

static void tell_tally(const struct tally *tally)
{
    printf("%zu histories, %zu calls, %zu of them of unknown outcome; %zu falsehoods refused; nodes:",
           tally->histories, tally->calls, tally->unknown, tally->lies);
    for (int i = 0; i < FAULT_TOTAL; i++)
        printf(" %zu %s,", fault_counts[i], fault_words[i]);
    printf(" %zu clocks jumped\n", jumps);
}

static void begin(void)
{
    memset(fault_counts, 0, sizeof fault_counts);
    jumps = 0;
    CHECK(parties_init(&parties, &trio, false, &seed));
    CHECK(trio_init(&trio, program, NULL));
    CHECK(world_open(&world, &trio, library) && world_lay_cables(&world, &trio));
    CHECK(trio_found(&trio, 3));
    CHECK_MSG(cables_are_used(world.cables), "%s has no effect", library);
    CHECK(caller_order(&trio, wire_create));
}

static void end(void)
{
    CHECK(trio_await(&trio, 3));
    CHECK(trio_agrees(&trio, "Histories"));
    CHECK(trio_stop(&trio));
}

static void check_histories(bool transactions)
{
    struct tally tally = { 0 };

    while (tally.histories < history_count / 2) {
        CHECK_MSG(record(transactions), "history %zu", tally.histories);
        CHECK(parties_judge(&parties, &seed, &tally));
    }
    tell_tally(&tally);
}

static void single_items_are_linearizable_whatever_happens_to_nodes(void)
{
    begin();
    check_histories(false);
    end();
}

static void transactions_are_strictly_serializable_whatever_happens_to_nodes(void)
{
    const struct bank_books *books = &customers.books;

    begin();
    CHECK(customers_start(&customers, &trio, false, test_random(&seed)));
    check_histories(true);
    customers_stop(&customers);
    printf("banks: %lu moves, %lu sums read, %lu wrong\n", books->moves, books->reads, books->wrong);
    CHECK(books->wrong == 0 && books->moves > 0 && books->reads > 0);
    end();
}

static void find_a_planted_fault(bool transactions)
{
    struct tally tally = { 0 };
    bool refused = false;

    begin();
    while (!refused && tally.histories < MUTANT_HISTORIES_MAX && record(transactions))
        for (int i = 0; i < PARTIES; i++) {
            tally_history(&tally, &parties.each[i].history);
            refused = refused || search_order(&parties.each[i].history) == VERDICT_REFUSED;
        }
    printf("%s after ", refused ? "refused" : "NOT refused");
    tell_tally(&tally);
    CHECK(refused);
}

static void a_planted_fault_shows_in_single_items(void)
{
    find_a_planted_fault(false);
}

static void a_planted_fault_shows_in_transactions(void)
{
    find_a_planted_fault(true);
}

/* ------------------------------------------------------------------------------------------------------ */

/* One that failed may have left its clients at it. */
static void try(const char *name, void (*test)(void))
{
    int failed = test_fail_count;

    test_run(name, test);
    customers_stop(&customers);
    parties_deinit(&parties);
    trio_deinit(&trio, test_fail_count > failed && getenv("PL_KEEP") != NULL);
    world_close(&world);
}

int main(int count, char **args)
{
    bool items = count < 4 || strcmp(args[3], "items") == 0;
    bool transactions = count < 4 || strcmp(args[3], "transactions") == 0;
    bool refuses = count > 4 && strcmp(args[4], "refuses") == 0;

    if (count < 3 || !(items || transactions) || (count > 4 && !refuses)) {
        fprintf(stderr, "usage: histories_test PERILUNE SURROUNDINGS [items | transactions] [refuses]\n");
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0); /* long runs are watched */
    program = args[1];
    library = args[2];
    seed = test_seed();
    history_count = test_count(HISTORIES / 5, HISTORIES);
    if (getenv("PL_HISTORIES") != NULL)
        history_count = strtoull(getenv("PL_HISTORIES"), NULL, 0);
    if (getenv("PL_CLOCK_MS") != NULL)
        clock_ms = 1 + strtoull(getenv("PL_CLOCK_MS"), NULL, 0);
    if (items && refuses)
        try("a_planted_fault_shows_in_single_items", a_planted_fault_shows_in_single_items);
    else if (items)
        try("single_items_are_linearizable_whatever_happens_to_nodes",
            single_items_are_linearizable_whatever_happens_to_nodes);
    if (transactions && refuses)
        try("a_planted_fault_shows_in_transactions", a_planted_fault_shows_in_transactions);
    else if (transactions)
        try("transactions_are_strictly_serializable_whatever_happens_to_nodes",
            transactions_are_strictly_serializable_whatever_happens_to_nodes);
    if (test_fail_count > 0)
        fprintf(stderr, "PL_SEED=%" PRIu64 "\n", test_seed());
    return test_summary();
}
