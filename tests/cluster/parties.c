/* SPDX-License-Identifier: MIT */
#include "parties.h"

#include "test.h"

#include <signal.h>
#include <unistd.h>

enum {
    CALLS = 22,
    REST_US = 60000,    /* between two calls: a history lasts as long as a fault */
    PATIENT_MS = 2500,  /* still asks a paused node when it goes on */
    IMPATIENT_MS = 250, /* meanwhile asks the next leader */
    RETRY_US = 20000,
    ANSWER_WAIT_S = 60,
};

static atomic_bool is_lost; /* nobody answers any more */

/* ---- what clients make of the nodes ----------------------------------------------------------------- */

static struct link *connect_client(void *state, unsigned client)
{
    struct caller *caller = &((struct party *)state)->callers[client];

    return caller_connect(caller) ? &caller->link : NULL;
}

/* What was under way may still be done when a node goes on, or its link is mended. */
static bool lose_node(void *state, unsigned client, uint64_t *ended_ns)
{
    struct party *party = state;

    /* A transaction with a token is sent until it is answered, and across groups it can take longer than a client waits at first. */
    if (party->is_in_ring)
        party->callers[client].patience_ms = 2 * party->callers[client].patience_ms + IMPATIENT_MS;
    caller_lose(&party->callers[client]);
    *ended_ns = UINT64_MAX;
    return !atomic_load(&is_lost);
}

/* A write that is refused is sent again, so the history has no order if it was done after all. */
static enum wire_told heed(void *state, unsigned client, const char *line)
{
    struct party *party = state;

    if (caller_is_sent_on(&party->callers[client], line))
        return WIRE_ELSEWHERE;
    if (party->is_in_ring && (caller_finds_no_owner(line) || strstr(line, "\"unprocessed\":") != NULL)) {
        caller_lose(&party->callers[client]);
        usleep(RETRY_US);
        return WIRE_ELSEWHERE;
    }
    return caller_is_unsure(line) ? WIRE_CUT_OFF : WIRE_STRANGE;
}

static const struct recorder_servers servers = { .connect = connect_client, .lose = lose_node, .heed = heed };

/* ---- histories -------------------------------------------------------------------------------------- */

bool parties_begin(struct parties *parties, bool transactions, uint64_t *random)
{
    struct plan plan = { .key_count = (uint8_t)(2 + test_random(random) % 3), .transactions = transactions };
    size_t before = test_random(random) % (CALLS * HISTORY_CLIENTS_MAX / 4);

    for (int i = 0; i < PARTIES; i++) {
        for (int j = 0; j < HISTORY_CLIENTS_MAX; j++) {
            struct caller *caller = &parties->each[i].callers[j];

            caller->patience_ms = j % 2 == 0 ? PATIENT_MS : IMPATIENT_MS;
            if (caller->link.fd >= 0)
                link_be_patient(&caller->link, caller->patience_ms);
            caller_go_to(caller, (i + j) % parties->trio->count);
        }
        recorder_begin(&parties->each[i].recorder, &plan, CALLS);
    }
    return recorder_await(&parties->each[0].recorder, before);
}

static void tell_strange(const struct parties *parties)
{
    for (int i = 0; i < PARTIES; i++)
        if (parties->each[i].recorder.broken)
            fprintf(stderr, "strange: %s\n", parties->each[i].recorder.strange);
    if (atomic_load(&is_lost))
        fprintf(stderr, "clients wait for answers for more than %d s\n", ANSWER_WAIT_S);
    for (int i = 0; i < parties->trio->count; i++)
        served_quote(&parties->trio->nodes[i].served);
}

bool parties_end(struct parties *parties)
{
    bool recorded = true;

    alarm(ANSWER_WAIT_S);
    for (struct party *party = parties->each; party < parties->each + PARTIES; party++)
        recorded = recorder_end(&party->recorder, &party->history) && recorded;
    alarm(0);
    if (recorded && !atomic_load(&is_lost))
        return true;
    tell_strange(parties);
    return false;
}

bool parties_judge(struct parties *parties, uint64_t *random, struct tally *tally)
{
    for (struct party *party = parties->each; party < parties->each + PARTIES; party++) {
        const char *wrong;

        tally_history(tally, &party->history);
        wrong = judge_history(&party->history, random, tally);
        if (wrong != NULL) {
            history_print(&party->history, stderr);
            fprintf(stderr, "history %u: %s\n", party->recorder.place.history, wrong);
            return false;
        }
    }
    return true;
}

/* ---- beginning and end ------------------------------------------------------------------------------ */

static void give_up(int number)
{
    (void)number;
    atomic_store(&is_lost, true);
}

bool parties_init(struct parties *parties, struct trio *trio, bool is_ring, uint64_t *random)
{
    bool ready = true;

    signal(SIGALRM, give_up);
    atomic_store(&is_lost, false);
    parties->trio = trio;
    for (unsigned i = 0; i < PARTIES; i++) {
        struct party *party = &parties->each[i];

        ready = recorder_init(&party->recorder, &servers, party, i * 1000000, test_random(random)) && ready;
        party->recorder.rest_us = REST_US;
        party->is_in_ring = is_ring;
        for (int j = 0; j < HISTORY_CLIENTS_MAX; j++) {
            caller_init(&party->callers[j], trio, PATIENT_MS);
            party->callers[j].gives_up = &is_lost;
        }
    }
    return ready;
}

void parties_deinit(struct parties *parties)
{
    atomic_store(&is_lost, true);
    for (struct party *party = parties->each; party < parties->each + PARTIES; party++) {
        (void)recorder_end(&party->recorder, &party->history);
        for (int j = 0; j < HISTORY_CLIENTS_MAX; j++)
            link_close(&party->callers[j].link);
        recorder_deinit(&party->recorder);
    }
}
