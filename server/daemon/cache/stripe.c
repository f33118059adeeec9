/* SPDX-License-Identifier: MIT */
#include "daemon/cache/stripe.h"

#include <malloc.h>
#include <stdlib.h>

enum {
    BUCKETS_MIN = 64,
    SMALL_SHARE = 10, /* the small queue has a tenth of the budget */
    ENTRY_SHARE = 8,  /* an entry has at most an eighth */
    HOLES_SHARE = 8,
    SEGMENTS_MIN = 32,
};

/* A ghost stays until another takes its bucket, so there are about as many ghosts as entries. */
struct pl_stripe_bucket {
    struct pl_cache_entry *by_key, *by_scope;
    uint32_t ghost;
};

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
        for (struct pl_cache_entry *entry = stripe->queues[place].oldest, *next; entry != NULL;
             entry = next) {
            next = entry->newer;
            pl_entry_release(entry);
        }
    for (struct pl_segment *segment = stripe->segments, *next; segment != NULL; segment = next) {
        next = segment->next;
        pl_segment_release(segment);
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

static uint32_t ghost_of(const struct pl_cache_entry *entry)
{
    return (uint32_t)(entry->name.hash >> 32) | 1;
}

static bool has_parts(const struct pl_cache_entry *entry, const struct pl_bytes parts[2])
{
    const char *key = (const char *)(entry + 1);

    return (parts[0].len == 0 || memcmp(key, parts[0].data, parts[0].len) == 0) &&
           (parts[1].len == 0 || memcmp(key + parts[0].len, parts[1].data, parts[1].len) == 0);
}

struct pl_cache_entry *pl_stripe_find(const struct pl_stripe *stripe, const struct pl_entry_name *name,
                                      const struct pl_bytes parts[2])
{
    struct pl_cache_entry *entry = bucket_of(stripe, name->hash)->by_key;

    while (entry != NULL && (memcmp(&entry->name, name, sizeof *name) != 0 || !has_parts(entry, parts)))
        entry = entry->next_by_key;
    return entry;
}

static void link_entry(struct pl_stripe *stripe, struct pl_cache_entry *entry)
{
    struct pl_cache_entry **by_key = &bucket_of(stripe, entry->name.hash)->by_key;
    struct pl_cache_entry **by_scope =
        &bucket_of(stripe, pl_scope_hash(entry->name.scope, stripe->seed))->by_scope;

    entry->next_by_key = *by_key;
    *by_key = entry;
    entry->next_by_scope = *by_scope;
    entry->at_by_scope = by_scope;
    if (*by_scope != NULL)
        (*by_scope)->at_by_scope = &entry->next_by_scope;
    *by_scope = entry;
}

static void unlink_entry(struct pl_stripe *stripe, struct pl_cache_entry *entry)
{
    struct pl_cache_entry **at = &bucket_of(stripe, entry->name.hash)->by_key;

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
        for (struct pl_cache_entry *entry = old[i].by_key, *next; entry != NULL; entry = next) {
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

static size_t charge_of(struct pl_cache_entry *entry)
{
    return entry->segment != NULL ? pl_entry_size(entry, entry->value.bytes.len) : malloc_usable_size(entry);
}

static void enqueue(struct pl_stripe *stripe, struct pl_cache_entry *entry, enum pl_entry_place place)
{
    struct pl_stripe_queue *queue = &stripe->queues[place];

    entry->place = (uint8_t)place;
    entry->older = queue->newest;
    entry->newer = NULL;
    *(queue->newest == NULL ? &queue->oldest : &queue->newest->newer) = entry;
    queue->newest = entry;
    queue->bytes += charge_of(entry);
}

static void dequeue(struct pl_stripe *stripe, struct pl_cache_entry *entry)
{
    struct pl_stripe_queue *queue = &stripe->queues[entry->place];

    *(entry == queue->oldest ? &queue->oldest : &entry->older->newer) = entry->newer;
    *(entry == queue->newest ? &queue->newest : &entry->newer->older) = entry->older;
    queue->bytes -= charge_of(entry);
}

static void discard(struct pl_stripe *stripe, struct pl_cache_entry *entry)
{
    unlink_entry(stripe, entry);
    dequeue(stripe, entry);
    stripe->stored_count--;
    entry->place = PL_ENTRY_REMOVED;
    if (entry->segment != NULL) {
        entry->segment->removed_bytes += charge_of(entry);
        stripe->removed_bytes += charge_of(entry);
    }
    pl_entry_release(entry);
}

void pl_stripe_remove(struct pl_stripe *stripe, struct pl_cache_entry *entry)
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
    struct pl_cache_entry *entry = stripe->queues[PL_ENTRY_MAIN].oldest;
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

/* ---- segments ---- */

static size_t segment_bytes(const struct pl_stripe *stripe)
{
    return stripe->bytes_max / SEGMENTS_MIN < PL_SEGMENT_BYTES ? stripe->bytes_max / SEGMENTS_MIN
                                                               : PL_SEGMENT_BYTES;
}

/* A copy in a segment. NULL: no memory. */
static struct pl_cache_entry *pack(struct pl_stripe *stripe, const struct pl_cache_entry *entry)
{
    struct pl_segment *segment = stripe->segments;

    if (segment == NULL ||
        segment->used_bytes + pl_entry_size(entry, entry->value.bytes.len) > segment_bytes(stripe)) {
        segment = pl_segment_new(segment_bytes(stripe));
        if (segment == NULL)
            return NULL;
        segment->next = stripe->segments;
        stripe->segments = segment;
    }
    return pl_entry_new(entry, &entry->value, segment);
}

/* The copy takes the entry's place in its queue. Readers keep the original. */
static void relocate(struct pl_stripe *stripe, struct pl_cache_entry *entry)
{
    struct pl_stripe_queue *queue = &stripe->queues[entry->place];
    struct pl_cache_entry *copy = pack(stripe, entry);

    if (copy == NULL) {
        discard(stripe, entry);
        return;
    }
    copy->place = entry->place;
    copy->hits = entry->hits;
    copy->older = entry->older;
    copy->newer = entry->newer;
    *(entry == queue->oldest ? &queue->oldest : &entry->older->newer) = copy;
    *(entry == queue->newest ? &queue->newest : &entry->newer->older) = copy;
    unlink_entry(stripe, entry);
    link_entry(stripe, copy);
    pl_entry_release(entry);
}

/* The first segment alone cannot have that many holes, so there is a second. */
static void free_emptiest_segment(struct pl_stripe *stripe)
{
    struct pl_segment **emptiest = &stripe->segments->next, *segment;

    PL_ASSERT(*emptiest != NULL);
    for (struct pl_segment **at = &(*emptiest)->next; *at != NULL; at = &(*at)->next)
        if ((*at)->removed_bytes > (*emptiest)->removed_bytes)
            emptiest = at;
    segment = *emptiest;
    *emptiest = segment->next;
    for (size_t offset = 0; offset < segment->used_bytes;) {
        struct pl_cache_entry *entry = pl_segment_entry_at(segment, offset);

        offset += charge_of(entry);
        if (entry->place != PL_ENTRY_REMOVED)
            relocate(stripe, entry);
    }
    stripe->removed_bytes -= segment->removed_bytes;
    pl_segment_release(segment);
}

/* ---- adding and invalidating ---- */

void pl_stripe_add_pending(struct pl_stripe *stripe, struct pl_cache_entry *entry)
{
    entry->place = PL_ENTRY_PENDING;
    link_entry(stripe, entry);
}

void pl_stripe_store(struct pl_stripe *stripe, struct pl_cache_entry *entry)
{
    struct pl_stripe_bucket *bucket = bucket_of(stripe, entry->name.hash);
    size_t size = pl_entry_size(entry, entry->value.bytes.len);
    bool has_returned = bucket->ghost == ghost_of(entry);

    if (size > stripe->bytes_max / ENTRY_SHARE)
        return;
    if (size >= segment_bytes(stripe) / PL_ENTRIES_IN_SEGMENT_MIN)
        pl_entry_share(entry);
    else if ((entry = pack(stripe, entry)) == NULL)
        return;
    if (has_returned)
        bucket->ghost = 0;
    link_entry(stripe, entry);
    enqueue(stripe, entry, has_returned ? PL_ENTRY_MAIN : PL_ENTRY_SMALL);
    stripe->stored_count++;
    fit_tables(stripe);
    while (pl_stripe_bytes(stripe) > stripe->bytes_max && age(stripe))
        continue;
    /* After many invalidations the next entries share the work, which frees at least twice what they add. */
    for (size_t before = stripe->removed_bytes; stripe->removed_bytes > stripe->bytes_max / HOLES_SHARE &&
                                                before - stripe->removed_bytes < 2 * size;)
        free_emptiest_segment(stripe);
}

void pl_stripe_invalidate(struct pl_stripe *stripe, struct pl_scope scope)
{
    struct pl_cache_entry *entry = bucket_of(stripe, pl_scope_hash(scope, stripe->seed))->by_scope;

    for (struct pl_cache_entry *next; entry != NULL; entry = next) {
        next = entry->next_by_scope;
        if (memcmp(&entry->name.scope, &scope, sizeof scope) != 0)
            continue;
        stripe->invalidated += entry->place != PL_ENTRY_PENDING;
        pl_stripe_remove(stripe, entry);
    }
}
