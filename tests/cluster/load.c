/* SPDX-License-Identifier: MIT */
#include "load.h"

#include "base/timed_wait.h"
#include "caller.h"
#include "ledger.h"
#include "test.h"

#include <pthread.h>
#include <unistd.h>

enum {
    CLIENTS = 64,
    KEYS = 8, /* of each client */
    MISTAKES_TOLD = 20,
    WRITE_WAIT_MS = 20000,
    PATIENCE_MS = 30000, /* a killed node hangs up at once; who waits for less would overtake himself */
};

struct client {
    pthread_t thread;
    int number;
    uint64_t random;
    struct caller caller;
    struct entry ledger[KEYS];
    long count, counts_unknown; /* as it was last seen; additions since then that may have been done */
    uint64_t waiting_ns;        /* since when it has had no success; 0: its last request was one */
    struct load_tally tally;
    char line[LEDGER_LINE_BYTES];
};

static struct {
    enum load_tolerance tolerance;
    unsigned rest_ms;
    struct client clients[CLIENTS];
    int started;
    atomic_uint mistakes;
    atomic_bool ends, abandoned, hurries;
    atomic_ullong awaited_ns, written_ns; /* see load_await_write() */
} load;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t hurried = PTHREAD_COND_INITIALIZER;

/* ---- a request -------------------------------------------------------------------------------------- */

static void complain(struct client *client, const char *what, const char *reply)
{
    if (atomic_fetch_add(&load.mistakes, 1) < MISTAKES_TOLD)
        fprintf(stderr, "%s: n%d answers %.50s with %.200s\n", what, client->caller.node + 1, client->line,
                reply);
}

static bool is_tolerated(const char *reply, bool writes)
{
    if (reply == NULL)
        return false;
    if (caller_is_unsure(reply))
        return writes && load.tolerance >= LOAD_UNKNOWN_OUTCOME;
    return caller_finds_no_leader(reply) && load.tolerance >= LOAD_NO_LEADER;
}

static void note_success(struct client *client, bool writes)
{
    uint64_t now_ns = caller_now_ns(), pause_ms = (now_ns - client->waiting_ns) / PL_MS_NS;
    unsigned long long none = 0;

    if (pause_ms > client->tally.longest_pause_ms)
        client->tally.longest_pause_ms = pause_ms;
    client->waiting_ns = 0;
    client->tally.writes += writes;
    client->tally.reads += !writes;
    if (writes && client->caller.asked_ns > atomic_load(&load.awaited_ns))
        atomic_compare_exchange_strong(&load.written_ns, &none, now_ns);
}

/* Send the client's line until it is done. NULL: it is not known whether it was. */
static const char *ask(struct client *client, bool writes)
{
    struct caller *caller = &client->caller;
    const char *reply;

    if (client->waiting_ns == 0)
        client->waiting_ns = caller_now_ns();
    caller_go_to(caller, client->number % TRIO_NODES);
    do {
        reply = caller_ask_once(caller, client->line);
        if (reply != NULL && strncmp(reply, "OK", 2) == 0) {
            note_success(client, writes);
            return reply;
        }
        if (caller_node_stayed_up(caller) && !is_tolerated(reply, writes) && !atomic_load(&load.abandoned))
            complain(client, "an error", reply != NULL ? reply : "nothing");
    } while (reply != NULL && caller_is_sent_on(caller, reply));
    if (reply == NULL || !caller_is_unsure(reply))
        caller_lose(caller);
    client->tally.unknown += writes;
    return NULL;
}

/* ---- what a client does ----------------------------------------------------------------------------- */

static void write_next(struct client *client, int key)
{
    struct entry *entry = &client->ledger[key];

    ledger_write(client->line, client->number, key, ++entry->asked);
    if (ask(client, true) != NULL)
        entry->acknowledged = entry->asked;
}

static void read_back(struct client *client, int key)
{
    struct entry *entry = &client->ledger[key];
    const char *reply;
    int shown;

    ledger_get(client->line, client->number, key);
    reply = ask(client, false);
    if (reply == NULL)
        return;
    shown = ledger_shown(reply);
    if (!ledger_explains(shown, entry->acknowledged, entry->asked))
        complain(client, "lost", reply);
    else if (shown > 0)
        entry->acknowledged = shown; /* what was seen is there to stay */
}

static void count(struct client *client)
{
    const char *reply;
    long shown;

    snprintf(client->line, sizeof client->line,
             "UPDATE Ledger {\"P\":\"count\",\"S\":%d} ADD N 1 RETURN UPDATED_NEW\n", client->number);
    reply = ask(client, true);
    if (reply == NULL) {
        client->counts_unknown++;
        return;
    }
    shown = trio_number_after(reply, "\"N\":");
    if (shown <= client->count)
        complain(client, "lost", reply);
    if (shown > client->count + client->counts_unknown + 1)
        complain(client, "done twice", reply);
    client->count = shown;
    client->counts_unknown = 0;
}

static void rest(struct client *client)
{
    struct timespec until = pl_timed_wait_end(test_random(&client->random) % load.rest_ms * PL_MS_NS);

    pthread_mutex_lock(&lock);
    if (!atomic_load(&load.hurries))
        pthread_cond_clockwait(&hurried, &lock, CLOCK_MONOTONIC, &until);
    pthread_mutex_unlock(&lock);
}

static void *run(void *arg)
{
    struct client *client = arg;

    while (!atomic_load(&load.ends)) {
        int key = (int)(test_random(&client->random) % KEYS);
        uint64_t kind = test_random(&client->random) % 8;

        if (kind == 0)
            read_back(client, key);
        else if (kind < 4)
            count(client);
        else
            write_next(client, key);
        if (load.rest_ms > 0 && client->waiting_ns == 0)
            rest(client);
    }
    for (int key = 0; key < KEYS; key++)
        read_back(client, key);
    count(client);
    link_close(&client->caller.link);
    return NULL;
}

/* ---- all of them ------------------------------------------------------------------------------------ */

/* A server that acknowledges too early is to be found out by what it loses, not by a table that is late. */
static bool create_table(const struct trio *trio)
{
    if (!caller_order(trio, ledger_create))
        return false;
    for (int ms = 0; ms < WRITE_WAIT_MS && !caller_order(trio, "DESCRIBE Ledger\n"); ms += 100)
        usleep(100000);
    return true;
}

bool load_start(const struct trio *trio, enum load_tolerance tolerance, unsigned rest_ms, uint64_t seed)
{
    memset(&load, 0, sizeof load);
    load.tolerance = tolerance;
    load.rest_ms = rest_ms;
    if (!create_table(trio))
        return false;
    for (; load.started < CLIENTS; load.started++) {
        struct client *client = &load.clients[load.started];

        client->number = load.started;
        client->random = test_random(&seed);
        caller_init(&client->caller, trio, PATIENCE_MS);
        client->caller.gives_up = &load.abandoned;
        if (pthread_create(&client->thread, NULL, run, client) != 0)
            return false;
    }
    return true;
}

void load_hurry(bool hurry)
{
    pthread_mutex_lock(&lock);
    atomic_store(&load.hurries, hurry);
    pthread_cond_broadcast(&hurried);
    pthread_mutex_unlock(&lock);
}

uint64_t load_await_write(void)
{
    atomic_store(&load.awaited_ns, caller_now_ns());
    atomic_store(&load.written_ns, 0);
    for (int ms = 0; atomic_load(&load.written_ns) == 0 && ms < WRITE_WAIT_MS; ms += 10)
        usleep(10000);
    return atomic_load(&load.written_ns);
}

unsigned load_mistakes(void)
{
    return atomic_load(&load.mistakes);
}

struct load_tally load_finish(void)
{
    struct load_tally sum = { 0 };

    atomic_store(&load.ends, true);
    while (load.started > 0) {
        const struct client *client = &load.clients[--load.started];

        pthread_join(client->thread, NULL);
        sum.writes += client->tally.writes;
        sum.reads += client->tally.reads;
        sum.unknown += client->tally.unknown;
        if (client->tally.longest_pause_ms > sum.longest_pause_ms)
            sum.longest_pause_ms = client->tally.longest_pause_ms;
    }
    return sum;
}

void load_abandon(void)
{
    atomic_store(&load.abandoned, true);
    (void)load_finish();
}
