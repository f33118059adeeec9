/* SPDX-License-Identifier: MIT */
#include "node/replica/fetcher.h"

#include "base/machine.h"
#include "base/sleeper.h"
#include "node/router/parking.h"

#include <stdatomic.h>
#include <stdlib.h>

enum { STEPS_MAX = 8 }; /* of rehearsals, before it looks for new operations again */

struct pl_fetcher {
    struct pl_snapshot *snapshot;
    uint32_t partition_count;
    void (*fetched)(void *state, struct pl_operation *first);
    void *state;
    pthread_t thread;
    atomic_uint_fast64_t count;           /* of operations */
    struct pl_operation_queue rehearsing; /* in the order in which their reads were started */
    atomic_bool stops;                    /* set under the lock */

    pthread_mutex_t lock; /* of everything below */
    struct pl_sleeper sleeper;
    struct pl_operation_queue queue;
};

/* False: it is complete, or `parked->rc` says why it has been given up. */
static bool rehearse(struct pl_fetcher *fetcher, struct pl_operation *op)
{
    struct pl_parked *parked = op->parked;

    if (atomic_load(&fetcher->stops) || (op->is_abandoned != NULL && atomic_load(op->is_abandoned)))
        parked->rc = PL_ECLOSED;
    else if (pl_machine_uptime_ms() > parked->deadline_ms)
        parked->rc = PL_EOVERLOAD;
    return parked->rc == 0 && pl_snapshot_is_renewed(fetcher->snapshot) &&
           pl_rehearsal_fetch(fetcher->snapshot, fetcher->partition_count, op, parked->rehearsal);
}

/* Fetch the ranges of as many new operations as fit into one round, and begin their rehearsals. Returns the other operations. */
static struct pl_operation *fetch_some(struct pl_fetcher *fetcher, struct pl_operation *op)
{
    struct pl_store_range ranges[PL_STORE_FETCH_MAX];
    struct pl_operation_queue done = { 0 };
    size_t count = 0;

    (void)pl_snapshot_renew(fetcher->snapshot);
    for (struct pl_operation *next; op != NULL && count + op->parked->range_count <= PL_STORE_FETCH_MAX;
         op = next) {
        next = op->next;
        memcpy(ranges + count, op->parked->ranges, op->parked->range_count * sizeof ranges[0]);
        count += op->parked->range_count;
        atomic_fetch_add_explicit(&fetcher->count, 1, memory_order_relaxed);
        pl_operation_queue_push(
            op->parked->rehearsal != NULL && rehearse(fetcher, op) ? &fetcher->rehearsing : &done, op);
    }
    if (count > 0 && pl_snapshot_is_renewed(fetcher->snapshot))
        pl_snapshot_fetch(fetcher->snapshot, ranges, count);
    pl_snapshot_reset(fetcher->snapshot);
    if (done.first != NULL)
        fetcher->fetched(fetcher->state, done.first);
    return op;
}

/* Each step may wait for the disk, so it has a snapshot of its own, and what is complete goes back at once. */
static void go_on_rehearsing(struct pl_fetcher *fetcher)
{
    for (int i = 0; i < STEPS_MAX && fetcher->rehearsing.first != NULL; i++) {
        struct pl_operation *op = pl_operation_queue_pop(&fetcher->rehearsing);
        bool goes_on;

        (void)pl_snapshot_renew(fetcher->snapshot);
        goes_on = rehearse(fetcher, op);
        pl_snapshot_reset(fetcher->snapshot);
        op->next = NULL;
        if (goes_on)
            pl_operation_queue_push(&fetcher->rehearsing, op);
        else
            fetcher->fetched(fetcher->state, op);
    }
}

/* It sleeps only if no rehearsal is under way. */
static struct pl_operation *take_all(struct pl_fetcher *fetcher)
{
    struct pl_operation *first;

    pthread_mutex_lock(&fetcher->lock);
    while (fetcher->queue.first == NULL && fetcher->rehearsing.first == NULL && !fetcher->stops)
        pl_sleeper_sleep(&fetcher->sleeper, &fetcher->lock, NULL);
    first = pl_operation_queue_take_all(&fetcher->queue);
    pthread_mutex_unlock(&fetcher->lock);
    return first;
}

static void *fetch(void *arg)
{
    struct pl_fetcher *fetcher = arg;
    struct pl_operation *first;

    while ((first = take_all(fetcher)) != NULL || fetcher->rehearsing.first != NULL) {
        while (first != NULL)
            first = fetch_some(fetcher, first);
        go_on_rehearsing(fetcher);
    }
    return NULL;
}

static void free_fetcher(struct pl_fetcher *fetcher)
{
    pl_snapshot_close(fetcher->snapshot);
    pl_sleeper_deinit(&fetcher->sleeper);
    pthread_mutex_destroy(&fetcher->lock);
    free(fetcher);
}

int pl_fetcher_start(struct pl_state *replica_state, uint32_t partition_count,
                     void (*fetched)(void *state, struct pl_operation *first), void *state,
                     struct pl_fetcher **out)
{
    struct pl_fetcher *fetcher = malloc(sizeof *fetcher);
    int rc;

    if (fetcher == NULL)
        return PL_ENOMEM;
    *fetcher = (struct pl_fetcher){ .partition_count = partition_count, .fetched = fetched, .state = state };
    pthread_mutex_init(&fetcher->lock, NULL);
    pl_sleeper_init(&fetcher->sleeper);
    rc = pl_snapshot_open(replica_state, &fetcher->snapshot);
    if (rc == 0 && pthread_create(&fetcher->thread, NULL, fetch, fetcher) != 0)
        rc = PL_ENOMEM;
    if (rc != 0) {
        free_fetcher(fetcher);
        return rc;
    }
    pthread_setname_np(fetcher->thread, "pl-fetch");
    *out = fetcher;
    return 0;
}

void pl_fetcher_stop(struct pl_fetcher *fetcher)
{
    if (fetcher == NULL)
        return;
    pthread_mutex_lock(&fetcher->lock);
    fetcher->stops = true;
    pl_sleeper_unlock_and_wake(&fetcher->sleeper, &fetcher->lock);
    pthread_join(fetcher->thread, NULL);
    free_fetcher(fetcher);
}

void pl_fetcher_submit(struct pl_fetcher *fetcher, struct pl_operation *first, struct pl_operation *last)
{
    pthread_mutex_lock(&fetcher->lock);
    pl_operation_queue_append(&fetcher->queue, first, last);
    pl_sleeper_unlock_and_wake(&fetcher->sleeper, &fetcher->lock);
}

void pl_fetcher_count_other(struct pl_fetcher *fetcher)
{
    if (fetcher != NULL)
        atomic_fetch_add_explicit(&fetcher->count, 1, memory_order_relaxed);
}

uint64_t pl_fetcher_count(struct pl_fetcher *fetcher)
{
    return fetcher == NULL ? 0 : atomic_load_explicit(&fetcher->count, memory_order_relaxed);
}
