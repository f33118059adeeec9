/* SPDX-License-Identifier: MIT */
#include "daemon/cache/internal.h"

#include <stdlib.h>

int pl_cache_thread_new(struct pl_cache *cache, void (*wake)(void *state), void *state,
                        struct pl_cache_thread **out)
{
    struct pl_cache_thread *thread = malloc(sizeof *thread);

    if (thread == NULL)
        return PL_ENOMEM;
    *thread = (struct pl_cache_thread){ .cache = cache, .wake = wake, .state = state };
    pthread_mutex_init(&thread->lock, NULL);
    pthread_mutex_lock(&cache->threads_lock);
    thread->next = cache->threads;
    cache->threads = thread;
    pthread_mutex_unlock(&cache->threads_lock);
    *out = thread;
    return 0;
}

static void add_counters(struct pl_cache_metrics *to, const struct pl_cache_thread *thread)
{
#define ADD(name, grows, description) to->name += atomic_load(&thread->counters.name);
    PL_CACHE_METRIC_MAP(ADD)
#undef ADD
}

void pl_cache_thread_free(struct pl_cache_thread *thread)
{
    struct pl_cache_thread **at;

    if (thread == NULL)
        return;
    pthread_mutex_lock(&thread->cache->threads_lock);
    for (at = &thread->cache->threads; *at != thread;)
        at = &(*at)->next;
    *at = thread->next;
    add_counters(&thread->cache->of_past_threads, thread);
    pthread_mutex_unlock(&thread->cache->threads_lock);
    pthread_mutex_destroy(&thread->lock);
    free(thread);
}

/* The lock keeps the thread from taking the waiter and ending before it is woken. */
void pl_cache_answer(struct pl_cache_waiter *waiter, const struct pl_cache_value *value)
{
    struct pl_cache_thread *thread = waiter->thread;

    waiter->value = value;
    pthread_mutex_lock(&thread->lock);
    waiter->next = atomic_exchange(&thread->answered, waiter);
    if (waiter->next == NULL)
        thread->wake(thread->state);
    pthread_mutex_unlock(&thread->lock);
}

void pl_cache_deliver(struct pl_cache_thread *thread)
{
    struct pl_cache_waiter *waiter, *next, *oldest = NULL;

    if (atomic_load(&thread->answered) == NULL)
        return;
    pthread_mutex_lock(&thread->lock);
    waiter = atomic_exchange(&thread->answered, NULL);
    pthread_mutex_unlock(&thread->lock);
    for (; waiter != NULL; waiter = next) {
        next = waiter->next;
        waiter->next = oldest;
        oldest = waiter;
    }
    for (waiter = oldest; waiter != NULL; waiter = next) {
        next = waiter->next;
        waiter->done(waiter, waiter->value);
    }
}

/* ---- metrics ---- */

void pl_cache_count_passed(struct pl_cache_thread *thread)
{
    pl_cache_count(&thread->counters.passed);
}

void pl_cache_count_origin_error(struct pl_cache_thread *thread)
{
    pl_cache_count(&thread->counters.origin_errors);
}

void pl_cache_measure(struct pl_cache *cache, uint64_t now_ns, struct pl_cache_metrics *out)
{
    pthread_mutex_lock(&cache->threads_lock);
    *out = cache->of_past_threads;
    for (const struct pl_cache_thread *thread = cache->threads; thread != NULL; thread = thread->next)
        add_counters(out, thread);
    pthread_mutex_unlock(&cache->threads_lock);
    for (struct pl_stripe *stripe = cache->stripes; stripe < cache->stripes + cache->stripe_count; stripe++) {
        pthread_mutex_lock(&stripe->lock);
        out->invalidated += stripe->invalidated;
        out->evicted += stripe->evicted;
        out->entries += stripe->stored_count;
        out->bytes += pl_stripe_bytes(stripe);
        pthread_mutex_unlock(&stripe->lock);
    }
    if (cache->watch == NULL)
        return;
    out->gaps = pl_cache_watch_gaps(cache->watch);
    for (uint32_t i = 0; i < atomic_load(&cache->leases.partition_count); i++)
        out->partitions_without_lease += now_ns >= atomic_load(&cache->leases.partitions[i].until_ns);
}

bool pl_cache_has_lease(const struct pl_cache *cache, uint64_t now_ns)
{
    for (uint32_t i = 0; cache->watch != NULL && i < atomic_load(&cache->leases.partition_count); i++)
        if (now_ns < atomic_load(&cache->leases.partitions[i].until_ns))
            return true;
    return false;
}
