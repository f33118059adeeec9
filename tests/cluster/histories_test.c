/* SPDX-License-Identifier: MIT */
#include "customers.h"
#include "judge.h"
#include "recorder.h"
#include "search.h"
#include "test.h"
#include "world.h"

#include <inttypes.h>
#include <signal.h>
#include <unistd.h>

/*
 * Clients on each of three real nodes share a few items. The nodes are killed, stopped, paused, cut off from each other, given
 * the lead and wrong clocks: whatever the clients are told has an order that explains it, and has none with a falsehood in it.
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
    TOGETHER = 4, /* histories that are recorded at the same time, and so meet the same faults */
    CALLS = 22,
    REST_US = 60000, /* between two calls: a history lasts as long as a fault */
    FAULT_MS_MIN = 200,
    FAULT_MS_MAX = 1500,
    PATIENT_MS = 2500,  /* still asks a paused node when it goes on */
    IMPATIENT_MS = 250, /* meanwhile asks the next leader */
    ANSWER_WAIT_S = 60,
    CLOCK_ONE_IN = 3,
    CLOCK_MS = 86400000,
};

/* Eight clients and their history. */
struct party {
    struct recorder recorder;
    struct caller callers[HISTORY_CLIENTS_MAX];
    struct history history;
};

static const char *program, *library;
static struct trio trio;
static struct world world;
static struct party parties[TOGETHER];
static struct customers customers;
static atomic_bool is_lost; /* nobody answers any more */
static size_t history_count = HISTORIES;
static uint64_t seed, clock_ms = CLOCK_MS;

/* ---- what clients make of three nodes --------------------------------------------------------------- */

static struct link *connect_client(void *state, unsigned client)
{
    struct caller *caller = &((struct party *)state)->callers[client];

    return caller_connect(caller) ? &caller->link : NULL;
}

/* What was under way may still be done when a node goes on, or its link is mended. */
static bool lose_node(void *state, unsigned client, uint64_t *ended_ns)
{
    caller_lose(&((struct party *)state)->callers[client]);
    *ended_ns = UINT64_MAX;
    return !atomic_load(&is_lost);
}

static enum wire_told heed(void *state, unsigned client, const char *line)
{
    if (caller_is_sent_on(&((struct party *)state)->callers[client], line))
        return WIRE_ELSEWHERE;
    return caller_is_unsure(line) ? WIRE_CUT_OFF : WIRE_STRANGE;
}

static const struct recorder_servers servers = { .connect = connect_client, .lose = lose_node, .heed = heed };

/* ---- what happens to the nodes ---------------------------------------------------------------------- */

#define FAULT_MAP(X)                                                                                         \
    X(KILLED, "killed")                                                                                      \
    X(STOPPED, "stopped")                                                                                    \
    X(RELIEVED, "handing over")                                                                              \
    X(PAUSED, "paused")                                                                                      \
    X(ALONE, "cut off")                                                                                      \
    X(MUTE, "not heard")                                                                                     \
    X(DEAF, "hearing nothing")                                                                               \
    X(PARTED, "cut off from one")

enum fault {
#define FAULT_ENTRY(name, word) FAULT_##name,
    FAULT_MAP(FAULT_ENTRY)
#undef FAULT_ENTRY
        FAULT_TOTAL
};

static const char *const fault_words[] = {
#define FAULT_ENTRY(name, word) [FAULT_##name] = word,
    FAULT_MAP(FAULT_ENTRY)
#undef FAULT_ENTRY
};

static size_t fault_counts[FAULT_TOTAL], jumps;

static void cut(int node, int other, bool says, bool hears)
{
    cables_cut(world.cables, node, other, !says);
    cables_cut(world.cables, other, node, !hears);
}

static void cut_from_all(int node, bool says, bool hears)
{
    for (int other = 0; other < TRIO_NODES; other++)
        if (other != node)
            cut(node, other, says, hears);
}

static void strike(enum fault fault, int node)
{
    if (fault == FAULT_KILLED)
        trio_kill(&trio, node);
    else if (fault == FAULT_STOPPED)
        CHECK(trio_stop_node(&trio, node));
    else if (fault == FAULT_RELIEVED)
        CHECK(trio_give_lead(&trio, (node + 1) % TRIO_NODES));
    else if (fault == FAULT_PAUSED)
        kill(trio.nodes[node].served.pid, SIGSTOP);
    else if (fault == FAULT_PARTED)
        cut(node, (node + 1) % TRIO_NODES, false, false);
    else
        cut_from_all(node, fault == FAULT_DEAF, fault == FAULT_MUTE);
}

static void mend(enum fault fault, int node)
{
    if (fault == FAULT_KILLED || fault == FAULT_STOPPED)
        CHECK(trio_start(&trio, node));
    else if (fault == FAULT_PAUSED)
        kill(trio.nodes[node].served.pid, SIGCONT);
    else
        cut_from_all(node, true, true);
}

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
    strike(fault, node);
    if (test_random(&seed) % CLOCK_ONE_IN == 0)
        set_a_clock();
    usleep(ms * 1000);
    mend(fault, node);
    fault_counts[fault]++;
}

/* ---- histories -------------------------------------------------------------------------------------- */

static void give_up(int number)
{
    (void)number;
    atomic_store(&is_lost, true);
}

/* False: the recorder says what was strange, or nobody answered. */
static bool record(bool transactions)
{
    struct plan plan = { .key_count = (uint8_t)(2 + test_random(&seed) % 3), .transactions = transactions };
    size_t before = test_random(&seed) % (CALLS * HISTORY_CLIENTS_MAX / 4);
    bool recorded = true;

    CHECK(trio_await(&trio, 3));
    for (int i = 0; i < TOGETHER; i++) {
        for (int j = 0; j < HISTORY_CLIENTS_MAX; j++)
            caller_go_to(&parties[i].callers[j], (i + j) % TRIO_NODES);
        recorder_begin(&parties[i].recorder, &plan, CALLS);
    }
    if (recorder_await(&parties[0].recorder, before))
        let_something_happen();
    alarm(ANSWER_WAIT_S);
    for (int i = 0; i < TOGETHER; i++)
        recorded = recorder_end(&parties[i].recorder, &parties[i].history) && recorded;
    alarm(0);
    for (int node = 0; node < TRIO_NODES; node++)
        world_set_clock(&world, node, 0);
    return recorded && !atomic_load(&is_lost);
}

static void tell_strange(void)
{
    for (int i = 0; i < TOGETHER; i++)
        if (parties[i].recorder.broken)
            fprintf(stderr, "strange: %s\n", parties[i].recorder.strange);
    if (atomic_load(&is_lost))
        fprintf(stderr, "clients wait for answers for more than %d s\n", ANSWER_WAIT_S);
    for (int i = 0; i < TRIO_NODES; i++)
        served_quote(&trio.nodes[i].served);
}

static void tell_tally(const struct tally *tally)
{
    printf("%zu histories, %zu calls, %zu of them of unknown outcome; %zu falsehoods refused; nodes:",
           tally->histories, tally->calls, tally->unknown, tally->lies);
    for (int i = 0; i < FAULT_TOTAL; i++)
        printf(" %zu %s,", fault_counts[i], fault_words[i]);
    printf(" %zu clocks jumped\n", jumps);
}

static void invite(struct party *party, unsigned first)
{
    CHECK(recorder_init(&party->recorder, &servers, party, first, test_random(&seed)));
    party->recorder.rest_us = REST_US;
    for (int i = 0; i < HISTORY_CLIENTS_MAX; i++) {
        caller_init(&party->callers[i], &trio, i % 2 == 0 ? PATIENT_MS : IMPATIENT_MS);
        party->callers[i].gives_up = &is_lost;
    }
}

static void begin(void)
{
    memset(fault_counts, 0, sizeof fault_counts);
    jumps = 0;
    atomic_store(&is_lost, false);
    for (unsigned i = 0; i < TOGETHER; i++)
        invite(&parties[i], i * 1000000);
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
        if (!record(transactions)) {
            tell_strange();
            CHECK_MSG(false, "history %zu", tally.histories);
        }
        for (int i = 0; i < TOGETHER; i++) {
            const char *wrong;

            tally_history(&tally, &parties[i].history);
            wrong = judge_history(&parties[i].history, &seed, &tally);
            if (wrong != NULL)
                history_print(&parties[i].history, stderr);
            CHECK_MSG(wrong == NULL, "%s", wrong);
        }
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
    CHECK(customers_start(&customers, &trio, test_random(&seed)));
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
        for (int i = 0; i < TOGETHER; i++) {
            tally_history(&tally, &parties[i].history);
            refused = refused || search_order(&parties[i].history) == VERDICT_REFUSED;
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
    atomic_store(&is_lost, true);
    for (int i = 0; i < TOGETHER; i++) {
        (void)recorder_end(&parties[i].recorder, &parties[i].history);
        for (int j = 0; j < HISTORY_CLIENTS_MAX; j++)
            link_close(&parties[i].callers[j].link);
        recorder_deinit(&parties[i].recorder);
    }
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
    signal(SIGALRM, give_up);
    program = args[1];
    library = args[2];
    seed = test_seed();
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
