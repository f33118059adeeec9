/* SPDX-License-Identifier: MIT */
#include "node/replica/fetcher.h"

#include "base/sleeper.h"
#include "node/router/parking.h"

#include <stdatomic.h>
#include <stdlib.h>

struct pl_fetcher {
    struct pl_reader *reader;
    void (*fetched)(void *state, struct pl_operation *first);
    void *state;
    pthread_t thread;
    atomic_uint_fast64_t count; /* of operations */

    pthread_mutex_t lock; /* of everything below */
    struct pl_sleeper sleeper;
    struct pl_operation_queue queue;
    bool stops;
};

/* Fetch for as many operations as fit into one round, and give those back. Returns the others. */
static struct pl_operation *fetch_some(struct pl_fetcher *fetcher, struct pl_operation *first)
{
    struct pl_store_range ranges[PL_STORE_FETCH_MAX];
    struct pl_operation *last = first, *rest = first;
    struct pl_txn *txn;
    size_t count = 0;

    for (; rest != NULL && count + rest->parked->range_count <= PL_STORE_FETCH_MAX; rest = rest->next) {
        memcpy(ranges + count, rest->parked->ranges, rest->parked->range_count * sizeof ranges[0]);
        count += rest->parked->range_count;
        last = rest;
        atomic_fetch_add_explicit(&fetcher->count, 1, memory_order_relaxed);
    }
    if (pl_reader_renew(fetcher->reader, &txn) == 0)
        pl_txn_fetch(txn, ranges, count);
    pl_reader_reset(fetcher->reader);
    last->next = NULL;
    fetcher->fetched(fetcher->state, first);
    return rest;
}

/* NULL: it is time to stop. */
static struct pl_operation *take_all(struct pl_fetcher *fetcher)
{
    struct pl_operation *first;

    pthread_mutex_lock(&fetcher->lock);
    while (fetcher->queue.first == NULL && !fetcher->stops)
        pl_sleeper_sleep(&fetcher->sleeper, &fetcher->lock, NULL);
    first = pl_operation_queue_take_all(&fetcher->queue);
    pthread_mutex_unlock(&fetcher->lock);
    return first;
}

static void *fetch(void *arg)
{
    struct pl_operation *first;

    while ((first = take_all(arg)) != NULL)
        while (first != NULL)
            first = fetch_some(arg, first);
    return NULL;
}

static void free_fetcher(struct pl_fetcher *fetcher)
{
    pl_reader_close(fetcher->reader);
    pl_sleeper_deinit(&fetcher->sleeper);
    pthread_mutex_destroy(&fetcher->lock);
    free(fetcher);
}

int pl_fetcher_start(struct pl_store *store, void (*fetched)(void *state, struct pl_operation *first),
                     void *state, struct pl_fetcher **out)
{
    struct pl_fetcher *fetcher = malloc(sizeof *fetcher);
    int rc;

    if (fetcher == NULL)
        return PL_ENOMEM;
    *fetcher = (struct pl_fetcher){ .fetched = fetched, .state = state };
    pthread_mutex_init(&fetcher->lock, NULL);
    pl_sleeper_init(&fetcher->sleeper);
    rc = pl_reader_open(store, &fetcher->reader);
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

uint64_t pl_fetcher_count(struct pl_fetcher *fetcher)
{
    return fetcher == NULL ? 0 : atomic_load_explicit(&fetcher->count, memory_order_relaxed);
}
