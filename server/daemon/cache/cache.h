/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_CACHE_CACHE_H
#define PL_DAEMON_CACHE_CACHE_H

#include "model/scope.h"
#include "model/table.h"

/**
 * The entries of `perilune cache`: items and replies to queries, shared by all threads. It is passive: it has no thread, socket
 * or clock. Every `now_ns` is CLOCK_BOOTTIME, read after the client's request has arrived.
 *
 *     pl_cache_get() ─▸ hit: write the reply, pl_cache_release()
 *           ▾ NULL
 *     pl_cache_miss() ─▸ PASS    ask the origin, and keep nothing
 *                     ─▸ JOINED  somebody else is asking
 *                     ─▸ FILL    ask the origin, pl_cache_finish() ┄▸ each waiter's `done`, on its own thread
 *
 * A fill is registered before the origin is asked, so an invalidation that overtakes its answer finds it. Its waiters then still
 * get the answer, but it is not stored, and nobody joins it any more.
 */
struct pl_cache;

/** One thread's access to a cache, with its counters and the waiters that have their answer. */
struct pl_cache_thread;

/** A request to the origin that readers wait for. It belongs to no client. */
struct pl_cache_fill;

struct pl_cache_options {
    size_t memory_bytes;                /* for entries and their hash tables */
    uint64_t item_ttl_ms, query_ttl_ms; /* 0: not cached */
    uint32_t max_stale_ms; /* the cache lease (daemon/cache/watch.h); 0: no WATCH, so only TTLs apply */
    uint64_t seed;         /* random */
};

/** PL_ENOMEM. */
int pl_cache_new(const struct pl_cache_options *options, struct pl_cache **out);

/** All threads have left, and all fills are finished. NULL is allowed. */
void pl_cache_free(struct pl_cache *cache);

/** Configure malloc() so that the process's size follows the budget. Call it before any thread is started. */
void pl_cache_tune_allocator(void);

/** `wake` is called on any thread, under a lock, and must only cause a later pl_cache_deliver() on this one. PL_ENOMEM. */
int pl_cache_thread_new(struct pl_cache *cache, void (*wake)(void *state), void *state,
                        struct pl_cache_thread **out);

/** Call `done` of this thread's waiters that have their answer, in the order of the answers. */
void pl_cache_deliver(struct pl_cache_thread *thread);

/** None of its waiters may be left. Its counters remain in the totals. NULL is allowed. */
void pl_cache_thread_free(struct pl_cache_thread *thread);

/* ---- keys ---- */

enum pl_cache_kind { PL_CACHE_ITEM, PL_CACHE_QUERY, PL_CACHE_SCAN };

/** What is looked up. It has views of the arguments that it was made from. Only `kind` is public. */
struct pl_cache_key {
    enum pl_cache_kind kind;
    uint8_t protocol;
    struct pl_scope scope;
    const struct pl_table *table;
    const struct pl_index *index;
    struct pl_bytes parts[2];
};

/** `pk` and `tail` are encoded, as in `struct pl_plan`. In front of Perilune, tables and indexes must have the origin's ids. */
struct pl_cache_key pl_cache_item_key(const struct pl_table *table, struct pl_bytes pk, struct pl_bytes tail);

/** `index` is NULL for the table itself. `protocol` is any number that separates requests whose replies differ in form. */
struct pl_cache_key pl_cache_query_key(const struct pl_table *table, const struct pl_index *index,
                                       struct pl_bytes pk, uint8_t protocol, struct pl_bytes request);
struct pl_cache_key pl_cache_scan_key(const struct pl_table *table, const struct pl_index *index,
                                      uint8_t protocol, struct pl_bytes request);

/* ---- reads ---- */

/** An answer of the origin. One that the cache hands out is immutable and counted, and good until pl_cache_release(). */
struct pl_cache_value {
    struct pl_bytes bytes; /* an item's binary form, a reply, or an error's text */
    uint32_t note;         /* the caller's, such as the item's `size_bytes`, a CRC32 or an HTTP status */
    int16_t rc;            /* other than 0: a failure, which reaches the waiters and is never stored */
    bool is_absent;        /* there is no such item */
};

/** NULL: there is no entry that may be served now. Counts a hit, and nothing otherwise. */
const struct pl_cache_value *pl_cache_get(struct pl_cache_thread *thread, const struct pl_cache_key *key,
                                          uint64_t now_ns);

/** On any thread. NULL is allowed. */
void pl_cache_release(const struct pl_cache_value *value);

/** The caller's memory, which must stay until `done`. That is called exactly once, by pl_cache_deliver(). */
struct pl_cache_waiter {
    /** `value` must be released. It is NULL only after pl_cache_sync(). */
    void (*done)(struct pl_cache_waiter *waiter, const struct pl_cache_value *value);

    /* Private. */
    struct pl_cache_waiter *next;
    struct pl_cache_thread *thread;
    const struct pl_cache_value *value;
    uint64_t since_ns;
};

enum pl_cache_outcome {
    PL_CACHE_PASS,   /* no cache lease, a TTL of 0, or no memory. The waiter is not used */
    PL_CACHE_JOINED, /* the waiter gets the answer of another fill, or an entry that has just arrived */
    PL_CACHE_FILL, /* the caller must ask for the newest state, and finish `*fill`. The waiter gets that answer */
};

/** After pl_cache_get() has found nothing. Without a waiter, as for write-through, no miss is counted. */
enum pl_cache_outcome pl_cache_miss(struct pl_cache_thread *thread, const struct pl_cache_key *key,
                                    uint64_t now_ns, struct pl_cache_waiter *waiter,
                                    struct pl_cache_fill **fill);

/**
 * End a fill with a copy of `value`, exactly once, on any thread. Without memory the waiters get PL_ENOMEM. Returns false if the
 * fill was invalidated meanwhile.
 */
bool pl_cache_finish(struct pl_cache_fill *fill, const struct pl_cache_value *value);

/* ---- writes: call these when the origin has answered or failed, before the client hears of it ---- */

/**
 * Invalidate an item, the queries of its partition key, and the table's scans. Without WATCH, this includes the table's global
 * indexes, and the queries that are filled during the next second expire at its end, because the origin's replicas lag. So does
 * the item with `is_unsure`, which says that the write may still happen.
 */
void pl_cache_written(struct pl_cache *cache, const struct pl_cache_key *item, bool is_unsure,
                      uint64_t now_ns);

/** Invalidate only the item's own entry. */
void pl_cache_drop_item(struct pl_cache *cache, const struct pl_cache_key *item);

/** Invalidate all entries of a table and its indexes; with NULL, of all tables. The same second applies. */
void pl_cache_invalidate_table(struct pl_cache *cache, const struct pl_table *table, uint64_t now_ns);

/**
 * After a procedure: answer the waiter once no entry can be served that misses a write which was acknowledged before `now_ns`.
 * That takes a round trip to each group, and at most the cache lease. Without WATCH, it invalidates all tables.
 */
void pl_cache_sync(struct pl_cache_thread *thread, uint64_t now_ns, struct pl_cache_waiter *waiter);

/** Has any partition a cache lease? Never without WATCH. */
bool pl_cache_has_lease(const struct pl_cache *cache, uint64_t now_ns);

/* ---- metrics ---- */

/* X(name, whether it only grows, description) */
#define PL_CACHE_METRIC_MAP(X)                                                                               \
    X(item_hits, true, "Reads of items that were answered from the cache")                                   \
    X(item_misses, true, "Reads of items that waited for a fill")                                            \
    X(query_hits, true, "Queries and scans that were answered from the cache")                               \
    X(query_misses, true, "Queries and scans that waited for a fill")                                        \
    X(negative_hits, true, "Item hits that found that there is no such item")                                \
    X(coalesced, true, "Misses that joined the fill of another")                                             \
    X(passed, true, "Requests that were passed to the origin and not kept")                                  \
    X(invalidated, true, "Entries that were removed because their data may have changed")                    \
    X(evicted, true, "Entries that were removed to free memory")                                             \
    X(entries, false, "Entries in the cache")                                                                \
    X(bytes, false, "Memory of the entries and their hash tables")                                           \
    X(gaps, true, "Times that invalidations of a group were lost")                                           \
    X(partitions_without_lease, false, "Partitions whose reads are passed through now")                      \
    X(origin_errors, true, "Requests to the origin that failed")

struct pl_cache_metrics {
#define PL_CACHE_METRIC_FIELD(name, grows, description) uint64_t name;
    PL_CACHE_METRIC_MAP(PL_CACHE_METRIC_FIELD)
#undef PL_CACHE_METRIC_FIELD
};

/** The cache cannot see these two by itself. PL_CACHE_PASS is not counted either. */
void pl_cache_count_passed(struct pl_cache_thread *thread);
void pl_cache_count_origin_error(struct pl_cache_thread *thread);

/** The totals of all threads. On any thread. */
void pl_cache_measure(struct pl_cache *cache, uint64_t now_ns, struct pl_cache_metrics *out);

#endif
