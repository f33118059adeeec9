/* SPDX-License-Identifier: MIT */
#include "recorder.h"

#include "test.h"

#include <time.h>
#include <unistd.h>

enum {
    CALLS_MAX = HISTORY_CALLS_MAX / HISTORY_CLIENTS_MAX,
    LOOK_ONE_IN = 12,  /* requests: all items at once */
    GLANCE_ONE_IN = 6, /* the other requests: an eventual get, and at once a consistent one */
    TOKEN_ONE_IN = 2,  /* transactions that write */
};

struct recorder_client {
    struct recorder *recorder;
    pthread_t thread;
    uint8_t number;
    uint64_t random;
    unsigned wanted;
    size_t count;
    struct call calls[CALLS_MAX];
};

uint64_t recorder_now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

void recorder_break(struct recorder *recorder, const char *line)
{
    pthread_mutex_lock(&recorder->lock);
    if (!recorder->broken)
        snprintf(recorder->strange, sizeof recorder->strange, "%s", line);
    recorder->broken = true;
    pthread_cond_broadcast(&recorder->changed);
    pthread_mutex_unlock(&recorder->lock);
}

static bool changes(const struct call *call)
{
    for (uint8_t i = 0; i < call->action_count; i++)
        if (action_changes(&call->actions[i]))
            return true;
    return false;
}

static void plan_next(struct recorder_client *client, struct call *call)
{
    struct recorder *recorder = client->recorder;

    *call = (struct call){ .client = client->number };
    pthread_mutex_lock(&recorder->lock);
    plan_call(&recorder->plan, &recorder->seen, &recorder->put, &client->random, call);
    if (call->action_count > 1 && changes(call) && test_random(&client->random) % TOKEN_ONE_IN == 0)
        call->token = ++recorder->token;
    recorder->asked++;
    pthread_cond_broadcast(&recorder->changed);
    pthread_mutex_unlock(&recorder->lock);
}

/* The clients tell each other, so that conditions are often of what is there. */
static void share(struct recorder_client *client, const struct call *call)
{
    struct recorder *recorder = client->recorder;

    pthread_mutex_lock(&recorder->lock);
    for (uint8_t i = 0; i < call->action_count; i++) {
        const struct action *action = &call->actions[i];
        int32_t *seen = &recorder->seen.values[action->key];

        if (call->outcome == CALL_DONE && action->kind == ACTION_PUT)
            *seen = action->value;
        else if (call->outcome == CALL_DONE && action->made_known)
            *seen = action->made;
        else if (call->outcome == CALL_DONE && action->kind == ACTION_DELETE)
            *seen = 0;
        else if (action->saw_known)
            *seen = action->saw;
    }
    pthread_mutex_unlock(&recorder->lock);
}

/* ---- a call ----------------------------------------------------------------------------------------- */

static struct link *connect_client(struct recorder_client *client)
{
    return client->recorder->servers->connect(client->recorder->state, client->number);
}

static bool lose_link(struct recorder_client *client, uint64_t *ended_ns)
{
    return client->recorder->servers->lose(client->recorder->state, client->number, ended_ns);
}

static enum wire_told heed(struct recorder_client *client, enum wire_told told, const char *line)
{
    const struct recorder_servers *servers = client->recorder->servers;

    if (told != WIRE_STRANGE || servers->heed == NULL)
        return told;
    return servers->heed(client->recorder->state, client->number, line);
}

static bool cut_off(struct recorder_client *client, struct call *call)
{
    if (!lose_link(client, &call->ended))
        return false;
    call->outcome = CALL_UNKNOWN;
    for (uint8_t i = 0; i < call->action_count; i++)
        call->actions[i].saw_known = call->actions[i].made_known = false;
    if (changes(call))
        client->calls[client->count++] = *call;
    return true;
}

/*
 * Whoever is sent elsewhere asks again, for nothing was done: it is as if the call had begun only then. A strange reply takes
 * the place of `line`.
 */
static enum wire_told ask_once(struct recorder_client *client, struct call *call, char *line)
{
    const struct call planned = *call;
    enum wire_told told = WIRE_ELSEWHERE;

    while (told == WIRE_ELSEWHERE) {
        struct link *link = connect_client(client);

        if (link == NULL)
            return WIRE_CUT_OFF;
        *call = planned;
        wire_write(&client->recorder->place, call, line);
        if (call->begun == 0)
            call->begun = recorder_now_ns();
        told = link_send(link, line) ? wire_read(link, call, line) : WIRE_CUT_OFF;
        told = heed(client, told, line);
    }
    call->ended = recorder_now_ns();
    return told;
}

/*
 * Under a token until there is an answer, from whichever life or node: it is one call for all that. But a refusal leaves no token
 * behind, so it says nothing of an earlier attempt that is still on its way.
 */
static enum wire_told ask_until_told(struct recorder_client *client, struct call *call, char *line)
{
    struct call planned = *call;
    enum wire_told told = ask_once(client, call, line);
    uint64_t ended_ns = 0;

    while (told == WIRE_CUT_OFF && call->token != 0 && lose_link(client, &ended_ns)) {
        planned.begun = call->begun;
        *call = planned;
        told = ask_once(client, call, line);
    }
    if (told != WIRE_TOLD || call->outcome != CALL_REFUSED || ended_ns <= call->ended)
        return told;
    *call = planned;
    return WIRE_CUT_OFF;
}

static bool record_call(struct recorder_client *client, struct call call)
{
    char line[WIRE_LINE_BYTES];
    enum wire_told told = ask_until_told(client, &call, line);

    if (told == WIRE_CUT_OFF)
        return cut_off(client, &call);
    if (told == WIRE_STRANGE) {
        recorder_break(client->recorder, line);
        return false;
    }
    if (call.actions[0].is_eventual)
        call.begun = 0;
    else
        share(client, &call);
    client->calls[client->count++] = call;
    return true;
}

/* What an eventual get has shown has happened by its end, so the consistent get after it must not be older. */
static bool make_calls(struct recorder_client *client)
{
    struct call call;

    plan_next(client, &call);
    if (test_random(&client->random) % GLANCE_ONE_IN != 0)
        return record_call(client, call);
    call = (struct call){ .client = client->number,
                          .action_count = 1,
                          .actions = { { .kind = ACTION_GET,
                                         .key = call.actions[0].key,
                                         .saw_known = true,
                                         .is_eventual = true } } };
    if (!record_call(client, call))
        return false;
    call.actions[0].is_eventual = false;
    return record_call(client, call);
}

/* As ask_once(). */
static enum wire_told ask_for_all(struct recorder_client *client, struct call *call, struct items *items,
                                  char *line)
{
    const struct recorder *recorder = client->recorder;
    enum wire_told told = WIRE_ELSEWHERE;

    while (told == WIRE_ELSEWHERE) {
        struct link *link = connect_client(client);

        if (link == NULL)
            return WIRE_CUT_OFF;
        wire_write_look(&recorder->place, recorder->plan.key_count, line);
        call->begun = recorder_now_ns();
        told = link_send(link, line) ? wire_read_look(link, items, line) : WIRE_CUT_OFF;
        told = heed(client, told, line);
    }
    call->ended = recorder_now_ns();
    return told;
}

/*
 * All items in one request. A batch is as many reads within the same time. A query has one moment, but only histories with
 * transactions are searched for all keys at once.
 */
static bool look_around(struct recorder_client *client)
{
    const struct plan *plan = &client->recorder->plan;
    bool is_atomic = client->recorder->place.together && plan->transactions;
    struct call call = { .client = client->number };
    char line[WIRE_LINE_BYTES];
    struct items items;
    enum wire_told told = ask_for_all(client, &call, &items, line);
    uint64_t ended_ns;

    if (told == WIRE_CUT_OFF)
        return lose_link(client, &ended_ns);
    if (told == WIRE_STRANGE) {
        recorder_break(client->recorder, line);
        return false;
    }
    for (uint8_t key = 0; key < plan->key_count; key++) {
        call.actions[call.action_count++] =
            (struct action){ .kind = ACTION_GET, .key = key, .saw_known = true, .saw = items.values[key] };
        if (is_atomic && key + 1 < plan->key_count)
            continue;
        client->calls[client->count++] = call;
        call.action_count = 0;
    }
    return true;
}

static void rest(struct recorder_client *client)
{
    if (client->recorder->rest_us > 0)
        usleep((useconds_t)(test_random(&client->random) % client->recorder->rest_us));
}

static void *act(void *arg)
{
    struct recorder_client *client = arg;
    bool goes_on = true;

    for (; goes_on && client->count < client->wanted; rest(client))
        goes_on = test_random(&client->random) % LOOK_ONE_IN == 0 ? look_around(client) : make_calls(client);
    return NULL;
}

/* ---- a history -------------------------------------------------------------------------------------- */

static void prepare(struct recorder *recorder, const struct plan *plan, unsigned calls)
{
    recorder->plan = *plan;
    recorder->place.history++;
    recorder->place.together = recorder->place.history % 2 == 0;
    recorder->put = 0;
    recorder->seen = (struct items){ 0 };
    recorder->asked = 0;
    for (uint8_t i = 0; i < HISTORY_CLIENTS_MAX; i++) {
        struct recorder_client *client = &recorder->clients[i];

        client->count = 0;
        client->wanted = calls;
        client->random = test_random(&recorder->random);
    }
}

void recorder_begin(struct recorder *recorder, const struct plan *plan, unsigned calls)
{
    prepare(recorder, plan, calls);
    for (; recorder->started < HISTORY_CLIENTS_MAX; recorder->started++) {
        struct recorder_client *client = &recorder->clients[recorder->started];

        if (pthread_create(&client->thread, NULL, act, client) != 0) {
            recorder_break(recorder, "not enough threads");
            return;
        }
    }
}

bool recorder_await(struct recorder *recorder, size_t requests)
{
    bool broken;

    pthread_mutex_lock(&recorder->lock);
    while (recorder->asked < requests && !recorder->broken)
        pthread_cond_wait(&recorder->changed, &recorder->lock);
    broken = recorder->broken;
    pthread_mutex_unlock(&recorder->lock);
    return !broken;
}

static void gather(struct recorder *recorder, struct history *out)
{
    out->count = 0;
    out->key_count = recorder->plan.key_count;
    for (uint8_t i = 0; i < HISTORY_CLIENTS_MAX; i++) {
        struct recorder_client *client = &recorder->clients[i];

        memcpy(&out->calls[out->count], client->calls, client->count * sizeof client->calls[0]);
        out->count += client->count;
    }
    history_sort(out);
}

bool recorder_end(struct recorder *recorder, struct history *out)
{
    while (recorder->started > 0)
        pthread_join(recorder->clients[--recorder->started].thread, NULL);
    gather(recorder, out);
    return !recorder->broken;
}

/* ---- beginning and end ------------------------------------------------------------------------------ */

bool recorder_init(struct recorder *recorder, const struct recorder_servers *servers, void *state,
                   unsigned first, uint64_t random)
{
    *recorder =
        (struct recorder){ .servers = servers, .state = state, .place.history = first, .random = random };
    pthread_mutex_init(&recorder->lock, NULL);
    pthread_cond_init(&recorder->changed, NULL);
    recorder->clients = calloc(HISTORY_CLIENTS_MAX, sizeof *recorder->clients);
    for (uint8_t i = 0; i < HISTORY_CLIENTS_MAX && recorder->clients != NULL; i++) {
        recorder->clients[i].recorder = recorder;
        recorder->clients[i].number = i;
    }
    return recorder->clients != NULL;
}

void recorder_deinit(struct recorder *recorder)
{
    free(recorder->clients);
    pthread_mutex_destroy(&recorder->lock);
    pthread_cond_destroy(&recorder->changed);
}
