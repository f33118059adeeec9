/* SPDX-License-Identifier: MIT */
#include "daemon/membership/digest_service.h"

#include "base/timed_wait.h"
#include "daemon/membership/roll_call.h"

#include <stdlib.h>

enum {
    HEAD_BYTES = 26,
    READERS_MAX = 3, /* of one replica: each takes one of the store's spare readers */
};

/* A request that is being served. */
struct pl_digest_reader {
    struct pl_digest_reader *next;
    struct pl_digest_service *service;
    struct pl_node *node;
    struct pl_peers *peers;
    uint16_t from;
    uint64_t number;
    struct pl_digest_request request;
};

void pl_digest_service_init(struct pl_digest_service *service)
{
    struct pl_random random = pl_random_system();

    pthread_mutex_init(&service->lock, NULL);
    pl_timed_wait_cond_init(&service->changed);
    service->last_number = pl_random_next(&random); /* an answer to an earlier run may still arrive */
}

void pl_digest_service_deinit(struct pl_digest_service *service)
{
    pthread_cond_destroy(&service->changed);
    pthread_mutex_destroy(&service->lock);
}

void pl_digest_service_stop(struct pl_digest_service *service)
{
    pthread_mutex_lock(&service->lock);
    service->is_stopped = true;
    pthread_cond_broadcast(&service->changed);
    while (service->thread_count > 0)
        pthread_cond_wait(&service->changed, &service->lock);
    pthread_mutex_unlock(&service->lock);
}

/* `payload` has its head, and room for the key. A frame that finds no memory is lost like any other. */
static void post(struct pl_peers *peers, uint16_t to, char *payload, const struct pl_key *key)
{
    memcpy(payload + HEAD_BYTES, key->bytes, key->len);
    (void)pl_peers_post(peers, to, PL_FRAME_ROLL_CALL, 0, pl_bytes(payload, HEAD_BYTES + key->len));
}

static void read_key(struct pl_bytes payload, struct pl_key *out)
{
    out->len = (uint16_t)(payload.len - HEAD_BYTES);
    memcpy(out->bytes, payload.data + HEAD_BYTES, out->len);
}

/* ---- answers ------------------------------------------------------------------------------------------ */

static void take_answer(struct pl_digest_service *service, uint16_t from, uint64_t number,
                        const struct pl_digest_answer *answer)
{
    struct pl_digest_round *round;

    pthread_mutex_lock(&service->lock);
    for (round = service->rounds; round != NULL && round->number != number;)
        round = round->next;
    for (uint32_t i = 0; round != NULL && i < round->count; i++)
        if (round->calls[i].node == from && !round->calls[i].is_over) {
            round->calls[i].answer = *answer;
            round->calls[i].is_over = true;
        }
    pthread_cond_broadcast(&service->changed);
    pthread_mutex_unlock(&service->lock);
}

static void send_answer(const struct pl_digest_reader *reader, const struct pl_digest_answer *answer)
{
    char payload[HEAD_BYTES + PL_KEY_BYTES_MAX] = { PL_ROLL_CALL_DIGEST };

    if (reader->from == pl_node_facts(reader->node)->node) {
        take_answer(reader->service, reader->from, reader->number, answer);
        return;
    }
    pl_put_le64(payload + 1, reader->number);
    payload[9] = (char)answer->status;
    pl_put_le64(payload + 10, answer->entry);
    pl_put_le64(payload + 18, answer->digest);
    post(reader->peers, reader->from, payload, &answer->next);
}

static void hear_answer(struct pl_digest_service *service, uint16_t from, struct pl_bytes payload)
{
    uint8_t status = (uint8_t)payload.data[9];
    struct pl_digest_answer answer = { .status = status < PL_DIGEST_STATUSES ? status : PL_DIGEST_SILENT,
                                       .entry = pl_get_le64(payload.data + 10),
                                       .digest = pl_get_le64(payload.data + 18) };

    read_key(payload, &answer.next);
    take_answer(service, from, pl_get_le64(payload.data + 1), &answer);
}

/* ---- serving ------------------------------------------------------------------------------------------ */

static void *run_reader(void *arg)
{
    struct pl_digest_reader *reader = arg, **at;
    struct pl_digest_service *service = reader->service;
    struct pl_digest_answer answer;

    pl_digest_serve(reader->node, &reader->request, &answer);
    pthread_mutex_lock(&service->lock);
    for (at = &service->readers; *at != reader;)
        at = &(*at)->next;
    *at = reader->next;
    pthread_mutex_unlock(&service->lock);
    send_answer(reader, &answer);
    free(reader);

    pthread_mutex_lock(&service->lock);
    service->thread_count--;
    pthread_cond_broadcast(&service->changed);
    pthread_mutex_unlock(&service->lock);
    return NULL;
}

/* Under the lock. */
static bool has_room(const struct pl_digest_service *service, uint16_t group)
{
    uint32_t count = 0;

    for (const struct pl_digest_reader *reader = service->readers; reader != NULL; reader = reader->next)
        count += reader->request.group == group;
    return !service->is_stopped && count < READERS_MAX &&
           service->thread_count < READERS_MAX * PL_RING_HELD_MAX;
}

static bool start_reader(const struct pl_digest_reader *asked)
{
    struct pl_digest_service *service = asked->service;
    struct pl_digest_reader *reader = malloc(sizeof *reader);
    pthread_t thread;
    bool is_started;

    if (reader == NULL)
        return false;
    *reader = *asked;
    pthread_mutex_lock(&service->lock);
    is_started = has_room(service, asked->request.group) &&
                 pl_driver_thread(&thread, "pl-digest", run_reader, reader) == 0;
    if (is_started) {
        pthread_detach(thread);
        reader->next = service->readers;
        service->readers = reader;
        service->thread_count++;
    }
    pthread_mutex_unlock(&service->lock);
    if (!is_started)
        free(reader);
    return is_started;
}

static bool is_being_served(const struct pl_digest_reader *asked)
{
    const struct pl_digest_reader *reader;

    pthread_mutex_lock(&asked->service->lock);
    reader = asked->service->readers;
    while (reader != NULL && (reader->from != asked->from || reader->number != asked->number))
        reader = reader->next;
    pthread_mutex_unlock(&asked->service->lock);
    return reader != NULL;
}

static void serve(const struct pl_digest_reader *asked)
{
    struct pl_digest_answer answer = { .status = PL_DIGEST_BUSY };

    if (asked->request.action != PL_DIGEST_READ)
        pl_digest_serve(asked->node, &asked->request, &answer);
    else if (is_being_served(asked) || start_reader(asked))
        return;
    send_answer(asked, &answer);
}

bool pl_digest_service_hear(struct pl_digest_service *service, struct pl_node *node, struct pl_peers *peers,
                            uint16_t from, struct pl_bytes payload)
{
    struct pl_digest_reader asked = { .service = service, .node = node, .peers = peers, .from = from };
    int kind = payload.len < HEAD_BYTES || payload.len > HEAD_BYTES + PL_KEY_BYTES_MAX ? -1 : payload.data[0];

    if (kind == PL_ROLL_CALL_DIGEST)
        hear_answer(service, from, payload);
    if (kind != PL_ROLL_CALL_DIGEST_REQUEST || (uint8_t)payload.data[9] >= PL_DIGEST_ACTIONS)
        return kind == PL_ROLL_CALL_DIGEST;
    asked.number = pl_get_le64(payload.data + 1);
    asked.request = (struct pl_digest_request){ .action = (uint8_t)payload.data[9],
                                                .entry = pl_get_le64(payload.data + 10),
                                                .group = pl_get_le16(payload.data + 18),
                                                .replica = pl_get_le16(payload.data + 20),
                                                .bytes = pl_get_le32(payload.data + 22) };
    read_key(payload, &asked.request.from);
    serve(&asked);
    return true;
}

/* ---- asking ------------------------------------------------------------------------------------------- */

static void send_request(const struct pl_digest_reader *asked, uint16_t to)
{
    const struct pl_digest_request *request = &asked->request;
    char payload[HEAD_BYTES + PL_KEY_BYTES_MAX] = { PL_ROLL_CALL_DIGEST_REQUEST };

    pl_put_le64(payload + 1, asked->number);
    payload[9] = (char)request->action;
    pl_put_le64(payload + 10, request->entry);
    pl_put_le16(payload + 18, request->group);
    pl_put_le16(payload + 20, request->replica);
    pl_put_le32(payload + 22, request->bytes);
    post(asked->peers, to, payload, &request->from);
}

static bool is_over(struct pl_digest_service *service, const struct pl_digest_call *call)
{
    bool result;

    pthread_mutex_lock(&service->lock);
    result = call->is_over;
    pthread_mutex_unlock(&service->lock);
    return result;
}

void pl_digest_round_repeat(struct pl_digest_service *service, struct pl_node *node, struct pl_peers *peers,
                            struct pl_digest_round *round)
{
    struct pl_digest_reader asked = { .service = service,
                                      .node = node,
                                      .peers = peers,
                                      .from = pl_node_facts(node)->node,
                                      .number = round->number,
                                      .request = round->request };

    for (const struct pl_digest_call *call = round->calls; call < round->calls + round->count; call++) {
        if (is_over(service, call))
            continue;
        asked.request.replica = call->replica;
        if (call->node == asked.from)
            serve(&asked);
        else
            send_request(&asked, call->node);
    }
}

void pl_digest_round_begin(struct pl_digest_service *service, struct pl_node *node, struct pl_peers *peers,
                           struct pl_digest_round *round)
{
    pthread_mutex_lock(&service->lock);
    round->number = ++service->last_number;
    round->next = service->rounds;
    service->rounds = round;
    pthread_mutex_unlock(&service->lock);
    pl_digest_round_repeat(service, node, peers, round);
}

/* Under the lock. */
static int check_round(const struct pl_digest_service *service, const struct pl_digest_round *round)
{
    if (service->is_stopped)
        return PL_ECLOSED;
    for (uint32_t i = 0; i < round->count; i++)
        if (!round->calls[i].is_over)
            return PL_EINUSE;
    return 0;
}

int pl_digest_round_wait(struct pl_digest_service *service, struct pl_digest_round *round, uint32_t ms)
{
    struct timespec until = pl_timed_wait_end(ms * PL_MS_NS);
    int rc;

    pthread_mutex_lock(&service->lock);
    while ((rc = check_round(service, round)) == PL_EINUSE &&
           pthread_cond_timedwait(&service->changed, &service->lock, &until) == 0)
        continue;
    pthread_mutex_unlock(&service->lock);
    return rc;
}

void pl_digest_round_give_up(struct pl_digest_service *service, struct pl_digest_call *call)
{
    pthread_mutex_lock(&service->lock);
    call->is_over = true;
    pthread_mutex_unlock(&service->lock);
}

void pl_digest_round_end(struct pl_digest_service *service, struct pl_digest_round *round)
{
    struct pl_digest_round **at = &service->rounds;

    pthread_mutex_lock(&service->lock);
    while (*at != round)
        at = &(*at)->next;
    *at = round->next;
    pthread_mutex_unlock(&service->lock);
}
