/* SPDX-License-Identifier: MIT */
#include "daemon/loop/tally.h"

#include "base/error.h"

#include <stdlib.h>
#include <xxhash.h>

enum { BUCKETS_MIN = 16 };

const char *pl_tally_kind_name(enum pl_tally_kind kind)
{
    static const char *const names[PL_TALLY_KIND_TOTAL] = { "table", "procedure", "key" };

    return names[kind];
}

void pl_tally_init(struct pl_tally *tally)
{
    *tally = (struct pl_tally){ .lock = PTHREAD_MUTEX_INITIALIZER };
}

static bool always(void *state, const struct pl_tally_entry *entry)
{
    (void)state;
    (void)entry;
    return true;
}

void pl_tally_deinit(struct pl_tally *tally)
{
    pl_tally_remove_if(tally, always, NULL);
    free(tally->buckets);
    pthread_mutex_destroy(&tally->lock);
}

static struct pl_tally_entry **chain_of(const struct pl_tally *tally, struct pl_bytes name)
{
    return &tally->buckets[XXH3_64bits(name.data, name.len) & (tally->bucket_count - 1)];
}

struct pl_tally_entry *pl_tally_find(const struct pl_tally *tally, struct pl_bytes name)
{
    struct pl_tally_entry *entry = tally->count == 0 ? NULL : *chain_of(tally, name);

    while (entry != NULL && !pl_bytes_equal(pl_tally_name(entry), name))
        entry = entry->next;
    return entry;
}

static void link_entry(struct pl_tally *tally, struct pl_tally_entry *entry)
{
    struct pl_tally_entry **chain = chain_of(tally, pl_tally_name(entry));

    entry->next = *chain;
    *chain = entry;
}

static int grow(struct pl_tally *tally)
{
    uint32_t old_count = tally->bucket_count, count = old_count == 0 ? BUCKETS_MIN : 2 * old_count;
    struct pl_tally_entry **old = tally->buckets, **buckets = calloc(count, sizeof(struct pl_tally_entry *));

    if (buckets == NULL)
        return PL_ENOMEM;
    tally->buckets = buckets;
    tally->bucket_count = count;
    for (uint32_t i = 0; i < old_count; i++)
        for (struct pl_tally_entry *entry = old[i], *next; entry != NULL; entry = next) {
            next = entry->next;
            link_entry(tally, entry);
        }
    free(old);
    return 0;
}

static struct pl_tally_entry *add_unlocked(struct pl_tally *tally, struct pl_bytes name)
{
    struct pl_tally_entry *entry;

    if (tally->count == tally->bucket_count && grow(tally) != 0)
        return NULL;
    entry = calloc(1, sizeof *entry + name.len);
    if (entry == NULL)
        return NULL;
    entry->name_len = name.len;
    memcpy(entry->name, name.data, name.len);
    link_entry(tally, entry);
    tally->count++;
    return entry;
}

struct pl_tally_entry *pl_tally_add(struct pl_tally *tally, struct pl_bytes name)
{
    struct pl_tally_entry *entry;

    pthread_mutex_lock(&tally->lock);
    entry = add_unlocked(tally, name);
    pthread_mutex_unlock(&tally->lock);
    return entry;
}

void pl_tally_remove_if(struct pl_tally *tally,
                        bool (*is_gone)(void *state, const struct pl_tally_entry *entry), void *state)
{
    for (uint32_t i = 0; i < tally->bucket_count; i++)
        for (struct pl_tally_entry **at = &tally->buckets[i], *entry; (entry = *at) != NULL;) {
            if (!is_gone(state, entry)) {
                at = &entry->next;
                continue;
            }
            pthread_mutex_lock(&tally->lock);
            *at = entry->next;
            tally->count--;
            pthread_mutex_unlock(&tally->lock);
            free(entry);
        }
}

static int merge_entry(struct pl_tally *sum, const struct pl_tally_entry *from)
{
    struct pl_tally_entry *to = pl_tally_find(sum, pl_tally_name(from));
    uint64_t max_ns = from->max_ns;

    if (to == NULL && (to = add_unlocked(sum, pl_tally_name(from))) == NULL)
        return PL_ENOMEM;
    pl_counter_add(&to->rejected, from->rejected);
    pl_counter_add(&to->untimed, from->untimed);
    pl_counter_add(&to->errors, from->errors);
    pl_counter_add(&to->calls, from->calls);
    pl_counter_add(&to->total_ns, from->total_ns);
    if (max_ns > to->max_ns)
        to->max_ns = max_ns;
    return 0;
}

int pl_tally_merge(struct pl_tally *sum, struct pl_tally *from)
{
    int rc = 0;

    pthread_mutex_lock(&from->lock);
    for (uint32_t i = 0; i < from->bucket_count; i++)
        for (const struct pl_tally_entry *entry = from->buckets[i]; entry != NULL && rc == 0;
             entry = entry->next)
            rc = merge_entry(sum, entry);
    pthread_mutex_unlock(&from->lock);
    return rc;
}

static int compare_times(const void *first, const void *second)
{
    const struct pl_tally_entry *a = *(const struct pl_tally_entry *const *)first;
    const struct pl_tally_entry *b = *(const struct pl_tally_entry *const *)second;

    if (a->total_ns != b->total_ns)
        return a->total_ns > b->total_ns ? -1 : 1;
    return pl_bytes_compare(pl_tally_name(a), pl_tally_name(b));
}

const struct pl_tally_entry **pl_tally_sorted(const struct pl_tally *tally)
{
    const struct pl_tally_entry **all = calloc((size_t)tally->count + 1, sizeof(struct pl_tally_entry *));
    size_t count = 0;

    if (all == NULL)
        return NULL;
    for (uint32_t i = 0; i < tally->bucket_count; i++)
        for (const struct pl_tally_entry *entry = tally->buckets[i]; entry != NULL; entry = entry->next)
            all[count++] = entry;
    qsort(all, count, sizeof(struct pl_tally_entry *), compare_times);
    return all;
}
