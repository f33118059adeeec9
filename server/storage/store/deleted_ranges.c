/* SPDX-License-Identifier: MIT */
#include "storage/store/deleted_ranges.h"

enum { TOMBSTONES_MIN = 64 };

void pl_deleted_ranges_init(struct pl_deleted_ranges *deleted)
{
    pthread_mutex_init(&deleted->lock, NULL);
}

void pl_deleted_ranges_deinit(struct pl_deleted_ranges *deleted)
{
    pthread_mutex_destroy(&deleted->lock);
}

/* A collection's prefix ends with a hash. */
static struct pl_deleted_bucket *bucket_of(struct pl_deleted_ranges *deleted, struct pl_bytes key)
{
    return &deleted->buckets[(uint8_t)key.data[PL_DELETED_PREFIX_BYTES - 1] % PL_DELETED_BUCKETS];
}

static int compare(const struct pl_memtable_node *node, struct pl_bytes key)
{
    return pl_bytes_compare(pl_memtable_key(node), key);
}

static bool contains(const struct pl_deleted_range *range, struct pl_bytes key)
{
    return range->low != NULL && compare(range->high, key) >= 0 && compare(range->low, key) <= 0;
}

/* ---- with the lock ---- */

/* A range that a longer one has replaced stays for a while, for walks of older versions. */
static void insert(struct pl_deleted_ranges *deleted, struct pl_deleted_bucket *bucket,
                   struct pl_deleted_range range)
{
    struct pl_deleted_range *oldest = bucket->ranges;

    for (int i = 1; i < PL_DELETED_RANGES_IN_A_BUCKET; i++)
        if (bucket->ranges[i].last_use < oldest->last_use)
            oldest = &bucket->ranges[i];
    *oldest = range;
    oldest->last_use = ++deleted->use_count;
    if (bucket->hull.low == NULL || compare(range.low, pl_memtable_key(bucket->hull.low)) < 0)
        bucket->hull.low = range.low;
    if (bucket->hull.high == NULL || compare(range.high, pl_memtable_key(bucket->hull.high)) > 0)
        bucket->hull.high = range.high;
}

static const struct pl_memtable_node *end_of(const struct pl_deleted_range *range, int by)
{
    return by > 0 ? range->high : range->low;
}

static struct pl_deleted_range *find_farthest(struct pl_deleted_bucket *bucket, uint64_t version,
                                              struct pl_bytes key, int by)
{
    struct pl_deleted_range *best = NULL;

    for (int i = 0; i < PL_DELETED_RANGES_IN_A_BUCKET; i++) {
        struct pl_deleted_range *range = &bucket->ranges[i];

        if (range->version <= version && contains(range, key) &&
            by * compare(end_of(range, by), best == NULL ? key : pl_memtable_key(end_of(best, by))) > 0)
            best = range;
    }
    return best;
}

/* The nearest node of both tables above or below `key`. NULL: there is none. */
static const struct pl_memtable_node *find_neighbour(const struct pl_deleted_ranges *deleted,
                                                     struct pl_bytes key, int by)
{
    const struct pl_memtable *tables[] = { deleted->active, deleted->frozen };
    const struct pl_memtable_node *nearest = NULL;

    for (int i = 0; i < 2 && tables[i] != NULL; i++) {
        const struct pl_memtable_node *node =
            (by > 0 ? pl_memtable_seek : pl_memtable_seek_before)(tables[i], key);

        if (node != NULL && compare(node, key) == 0)
            node = pl_memtable_next(node);
        if (node != NULL && (nearest == NULL || by * compare(node, pl_memtable_key(nearest)) < 0))
            nearest = node;
    }
    return nearest;
}

/* Of the parts above the key, only the longest is kept. */
static void split(struct pl_deleted_ranges *deleted, struct pl_deleted_bucket *bucket, struct pl_bytes key)
{
    const struct pl_deleted_range *farthest = find_farthest(bucket, UINT64_MAX, key, 1);
    struct pl_deleted_range above = farthest == NULL ? (struct pl_deleted_range){ 0 } : *farthest;

    for (int i = 0; i < PL_DELETED_RANGES_IN_A_BUCKET; i++) {
        struct pl_deleted_range *range = &bucket->ranges[i];

        if (!contains(range, key))
            continue;
        if (compare(range->low, key) == 0)
            *range = (struct pl_deleted_range){ 0 };
        else
            range->high = find_neighbour(deleted, key, -1);
    }
    if (farthest == NULL)
        return;
    above.low = find_neighbour(deleted, key, 1);
    insert(deleted, bucket, above);
}

/* The walk has not seen later versions. Returns the last node up to which no key has a value in those either, or NULL. */
static const struct pl_memtable_node *confirm(const struct pl_deleted_ranges *deleted,
                                              struct pl_deleted_bucket *bucket,
                                              const struct pl_memtable_node *low,
                                              const struct pl_memtable_node *high)
{
    const struct pl_memtable_node *last = NULL,
                                  *node = pl_memtable_seek(deleted->active, pl_memtable_key(low));
    struct pl_memtable_entry entry;

    while (node != NULL && compare(node, pl_memtable_key(high)) <= 0) {
        const struct pl_deleted_range *known;

        pl_memtable_read(node, &entry);
        if (!entry.tombstone)
            return last;
        last = node;
        known = find_farthest(bucket, UINT64_MAX, entry.key, 1);
        node = known != NULL ? pl_memtable_seek(deleted->active, pl_memtable_key(known->high))
                             : pl_memtable_next(node);
    }
    return high;
}

/* ---- the writer ---- */

void pl_deleted_ranges_reset(struct pl_deleted_ranges *deleted, const struct pl_memtable *active,
                             const struct pl_memtable *frozen)
{
    pthread_mutex_lock(&deleted->lock);
    deleted->is_on = deleted->tombstone_count >= TOMBSTONES_MIN;
    if (active != deleted->active)
        deleted->tombstone_count = 0;
    deleted->active = active;
    deleted->frozen = frozen;
    for (int i = 0; i < PL_DELETED_BUCKETS; i++)
        if (atomic_load(&deleted->buckets[i].is_used) != 0)
            memset(&deleted->buckets[i], 0, sizeof deleted->buckets[i]);
    pthread_mutex_unlock(&deleted->lock);
}

/* Both sides write `is_used`. So either this sees the flag, or confirm() sees the new value. */
static void note_put(struct pl_deleted_ranges *deleted, struct pl_bytes key)
{
    struct pl_deleted_bucket *bucket = bucket_of(deleted, key);

    if (atomic_fetch_add(&bucket->is_used, 0) == 0)
        return;
    pthread_mutex_lock(&deleted->lock);
    if (contains(&bucket->hull, key))
        split(deleted, bucket, key);
    pthread_mutex_unlock(&deleted->lock);
}

void pl_deleted_ranges_note(struct pl_deleted_ranges *deleted, const struct pl_memtable_entry *entries,
                            size_t count)
{
    for (const struct pl_memtable_entry *entry = entries; entry < entries + count; entry++)
        if (entry->tombstone)
            deleted->tombstone_count++;
        else if (deleted->is_on && entry->key.len >= PL_DELETED_PREFIX_BYTES)
            note_put(deleted, entry->key);
    if (deleted->is_on || deleted->tombstone_count < TOMBSTONES_MIN)
        return;
    pthread_mutex_lock(&deleted->lock);
    deleted->is_on = true;
    pthread_mutex_unlock(&deleted->lock);
}

/* ---- walks ---- */

static bool applies_to(const struct pl_deleted_ranges *deleted, struct pl_memtable *const tables[2])
{
    return deleted->is_on && deleted->active == tables[0] && deleted->frozen == tables[1];
}

const struct pl_memtable_node *pl_deleted_ranges_find(struct pl_deleted_ranges *deleted,
                                                      struct pl_memtable *const tables[2], uint64_t version,
                                                      struct pl_bytes key, int by)
{
    const struct pl_memtable_node *end = NULL;
    struct pl_deleted_range *range;

    pthread_mutex_lock(&deleted->lock);
    range = !applies_to(deleted, tables) ? NULL : find_farthest(bucket_of(deleted, key), version, key, by);
    if (range != NULL) {
        range->last_use = ++deleted->use_count;
        end = end_of(range, by);
    }
    pthread_mutex_unlock(&deleted->lock);
    return end;
}

/* Walks of an older version find the same range again and again. Its copies would displace the ranges that they can use. */
static bool is_known(struct pl_deleted_bucket *bucket, const struct pl_memtable_node *low,
                     const struct pl_memtable_node *high)
{
    const struct pl_deleted_range *known = find_farthest(bucket, UINT64_MAX, pl_memtable_key(low), 1);

    return known != NULL && compare(known->high, pl_memtable_key(high)) >= 0;
}

void pl_deleted_ranges_add(struct pl_deleted_ranges *deleted, struct pl_memtable *const tables[2],
                           const struct pl_memtable_node *low, const struct pl_memtable_node *high)
{
    struct pl_deleted_bucket *bucket = bucket_of(deleted, pl_memtable_key(low));

    pthread_mutex_lock(&deleted->lock);
    if (applies_to(deleted, tables)) {
        (void)atomic_exchange(&bucket->is_used, 1);
        high = confirm(deleted, bucket, low, high);
        if (high != NULL && high != low && !is_known(bucket, low, high))
            insert(deleted, bucket,
                   (struct pl_deleted_range){ low, high, atomic_load(&deleted->written_version) });
    }
    pthread_mutex_unlock(&deleted->lock);
}
