/* SPDX-License-Identifier: MIT */
#include "node/replica/cold_loader.h"

#include "base/machine.h"
#include "base/sleeper.h"
#include "node/router/cold_queue.h"

#include <stdatomic.h>
#include <stdlib.h>

enum { STEPS_MAX = 8 }; /* of rehearsals, before it looks for new operations again */

struct pl_cold_loader {
    struct pl_snapshot *snapshot;
    uint32_t partition_count;
    void (*loaded)(void *state, struct pl_operation *first);
    void *state;
    pthread_t thread;
    atomic_uint_fast64_t count;           /* of operations */
    struct pl_operation_queue rehearsing; /* in the order in which their reads were started */
    atomic_bool stops;                    /* set under the lock */

    pthread_mutex_t lock; /* of everything below */
    struct pl_sleeper sleeper;
    struct pl_operation_queue queue;
};

/* False: it is complete, or `cold->rc` says why it has been given up. */
static bool rehearse(struct pl_cold_loader *loader, struct pl_operation *op)
{
    struct pl_cold_state *cold = op->cold;

    if (atomic_load(&loader->stops) || (op->is_abandoned != NULL && atomic_load(op->is_abandoned)))
        cold->rc = PL_ECLOSED;
    else if (pl_machine_uptime_ms() > cold->deadline_ms)
        cold->rc = PL_EOVERLOAD;
    return cold->rc == 0 && pl_snapshot_is_renewed(loader->snapshot) &&
           pl_rehearsal_load(loader->snapshot, loader->partition_count, op, cold->rehearsal);
}

/* Load the ranges of as many new operations as fit into one round, and begin their rehearsals. Returns the other operations. */
static struct pl_operation *load_some(struct pl_cold_loader *loader, struct pl_operation *op)
{
    struct pl_store_range ranges[PL_STORE_LOAD_MAX];
    struct pl_operation_queue done = { 0 };
    size_t count = 0;

    (void)pl_snapshot_renew(loader->snapshot);
    for (struct pl_operation *next; op != NULL && count + op->cold->range_count <= PL_STORE_LOAD_MAX;
         op = next) {
        next = op->next;
        memcpy(ranges + count, op->cold->ranges, op->cold->range_count * sizeof ranges[0]);
        count += op->cold->range_count;
        atomic_fetch_add_explicit(&loader->count, 1, memory_order_relaxed);
        pl_operation_queue_push(
            op->cold->rehearsal != NULL && rehearse(loader, op) ? &loader->rehearsing : &done, op);
    }
    if (count > 0 && pl_snapshot_is_renewed(loader->snapshot))
        pl_snapshot_load(loader->snapshot, ranges, count);
    pl_snapshot_reset(loader->snapshot);
    if (done.first != NULL)
        loader->loaded(loader->state, done.first);
    return op;
}

/* Each step may wait for the disk, so it has a snapshot of its own, and what is complete goes back at once. */
static void go_on_rehearsing(struct pl_cold_loader *loader)
{
    for (int i = 0; i < STEPS_MAX && loader->rehearsing.first != NULL; i++) {
        struct pl_operation *op = pl_operation_queue_pop(&loader->rehearsing);
        bool goes_on;

        (void)pl_snapshot_renew(loader->snapshot);
        goes_on = rehearse(loader, op);
        pl_snapshot_reset(loader->snapshot);
        op->next = NULL;
        if (goes_on)
            pl_operation_queue_push(&loader->rehearsing, op);
        else
            loader->loaded(loader->state, op);
    }
}

/* It sleeps only if no rehearsal is under way. */
static struct pl_operation *take_all(struct pl_cold_loader *loader)
{
    struct pl_operation *first;

    pthread_mutex_lock(&loader->lock);
    while (loader->queue.first == NULL && loader->rehearsing.first == NULL && !loader->stops)
        pl_sleeper_sleep(&loader->sleeper, &loader->lock, NULL);
    first = pl_operation_queue_take_all(&loader->queue);
    pthread_mutex_unlock(&loader->lock);
    return first;
}

static void *load(void *arg)
{
    struct pl_cold_loader *loader = arg;
    struct pl_operation *first;

    while ((first = take_all(loader)) != NULL || loader->rehearsing.first != NULL) {
        while (first != NULL)
            first = load_some(loader, first);
        go_on_rehearsing(loader);
    }
    return NULL;
}

static void free_loader(struct pl_cold_loader *loader)
{
    pl_snapshot_close(loader->snapshot);
    pl_sleeper_deinit(&loader->sleeper);
    pthread_mutex_destroy(&loader->lock);
    free(loader);
}

int pl_cold_loader_start(struct pl_state *replica_state, uint32_t partition_count,
                         void (*loaded)(void *state, struct pl_operation *first), void *state,
                         struct pl_cold_loader **out)
{
    struct pl_cold_loader *loader = malloc(sizeof *loader);
    int rc;

    if (loader == NULL)
        return PL_ENOMEM;
    *loader = (struct pl_cold_loader){ .partition_count = partition_count, .loaded = loaded, .state = state };
    pthread_mutex_init(&loader->lock, NULL);
    pl_sleeper_init(&loader->sleeper);
    rc = pl_snapshot_open(replica_state, &loader->snapshot);
    if (rc == 0 && pthread_create(&loader->thread, NULL, load, loader) != 0)
        rc = PL_ENOMEM;
    if (rc != 0) {
        free_loader(loader);
        return rc;
    }
    pthread_setname_np(loader->thread, "pl-load");
    *out = loader;
    return 0;
}

void pl_cold_loader_stop(struct pl_cold_loader *loader)
{
    if (loader == NULL)
        return;
    pthread_mutex_lock(&loader->lock);
    loader->stops = true;
    pl_sleeper_unlock_and_wake(&loader->sleeper, &loader->lock);
    pthread_join(loader->thread, NULL);
    free_loader(loader);
}

void pl_cold_loader_submit(struct pl_cold_loader *loader, struct pl_operation *first,
                           struct pl_operation *last)
{
    pthread_mutex_lock(&loader->lock);
    pl_operation_queue_append(&loader->queue, first, last);
    pl_sleeper_unlock_and_wake(&loader->sleeper, &loader->lock);
}

void pl_cold_loader_count_other(struct pl_cold_loader *loader)
{
    if (loader != NULL)
        atomic_fetch_add_explicit(&loader->count, 1, memory_order_relaxed);
}

uint64_t pl_cold_loader_count(struct pl_cold_loader *loader)
{
    return loader == NULL ? 0 : atomic_load_explicit(&loader->count, memory_order_relaxed);
}
