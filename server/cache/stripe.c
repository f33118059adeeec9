/* SPDX-License-Identifier: MIT */
#include "cache/stripe.h"

#include <malloc.h>
#include <stdlib.h>

enum {
    BUCKETS_MIN = 64,
    SMALL_SHARE = 10, /* the small queue has a tenth of the budget */
    ENTRY_SHARE = 8,  /* an entry has at most an eighth */
};

/* A ghost stays until another takes its bucket, so there are about as many ghosts as entries. */
struct pl_stripe_bucket {
    struct pl_entry *by_key, *by_scope;
    uint32_t ghost;
};

void pl_entry_release(struct pl_entry *entry)
{
    if (atomic_fetch_sub_explicit(&entry->references, 1, memory_order_acq_rel) == 1)
        free(entry);
}

int pl_stripe_init(struct pl_stripe *stripe, size_t bytes_max, uint64_t seed)
{
    *stripe = (struct pl_stripe){ .buckets = calloc(BUCKETS_MIN, sizeof *stripe->buckets),
                                  .bucket_count = BUCKETS_MIN,
                                  .bytes_max = bytes_max,
                                  .seed = seed };
    pthread_mutex_init(&stripe->lock, NULL);
    return stripe->buckets == NULL ? PL_ENOMEM : 0;
}

void pl_stripe_deinit(struct pl_stripe *stripe)
{
    for (int place = PL_ENTRY_SMALL; place <= PL_ENTRY_MAIN; place++)
        for (struct pl_entry *entry = stripe->queues[place].oldest, *next; entry != NULL; entry = next) {
            next = entry->newer;
            pl_entry_release(entry);
        }
    free(stripe->buckets);
    pthread_mutex_destroy(&stripe->lock);
}

size_t pl_stripe_bytes(const struct pl_stripe *stripe)
{
    return stripe->queues[PL_ENTRY_SMALL].bytes + stripe->queues[PL_ENTRY_MAIN].bytes +
           stripe->bucket_count * sizeof *stripe->buckets;
}

/* ---- the hash tables ---- */

static struct pl_stripe_bucket *bucket_of(const struct pl_stripe *stripe, uint64_t hash)
{
    return &stripe->buckets[hash & (stripe->bucket_count - 1)];
}

static uint32_t ghost_of(const struct pl_entry *entry)
{
    return (uint32_t)(entry->name.hash >> 32) | 1;
}

static bool has_parts(const struct pl_entry *entry, const struct pl_bytes parts[2])
{
    const char *key = (const char *)(entry + 1);

    return (parts[0].len == 0 || memcmp(key, parts[0].data, parts[0].len) == 0) &&
           (parts[1].len == 0 || memcmp(key + parts[0].len, parts[1].data, parts[1].len) == 0);
}

struct pl_entry *pl_stripe_find(const struct pl_stripe *stripe, const struct pl_entry_name *name,
                                const struct pl_bytes parts[2])
{
    struct pl_entry *entry = bucket_of(stripe, name->hash)->by_key;

    while (entry != NULL && (memcmp(&entry->name, name, sizeof *name) != 0 || !has_parts(entry, parts)))
        entry = entry->next_by_key;
    return entry;
}

static void link_entry(struct pl_stripe *stripe, struct pl_entry *entry)
{
    struct pl_entry **by_key = &bucket_of(stripe, entry->name.hash)->by_key;
    struct pl_entry **by_scope = &bucket_of(stripe, pl_scope_hash(entry->name.scope, stripe->seed))->by_scope;

    entry->next_by_key = *by_key;
    *by_key = entry;
    entry->next_by_scope = *by_scope;
    entry->at_by_scope = by_scope;
    if (*by_scope != NULL)
        (*by_scope)->at_by_scope = &entry->next_by_scope;
    *by_scope = entry;
}

static void unlink_entry(struct pl_stripe *stripe, struct pl_entry *entry)
{
    struct pl_entry **at = &bucket_of(stripe, entry->name.hash)->by_key;

    while (*at != entry)
        at = &(*at)->next_by_key;
    *at = entry->next_by_key;
    *entry->at_by_scope = entry->next_by_scope;
    if (entry->next_by_scope != NULL)
        entry->next_by_scope->at_by_scope = entry->at_by_scope;
}

/* Without memory the tables stay as they are, which only makes chains longer. */
static void resize(struct pl_stripe *stripe, size_t count)
{
    struct pl_stripe_bucket *old = stripe->buckets, *buckets = calloc(count, sizeof *buckets);
    size_t old_count = stripe->bucket_count;

    if (buckets == NULL)
        return;
    stripe->buckets = buckets;
    stripe->bucket_count = count;
    for (size_t i = 0; i < count; i++)
        buckets[i].ghost = old[i & (old_count - 1)].ghost;
    for (size_t i = 0; i < old_count; i++)
        for (struct pl_entry *entry = old[i].by_key, *next; entry != NULL; entry = next) {
            next = entry->next_by_key;
            link_entry(stripe, entry);
        }
    free(old);
}

static void fit_tables(struct pl_stripe *stripe)
{
    if (stripe->stored_count > stripe->bucket_count)
        resize(stripe, 2 * stripe->bucket_count);
    else if (stripe->stored_count < stripe->bucket_count / 8 && stripe->bucket_count > BUCKETS_MIN)
        resize(stripe, stripe->bucket_count / 2);
}

/* ---- the queues ---- */

/* With the allocator's own header. */
static size_t charge_of(struct pl_entry *entry)
{
    return malloc_usable_size(entry) + sizeof(size_t);
}

static void enqueue(struct pl_stripe *stripe, struct pl_entry *entry, enum pl_entry_place place)
{
    struct pl_stripe_queue *queue = &stripe->queues[place];

    entry->place = (uint8_t)place;
    entry->older = queue->newest;
    entry->newer = NULL;
    *(queue->newest == NULL ? &queue->oldest : &queue->newest->newer) = entry;
    queue->newest = entry;
    queue->bytes += charge_of(entry);
}

static void dequeue(struct pl_stripe *stripe, struct pl_entry *entry)
{
    struct pl_stripe_queue *queue = &stripe->queues[entry->place];

    *(entry == queue->oldest ? &queue->oldest : &entry->older->newer) = entry->newer;
    *(entry == queue->newest ? &queue->newest : &entry->newer->older) = entry->older;
    queue->bytes -= charge_of(entry);
}

static void discard(struct pl_stripe *stripe, struct pl_entry *entry)
{
    unlink_entry(stripe, entry);
    dequeue(stripe, entry);
    stripe->stored_count--;
    pl_entry_release(entry);
}

void pl_stripe_remove(struct pl_stripe *stripe, struct pl_entry *entry)
{
    if (entry->place == PL_ENTRY_PENDING) {
        unlink_entry(stripe, entry);
        entry->place = PL_ENTRY_REMOVED;
        return;
    }
    bucket_of(stripe, entry->name.hash)->ghost = ghost_of(entry);
    discard(stripe, entry);
}

/* Move or evict the oldest entry of one queue. False: both are empty. */
static bool age(struct pl_stripe *stripe)
{
    const struct pl_stripe_queue *small = &stripe->queues[PL_ENTRY_SMALL];
    struct pl_entry *entry = stripe->queues[PL_ENTRY_MAIN].oldest;
    bool is_small = entry == NULL || small->bytes > stripe->bytes_max / SMALL_SHARE;

    if (is_small)
        entry = small->oldest;
    if (entry == NULL)
        return false;
    if (entry->hits > 0) {
        entry->hits = is_small ? 0 : entry->hits - 1;
        dequeue(stripe, entry);
        enqueue(stripe, entry, PL_ENTRY_MAIN);
        return true;
    }
    stripe->evicted++;
    if (is_small)
        pl_stripe_remove(stripe, entry);
    else
        discard(stripe, entry);
    return true;
}

void pl_stripe_add_pending(struct pl_stripe *stripe, struct pl_entry *entry)
{
    entry->place = PL_ENTRY_PENDING;
    link_entry(stripe, entry);
}

void pl_stripe_store(struct pl_stripe *stripe, struct pl_entry *entry)
{
    struct pl_stripe_bucket *bucket = bucket_of(stripe, entry->name.hash);
    bool has_returned = bucket->ghost == ghost_of(entry);

    if (charge_of(entry) > stripe->bytes_max / ENTRY_SHARE)
        return;
    if (has_returned)
        bucket->ghost = 0;
    atomic_fetch_add_explicit(&entry->references, 1, memory_order_relaxed);
    link_entry(stripe, entry);
    enqueue(stripe, entry, has_returned ? PL_ENTRY_MAIN : PL_ENTRY_SMALL);
    stripe->stored_count++;
    fit_tables(stripe);
    while (pl_stripe_bytes(stripe) > stripe->bytes_max && age(stripe))
        continue;
}

void pl_stripe_invalidate(struct pl_stripe *stripe, struct pl_scope scope)
{
    struct pl_entry *entry = bucket_of(stripe, pl_scope_hash(scope, stripe->seed))->by_scope;

    for (struct pl_entry *next; entry != NULL; entry = next) {
        next = entry->next_by_scope;
        if (memcmp(&entry->name.scope, &scope, sizeof scope) != 0)
            continue;
        stripe->invalidated += entry->place != PL_ENTRY_PENDING;
        pl_stripe_remove(stripe, entry);
    }
}
