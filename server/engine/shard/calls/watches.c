/* SPDX-License-Identifier: MIT */
#include "engine/shard/calls/watches.h"

#include <stdlib.h>

/* ---- watches ---- */

static struct pl_read_watch *watch_of(struct pl_hash_entry *slot)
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

    PL_HASH_TABLE_EACH_WITH (slot, &watches->by_key, hash)
        if (watch_of(slot)->until_ms == until_ms && pl_bytes_equal(watch_of(slot)->read.whole, entry))
            return watch_of(slot);
    watch = malloc(sizeof *watch + entry.len);
    if (watch == NULL)
        return NULL;
    *watch =
        (struct pl_read_watch){ .id = ++watches->last_id, .until_ms = until_ms, .read.whole = pl_str("") };
    entry.data = memcpy(watch->entry, entry.data, entry.len);
    watches->size_bytes += sizeof *watch + entry.len;
    (void)pl_read_set_take(&entry, &watch->read);
    pl_list_init(&watch->subscriptions);
    pl_list_init(&watch->changed);
    pl_hash_table_add(&watches->by_key, &watch->slot, hash);
    return watch;
}

struct pl_read_watch *pl_watches_find(const struct pl_watches *watches, uint64_t hash, uint64_t id)
{
    PL_HASH_TABLE_EACH_WITH (slot, &watches->by_key, hash)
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

static void mark_with_hash(struct pl_watches *watches, uint64_t hash, struct pl_bytes key)
{
    PL_HASH_TABLE_EACH_WITH (slot, &watches->by_key, hash)
        if (covers(&watch_of(slot)->read, key))
            pl_watches_mark(watches, watch_of(slot));
}

void pl_watches_mark_key(struct pl_watches *watches, struct pl_bytes key)
{
    mark_with_hash(watches, hash_of(key, true), key);
    mark_with_hash(watches, hash_of(key, false), key);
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
    pl_hash_table_remove(&watches->by_key, &watch->slot);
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
    cohort = malloc(sizeof *cohort + count * sizeof cohort->subscriptions[0]);
    if (cohort == NULL)
        return NULL;
    *cohort = (struct pl_cohort){ .signature = signature };
    pl_list_init(&cohort->calls);
    pl_list_append(&watches->cohorts, &cohort->link);
    pl_hash_table_add(&watches->by_signature, &cohort->slot, signature.low);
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
    pl_hash_table_remove(&watches->by_signature, &cohort->slot);
    free(cohort);
}

struct pl_cohort *pl_watches_find_cohort(const struct pl_watches *watches, struct pl_digest signature)
{
    PL_HASH_TABLE_EACH_WITH (slot, &watches->by_signature, signature.low) {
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
    pl_hash_table_deinit(&watches->by_key);
    pl_hash_table_deinit(&watches->by_signature);
}
