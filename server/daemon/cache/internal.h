/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_CACHE_INTERNAL_H
#define PL_DAEMON_CACHE_INTERNAL_H

#include "daemon/cache/leases.h"
#include "daemon/cache/stripe.h"

/** What the files of this folder share. */
enum { PL_CACHE_TABLE_SLOTS = 1024, PL_CACHE_UNSETTLED_SLOTS = 32768, PL_CACHE_NS_PER_MS = 1000000 };

/** A way to void many entries at once. An entry notes the sum of its generations when its fill begins, and they only grow. */
struct pl_cache_generation {
    atomic_uint_fast64_t number;
    atomic_uint_fast64_t unsettled_ns; /* without WATCH: what is filled before this time expires then */
};

struct pl_cache {
    struct pl_cache_options options;
    struct pl_stripe *stripes;
    uint32_t stripe_count;        /* a power of two */
    struct pl_cache_watch *watch; /* NULL without WATCH */
    struct pl_cache_generation everything;

    /* By id. Ids or scopes that share a slot only cost each other misses. */
    struct pl_cache_generation tables[PL_CACHE_TABLE_SLOTS];
    struct pl_cache_generation scans[PL_CACHE_TABLE_SLOTS];
    atomic_uint_fast64_t unsettled_ns[PL_CACHE_UNSETTLED_SLOTS]; /* by scope */

    struct pl_leases leases;

    pthread_mutex_t threads_lock;
    struct pl_cache_thread *threads;
    struct pl_cache_metrics of_past_threads;
};

struct pl_cache_thread {
    struct pl_cache *cache;
    struct pl_cache_thread *next;
    struct {
#define PL_CACHE_COUNTER(name, grows, description) atomic_uint_fast64_t name;
        PL_CACHE_METRIC_MAP(PL_CACHE_COUNTER)
#undef PL_CACHE_COUNTER
    } counters; /* only this thread writes them */

    pthread_mutex_t lock;
    _Atomic(struct pl_cache_waiter *) answered; /* the newest first */
    void (*wake)(void *state);
    void *state;
};

static inline void pl_cache_count(atomic_uint_fast64_t *counter)
{
    atomic_store_explicit(counter, atomic_load_explicit(counter, memory_order_relaxed) + 1,
                          memory_order_relaxed);
}

/** Hand a waiter to its thread, with a reference to `value`. */
void pl_cache_answer(struct pl_cache_waiter *waiter, const struct pl_cache_value *value);

/** The item, if the scope names one; the queries of its partition key; and the scans of its table or index. */
void pl_cache_invalidate(struct pl_cache *cache, struct pl_scope scope);

/* watch.c, for any thread. */

/** NULL: no memory. */
struct pl_cache_watch *pl_cache_watch_new(struct pl_cache *cache);
void pl_cache_watch_free(struct pl_cache_watch *watch);

/** A table, or an index of it, is used for the first time. */
void pl_cache_watch_add(struct pl_cache_watch *watch, struct pl_bytes table_name, uint32_t id);
void pl_cache_watch_sync(struct pl_cache_watch *watch, struct pl_cache_waiter *waiter);
uint64_t pl_cache_watch_gaps(const struct pl_cache_watch *watch);

#endif
