/* SPDX-License-Identifier: MIT */
#include "node/worker/relay.h"

#include "base/timed_wait.h"

void pl_relay_init(struct pl_relay *relay)
{
    pthread_mutex_init(&relay->lock, NULL);
}

void pl_relay_deinit(struct pl_relay *relay)
{
    pthread_mutex_destroy(&relay->lock);
}

static bool enqueue(struct pl_relay *relay, struct pl_relay_request *request)
{
    bool is_open;

    pthread_mutex_lock(&relay->lock);
    is_open = relay->wake != NULL;
    if (is_open) {
        request->next = relay->queued;
        relay->queued = request;
        atomic_store(&relay->is_filled, true);
        relay->wake(relay->state);
    }
    pthread_mutex_unlock(&relay->lock);
    return is_open;
}

void pl_relay_post(struct pl_relay *relay, struct pl_relay_request *request)
{
    sem_init(&request->finished, 0, 0);
    if (pl_operation_kind(request->op->name) == PL_OPERATION_READ)
        atomic_fetch_add(&relay->read_count, 1);
    if (enqueue(relay, request))
        return;
    pl_operation_fail(request->op, PL_ECLOSED, NULL);
    pl_relay_finish(request);
}

bool pl_relay_poll(struct pl_relay_request *request, uint64_t time_ns)
{
    struct timespec until = pl_timed_wait_end(time_ns);

    if (sem_clockwait(&request->finished, CLOCK_MONOTONIC, &until) != 0)
        return false;
    sem_post(&request->finished);
    return true;
}

void pl_relay_wait(struct pl_relay_request *request)
{
    while (sem_wait(&request->finished) != 0)
        continue; /* a signal */
    sem_destroy(&request->finished);
}

void pl_relay_listen(struct pl_relay *relay, void (*wake)(void *state), void *state)
{
    pthread_mutex_lock(&relay->lock);
    relay->wake = wake;
    relay->state = state;
    pthread_mutex_unlock(&relay->lock);
}

struct pl_relay_request *pl_relay_take(struct pl_relay *relay)
{
    struct pl_relay_request *first;

    if (!atomic_load(&relay->is_filled))
        return NULL;
    pthread_mutex_lock(&relay->lock);
    first = relay->queued;
    relay->queued = NULL;
    atomic_store(&relay->is_filled, false);
    pthread_mutex_unlock(&relay->lock);
    return first;
}

void pl_relay_finish(struct pl_relay_request *request)
{
    sem_post(&request->finished);
}
