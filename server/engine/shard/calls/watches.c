/* SPDX-License-Identifier: MIT */
#include "engine/shard/calls/watches.h"

#include <stdlib.h>

enum { BUCKETS_MIN = 64, BUCKETS_PER_SLOT = 4 }; /* so that most writes find an empty bucket */

/* ---- hash tables ---- */

static struct pl_watch_slot **bucket_of(const struct pl_watch_table *table, uint64_t hash)
{
    return &table->buckets[hash & (table->bucket_count - 1)];
}

static struct pl_watch_slot *first_in(const struct pl_watch_table *table, uint64_t hash)
{
    return table->count == 0 ? NULL : *bucket_of(table, hash);
}

static void insert(struct pl_watch_table *table, struct pl_watch_slot *slot)
{
    slot->next = *bucket_of(table, slot->hash);
    *bucket_of(table, slot->hash) = slot;
    table->count++;
}

static void erase(struct pl_watch_table *table, const struct pl_watch_slot *slot)
{
    struct pl_watch_slot **at = bucket_of(table, slot->hash);

    while (*at != slot)
        at = &(*at)->next;
    *at = slot->next;
    table->count--;
}

static bool reserve(struct pl_watch_table *table)
{
    struct pl_watch_table larger = { .bucket_count =
                                         table->bucket_count == 0 ? BUCKETS_MIN : 2 * table->bucket_count };

    if (table->count * BUCKETS_PER_SLOT < table->bucket_count)
        return true;
    larger.buckets = calloc(larger.bucket_count, sizeof(struct pl_watch_slot *));
    if (larger.buckets == NULL)
        return false;
    for (size_t i = 0; i < table->bucket_count; i++)
        for (struct pl_watch_slot *slot = table->buckets[i], *next; slot != NULL; slot = next) {
            next = slot->next;
            insert(&larger, slot);
        }
    free(table->buckets);
    *table = larger;
    return true;
}

/* ---- watches ---- */

static struct pl_read_watch *watch_of(struct pl_watch_slot *slot)
{
    return pl_container_of(slot, struct pl_read_watch, slot);
}

/* A range lies within one partition key, whose hash is part of each store key. */
static uint64_t hash_of(struct pl_bytes key, bool is_range)
{
    return is_range ? pl_get_be64(key.data + PL_KEY_SPACE_BYTES) : pl_key_hash(key);
}

static struct pl_read_watch *find_or_add(struct pl_watches *watches, uint64_t hash, struct pl_bytes entry,
                                         int64_t until_ms)
{
    struct pl_read_watch *watch;

    for (struct pl_watch_slot *slot = first_in(&watches->by_key, hash); slot != NULL; slot = slot->next)
        if (watch_of(slot)->until_ms == until_ms && pl_bytes_equal(watch_of(slot)->read.whole, entry))
            return watch_of(slot);
    watch = reserve(&watches->by_key) ? malloc(sizeof *watch + entry.len) : NULL;
    if (watch == NULL)
        return NULL;
    *watch = (struct pl_read_watch){
        .slot.hash = hash, .id = ++watches->last_id, .until_ms = until_ms, .read.whole = pl_str("")
    };
    entry.data = memcpy(watch->entry, entry.data, entry.len);
    watches->size_bytes += sizeof *watch + entry.len;
    (void)pl_read_set_take(&entry, &watch->read);
    pl_list_init(&watch->subscriptions);
    pl_list_init(&watch->changed);
    insert(&watches->by_key, &watch->slot);
    return watch;
}

struct pl_read_watch *pl_watches_find(const struct pl_watches *watches, uint64_t hash, uint64_t id)
{
    for (struct pl_watch_slot *slot = first_in(&watches->by_key, hash); slot != NULL; slot = slot->next)
        if (watch_of(slot)->id == id)
            return watch_of(slot);
    return NULL;
}

void pl_watches_mark(struct pl_watches *watches, struct pl_read_watch *watch)
{
    if (pl_list_is_empty(&watch->changed))
        pl_list_append(&watches->changed, &watch->changed);
}

static bool covers(const struct pl_read *read, struct pl_bytes key)
{
    if (!read->is_range)
        return pl_bytes_equal(key, read->place.key);
    return pl_bytes_compare(key, read->place.key) >= 0 && pl_bytes_compare(key, read->place.full) < 0;
}

static void mark_in_bucket(struct pl_watches *watches, uint64_t hash, struct pl_bytes key)
{
    for (struct pl_watch_slot *slot = first_in(&watches->by_key, hash); slot != NULL; slot = slot->next)
        if (slot->hash == hash && covers(&watch_of(slot)->read, key))
            pl_watches_mark(watches, watch_of(slot));
}

void pl_watches_mark_key(struct pl_watches *watches, struct pl_bytes key)
{
    mark_in_bucket(watches, hash_of(key, true), key);
    mark_in_bucket(watches, hash_of(key, false), key);
}

/* ---- cohorts ---- */

/* False if `watch` is NULL. */
static bool subscribe(struct pl_watches *watches, struct pl_cohort *cohort, struct pl_read_watch *watch)
{
    struct pl_subscription *subscription = &cohort->subscriptions[cohort->subscription_count];

    if (watch == NULL)
        return false;
    *subscription = (struct pl_subscription){ .watch = watch, .cohort = cohort };
    pl_list_append(&watch->subscriptions, &subscription->link);
    cohort->subscription_count++;
    watches->size_bytes += sizeof *subscription;
    return true;
}

static void unsubscribe(struct pl_watches *watches, struct pl_subscription *subscription)
{
    struct pl_read_watch *watch = subscription->watch;

    pl_list_remove(&subscription->link);
    watches->size_bytes -= sizeof *subscription;
    if (!pl_list_is_empty(&watch->subscriptions))
        return;
    pl_list_remove(&watch->changed);
    erase(&watches->by_key, &watch->slot);
    watches->size_bytes -= sizeof *watch + watch->read.whole.len;
    free(watch);
}

static bool subscribe_all(struct pl_watches *watches, struct pl_cohort *cohort, struct pl_bytes reads,
                          int64_t until_ms)
{
    struct pl_read read;

    while (pl_read_set_take(&reads, &read))
        if (!subscribe(watches, cohort,
                       find_or_add(watches, hash_of(read.place.key, read.is_range), read.whole, 0)))
            return false;
    if (until_ms == 0)
        return true;
    cohort->timer =
        find_or_add(watches, pl_key_hash(pl_bytes(&until_ms, sizeof until_ms)), pl_str(""), until_ms);
    return subscribe(watches, cohort, cohort->timer);
}

struct pl_cohort *pl_watches_add_cohort(struct pl_watches *watches, struct pl_digest signature,
                                        struct pl_bytes reads, int64_t until_ms)
{
    size_t count = until_ms != 0;
    struct pl_cohort *cohort;
    struct pl_read read;

    for (struct pl_bytes rest = reads; pl_read_set_take(&rest, &read);)
        count++;
    cohort = reserve(&watches->by_signature)
                 ? malloc(sizeof *cohort + count * sizeof cohort->subscriptions[0])
                 : NULL;
    if (cohort == NULL)
        return NULL;
    *cohort = (struct pl_cohort){ .slot.hash = signature.low, .signature = signature };
    pl_list_init(&cohort->calls);
    pl_list_append(&watches->cohorts, &cohort->link);
    insert(&watches->by_signature, &cohort->slot);
    if (subscribe_all(watches, cohort, reads, until_ms))
        return cohort;
    pl_watches_remove_cohort(watches, cohort);
    return NULL;
}

void pl_watches_remove_cohort(struct pl_watches *watches, struct pl_cohort *cohort)
{
    for (uint32_t i = 0; i < cohort->subscription_count; i++)
        unsubscribe(watches, &cohort->subscriptions[i]);
    pl_list_remove(&cohort->link);
    erase(&watches->by_signature, &cohort->slot);
    free(cohort);
}

struct pl_cohort *pl_watches_find_cohort(const struct pl_watches *watches, struct pl_digest signature)
{
    for (struct pl_watch_slot *slot = first_in(&watches->by_signature, signature.low); slot != NULL;
         slot = slot->next) {
        struct pl_cohort *cohort = pl_container_of(slot, struct pl_cohort, slot);

        if (cohort->signature.low == signature.low && cohort->signature.high == signature.high)
            return cohort;
    }
    return NULL;
}

void pl_watches_init(struct pl_watches *watches)
{
    *watches = (struct pl_watches){ 0 };
    pl_list_init(&watches->cohorts);
    pl_list_init(&watches->changed);
}

void pl_watches_deinit(struct pl_watches *watches)
{
    PL_LIST_EACH (at, &watches->cohorts) {
        pl_watches_remove_cohort(watches, pl_container_of(at, struct pl_cohort, link));
    }
    free(watches->by_key.buckets);
    free(watches->by_signature.buckets);
}
