/* SPDX-License-Identifier: MIT */
#include "daemon/cache/internal.h"

#include <stdlib.h>

#define XXH_INLINE_ALL /* keys are short: a call would cost as much as the hash */
#include <xxhash.h>

enum {
    STRIPE_BYTES_MIN = 16 << 20,
    STRIPES_USUAL = 16,
    STRIPE_BYTES_MAX = 256 << 20, /* a stripe is locked while its hash tables grow */
    ORIGIN_LAG_MS = 1000,
};

struct pl_cache_fill {
    struct pl_stripe *stripe;
    struct pl_cache_waiter *waiters, **waiters_end;
    struct pl_cache_entry pending; /* last, because its key follows it */
};

/* A key, as the stripes see it at one moment. */
struct lookup {
    struct pl_entry_name name;
    struct pl_stripe *stripe;
    uint64_t generation;
};

static const struct pl_cache_value no_memory = { .rc = PL_ENOMEM };

/* ---- the cache ---- */

static uint32_t stripe_count_for(size_t memory_bytes)
{
    uint32_t count = 1;

    while (memory_bytes / count > STRIPE_BYTES_MAX ||
           (count < STRIPES_USUAL && memory_bytes / count / 2 >= STRIPE_BYTES_MIN))
        count *= 2;
    return count;
}

int pl_cache_new(const struct pl_cache_options *options, struct pl_cache **out)
{
    struct pl_cache *cache = calloc(1, sizeof *cache);
    uint32_t count = stripe_count_for(options->memory_bytes);
    int rc;

    if (cache == NULL)
        return PL_ENOMEM;
    cache->options = *options;
    atomic_init(&cache->leases.partition_count, 1);
    pthread_mutex_init(&cache->threads_lock, NULL);
    cache->stripes = aligned_alloc(_Alignof(struct pl_stripe), count * sizeof *cache->stripes);
    rc = cache->stripes == NULL ? PL_ENOMEM : 0;
    while (rc == 0 && cache->stripe_count < count)
        rc = pl_stripe_init(&cache->stripes[cache->stripe_count++], options->memory_bytes / count,
                            options->seed);
    if (rc == 0 && options->max_stale_ms != 0) {
        cache->watch = pl_cache_watch_new(cache);
        rc = cache->watch == NULL ? PL_ENOMEM : 0;
    }
    if (rc != 0) {
        pl_cache_free(cache);
        return rc;
    }
    *out = cache;
    return 0;
}

void pl_cache_free(struct pl_cache *cache)
{
    if (cache == NULL)
        return;
    for (uint32_t i = 0; i < cache->stripe_count; i++)
        pl_stripe_deinit(&cache->stripes[i]);
    pl_cache_watch_free(cache->watch);
    pthread_mutex_destroy(&cache->threads_lock);
    free(cache->stripes);
    free(cache);
}

/* ---- keys ---- */

struct pl_cache_key pl_cache_item_key(const struct pl_table *table, struct pl_bytes pk, struct pl_bytes tail)
{
    return (struct pl_cache_key){ .kind = PL_CACHE_ITEM,
                                  .scope = pl_scope_of_item(table->id, pk, tail),
                                  .table = table,
                                  .parts = { pk, tail } };
}

static bool is_global(const struct pl_index *index)
{
    return index != NULL && index->global;
}

struct pl_cache_key pl_cache_query_key(const struct pl_table *table, const struct pl_index *index,
                                       struct pl_bytes pk, uint8_t protocol, struct pl_bytes request)
{
    return (struct pl_cache_key){ .kind = PL_CACHE_QUERY,
                                  .protocol = protocol,
                                  .scope = { .pk_hash = pl_key_hash(pk),
                                             .id = is_global(index) ? index->id : table->id },
                                  .table = table,
                                  .index = index,
                                  .parts = { request } };
}

/* Only generations void a scan. Its scope just spreads the pages over the stripes. */
struct pl_cache_key pl_cache_scan_key(const struct pl_table *table, const struct pl_index *index,
                                      uint8_t protocol, struct pl_bytes request)
{
    struct pl_cache_key key = pl_cache_query_key(table, index, request, protocol, request);

    key.kind = PL_CACHE_SCAN;
    return key;
}

static struct pl_stripe *stripe_of(const struct pl_cache *cache, struct pl_scope scope)
{
    return &cache->stripes[(pl_scope_hash(scope, cache->options.seed) >> 40) & (cache->stripe_count - 1)];
}

static atomic_uint_fast64_t *unsettled_ns_of(struct pl_cache *cache, struct pl_scope scope)
{
    return &cache->unsettled_ns[pl_scope_hash(scope, cache->options.seed) % PL_CACHE_UNSETTLED_SLOTS];
}

/* The generation that every write to the key's table or index raises, if it depends on that. */
static const struct pl_cache_generation *writes_of(const struct pl_cache *cache,
                                                   const struct pl_cache_key *key)
{
    if (key->kind != PL_CACHE_SCAN && (cache->watch != NULL || !is_global(key->index)))
        return NULL;
    return &cache->scans[(cache->watch != NULL ? key->scope.id : key->table->id) % PL_CACHE_TABLE_SLOTS];
}

static uint32_t watched_id(const struct pl_cache_key *key)
{
    return key->index != NULL ? key->index->id : key->table->id;
}

/* The serial counts as a generation, because nothing was invalidated while the table was not watched. */
static bool check_lease(const struct pl_cache *cache, const struct pl_cache_key *key, uint64_t now_ns,
                        uint64_t *generation)
{
    const struct pl_leases *leases = &cache->leases;
    const struct pl_cache_lease *lease =
        key->kind == PL_CACHE_SCAN ? &leases->all : pl_leases_of_hash(leases, key->scope.pk_hash);
    uint32_t serial = pl_leases_serial_of(leases, watched_id(key));

    if (!pl_cache_lease_covers(lease, serial, now_ns))
        return false;
    *generation = atomic_load(&lease->generation) + serial;
    return true;
}

static uint64_t ttl_ms_of(const struct pl_cache *cache, const struct pl_cache_key *key)
{
    return key->kind == PL_CACHE_ITEM ? cache->options.item_ttl_ms : cache->options.query_ttl_ms;
}

/* False: the key is not cached now. The hash is compared too, and tells kinds and protocols apart. */
static bool begin_lookup(const struct pl_cache *cache, const struct pl_cache_key *key, uint64_t now_ns,
                         struct lookup *out)
{
    const struct pl_cache_generation *writes = writes_of(cache, key);
    uint64_t generation = 0, hash;

    if (ttl_ms_of(cache, key) == 0 || (cache->watch != NULL && !check_lease(cache, key, now_ns, &generation)))
        return false;
    out->generation = generation + atomic_load(&cache->everything.number) +
                      atomic_load(&cache->tables[key->table->id % PL_CACHE_TABLE_SLOTS].number) +
                      (writes == NULL ? 0 : atomic_load(&writes->number));
    hash = XXH3_64bits_withSeed(key->parts[0].data, key->parts[0].len, cache->options.seed + key->scope.id);
    if (key->parts[1].len > 0)
        hash = XXH3_64bits_withSeed(key->parts[1].data, key->parts[1].len, hash);
    out->name =
        (struct pl_entry_name){ .scope = key->scope,
                                .hash = hash ^ ((uint64_t)key->kind << 8 | key->protocol),
                                .lengths = { (uint32_t)key->parts[0].len, (uint32_t)key->parts[1].len } };
    out->stripe = stripe_of(cache, key->scope);
    return true;
}

/* ---- reads ---- */

/* Another thread may have seen a newer generation than this lookup, and its entry is as good. */
static bool is_current(const struct pl_cache_entry *entry, const struct lookup *lookup, uint64_t now_ns)
{
    return entry->generation >= lookup->generation && now_ns < entry->expires_ns;
}

static void count_hit(struct pl_cache_thread *thread, const struct pl_cache_key *key,
                      const struct pl_cache_value *value)
{
    pl_cache_count(key->kind == PL_CACHE_ITEM ? &thread->counters.item_hits : &thread->counters.query_hits);
    if (value->is_absent)
        pl_cache_count(&thread->counters.negative_hits);
}

const struct pl_cache_value *pl_cache_get(struct pl_cache_thread *thread, const struct pl_cache_key *key,
                                          uint64_t now_ns)
{
    const struct pl_cache_value *value = NULL;
    struct pl_cache_entry *entry;
    struct lookup lookup;

    if (!begin_lookup(thread->cache, key, now_ns, &lookup))
        return NULL;
    pthread_mutex_lock(&lookup.stripe->lock);
    entry = pl_stripe_find(lookup.stripe, &lookup.name, key->parts);
    if (entry != NULL && entry->place != PL_ENTRY_PENDING && is_current(entry, &lookup, now_ns))
        value = pl_entry_hit(entry);
    pthread_mutex_unlock(&lookup.stripe->lock);
    if (value != NULL)
        count_hit(thread, key, value);
    return value;
}

void pl_cache_release(const struct pl_cache_value *value)
{
    if (value != NULL && value != &no_memory)
        pl_entry_release(pl_container_of(value, struct pl_cache_entry, value));
}

static uint64_t not_after(uint64_t expires_ns, const atomic_uint_fast64_t *unsettled_ns, uint64_t now_ns)
{
    uint64_t settled_ns = atomic_load(unsettled_ns);

    return now_ns < settled_ns && settled_ns < expires_ns ? settled_ns : expires_ns;
}

/* Up to a tenth of the TTL is taken off, so that entries which were filled together do not expire together. */
static uint64_t expiry_of(struct pl_cache *cache, const struct pl_cache_key *key, uint64_t hash,
                          uint64_t now_ns)
{
    const struct pl_cache_generation *writes = writes_of(cache, key);
    uint64_t ttl_ns = ttl_ms_of(cache, key) * PL_CACHE_NS_PER_MS;
    uint64_t expires_ns = now_ns + ttl_ns - (hash ^ now_ns) % (ttl_ns / 10);

    expires_ns = not_after(expires_ns, &cache->everything.unsettled_ns, now_ns);
    expires_ns =
        not_after(expires_ns, &cache->tables[key->table->id % PL_CACHE_TABLE_SLOTS].unsettled_ns, now_ns);
    return not_after(expires_ns, writes != NULL ? &writes->unsettled_ns : unsettled_ns_of(cache, key->scope),
                     now_ns);
}

static char *copy_to(char *to, struct pl_bytes bytes)
{
    if (bytes.len > 0)
        memcpy(to, bytes.data, bytes.len);
    return to + bytes.len;
}

/* NULL: no memory. */
static struct pl_cache_entry *begin_fill(struct pl_cache *cache, const struct pl_cache_key *key,
                                         const struct lookup *lookup, uint64_t now_ns)
{
    struct pl_cache_fill *fill = malloc(sizeof *fill + key->parts[0].len + key->parts[1].len);

    if (fill == NULL)
        return NULL;
    *fill = (struct pl_cache_fill){ .stripe = lookup->stripe,
                                    .waiters_end = &fill->waiters,
                                    .pending = { .name = lookup->name,
                                                 .generation = lookup->generation,
                                                 .expires_ns =
                                                     expiry_of(cache, key, lookup->name.hash, now_ns) } };
    copy_to(copy_to((char *)(fill + 1), key->parts[0]), key->parts[1]);
    pl_stripe_add_pending(lookup->stripe, &fill->pending);
    return &fill->pending;
}

static void join(struct pl_cache_thread *thread, const struct pl_cache_key *key, struct pl_cache_entry *entry,
                 struct pl_cache_waiter *waiter)
{
    struct pl_cache_fill *fill;

    waiter->thread = thread;
    waiter->next = NULL;
    if (entry->place != PL_ENTRY_PENDING) {
        count_hit(thread, key, &entry->value);
        pl_cache_answer(waiter, pl_entry_hit(entry));
        return;
    }
    fill = pl_container_of(entry, struct pl_cache_fill, pending);
    pl_cache_count(key->kind == PL_CACHE_ITEM ? &thread->counters.item_misses
                                              : &thread->counters.query_misses);
    if (fill->waiters != NULL)
        pl_cache_count(&thread->counters.coalesced);
    *fill->waiters_end = waiter;
    fill->waiters_end = &waiter->next;
}

enum pl_cache_outcome pl_cache_miss(struct pl_cache_thread *thread, const struct pl_cache_key *key,
                                    uint64_t now_ns, struct pl_cache_waiter *waiter,
                                    struct pl_cache_fill **fill)
{
    struct pl_cache *cache = thread->cache;
    enum pl_cache_outcome outcome = PL_CACHE_JOINED;
    struct pl_cache_entry *entry;
    struct lookup lookup;

    if (!begin_lookup(cache, key, now_ns, &lookup)) {
        if (ttl_ms_of(cache, key) != 0 && pl_leases_serial_of(&cache->leases, watched_id(key)) == 0)
            pl_cache_watch_add(cache->watch, key->table->name, watched_id(key));
        return PL_CACHE_PASS;
    }
    pthread_mutex_lock(&lookup.stripe->lock);
    entry = pl_stripe_find(lookup.stripe, &lookup.name, key->parts);
    if (entry != NULL && !is_current(entry, &lookup, now_ns)) {
        lookup.stripe->invalidated += entry->place != PL_ENTRY_PENDING && now_ns < entry->expires_ns;
        pl_stripe_remove(lookup.stripe, entry);
        entry = NULL;
    }
    if (entry == NULL) {
        entry = begin_fill(cache, key, &lookup, now_ns);
        outcome = entry == NULL ? PL_CACHE_PASS : PL_CACHE_FILL;
    }
    if (entry != NULL && waiter != NULL)
        join(thread, key, entry, waiter);
    pthread_mutex_unlock(&lookup.stripe->lock);
    if (outcome == PL_CACHE_FILL)
        *fill = pl_container_of(entry, struct pl_cache_fill, pending);
    return outcome;
}

bool pl_cache_finish(struct pl_cache_fill *fill, const struct pl_cache_value *value)
{
    struct pl_cache_entry *entry = pl_entry_new(&fill->pending, value, NULL);
    bool is_wanted;

    pthread_mutex_lock(&fill->stripe->lock);
    is_wanted = fill->pending.place == PL_ENTRY_PENDING;
    if (is_wanted)
        pl_stripe_remove(fill->stripe, &fill->pending);
    if (is_wanted && entry != NULL && value->rc == 0)
        pl_stripe_store(fill->stripe, entry);
    pthread_mutex_unlock(&fill->stripe->lock);

    for (struct pl_cache_waiter *waiter = fill->waiters, *next; waiter != NULL; waiter = next) {
        next = waiter->next;
        pl_cache_answer(waiter, entry != NULL ? pl_entry_share(entry) : &no_memory);
    }
    if (entry != NULL)
        pl_entry_release(entry);
    free(fill);
    return is_wanted;
}

/* ---- writes ---- */

static void invalidate_scope(struct pl_cache *cache, struct pl_scope scope)
{
    struct pl_stripe *stripe = stripe_of(cache, scope);

    pthread_mutex_lock(&stripe->lock);
    pl_stripe_invalidate(stripe, scope);
    pthread_mutex_unlock(&stripe->lock);
}

static struct pl_scope without_item(struct pl_scope scope)
{
    scope.key_hash = 0;
    return scope;
}

void pl_cache_invalidate(struct pl_cache *cache, struct pl_scope scope)
{
    if (scope.key_hash != 0)
        invalidate_scope(cache, scope);
    invalidate_scope(cache, without_item(scope));
    atomic_fetch_add(&cache->scans[scope.id % PL_CACHE_TABLE_SLOTS].number, 1);
}

/* Before the invalidation, so that no fill gets between the two. */
static void unsettle(const struct pl_cache *cache, atomic_uint_fast64_t *unsettled_ns, uint64_t now_ns)
{
    if (cache->watch == NULL)
        atomic_store(unsettled_ns, now_ns + (uint64_t)ORIGIN_LAG_MS * PL_CACHE_NS_PER_MS);
}

void pl_cache_written(struct pl_cache *cache, const struct pl_cache_key *item, bool is_unsure,
                      uint64_t now_ns)
{
    if (is_unsure)
        unsettle(cache, unsettled_ns_of(cache, item->scope), now_ns);
    unsettle(cache, unsettled_ns_of(cache, without_item(item->scope)), now_ns);
    unsettle(cache, &cache->scans[item->scope.id % PL_CACHE_TABLE_SLOTS].unsettled_ns, now_ns);
    pl_cache_invalidate(cache, item->scope);
}

void pl_cache_drop_item(struct pl_cache *cache, const struct pl_cache_key *item)
{
    invalidate_scope(cache, item->scope);
}

void pl_cache_invalidate_table(struct pl_cache *cache, const struct pl_table *table, uint64_t now_ns)
{
    struct pl_cache_generation *generation =
        table == NULL ? &cache->everything : &cache->tables[table->id % PL_CACHE_TABLE_SLOTS];

    unsettle(cache, &generation->unsettled_ns, now_ns);
    atomic_fetch_add(&generation->number, 1);
}

void pl_cache_sync(struct pl_cache_thread *thread, uint64_t now_ns, struct pl_cache_waiter *waiter)
{
    waiter->thread = thread;
    waiter->since_ns = now_ns;
    if (thread->cache->watch != NULL) {
        pl_cache_watch_sync(thread->cache->watch, waiter);
        return;
    }
    pl_cache_invalidate_table(thread->cache, NULL, now_ns);
    pl_cache_answer(waiter, NULL);
}
