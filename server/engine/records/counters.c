/* SPDX-License-Identifier: MIT */
#include "engine/records/counters.h"

#include <pthread.h>
#include <stdlib.h>

enum { LISTS = 1024 };

struct entry {
    struct pl_count count;
    bool changed;
};

/* Sorted by (id, partition). A table's counts are neighbours, so a total is one short walk. */
struct list {
    struct entry *entries;
    size_t count;
    size_t capacity;
};

struct pl_counters {
    pthread_mutex_t lock;     /* other threads read totals; each change is a single addition */
    struct list lists[LISTS]; /* by id, so that an insertion moves few entries */
    size_t list_count;        /* all later lists are empty */
};

int pl_counters_new(struct pl_counters **out)
{
    struct pl_counters *counters = calloc(1, sizeof *counters);

    if (counters == NULL)
        return PL_ENOMEM;
    pthread_mutex_init(&counters->lock, NULL);
    *out = counters;
    return 0;
}

void pl_counters_free(struct pl_counters *counters)
{
    if (counters == NULL)
        return;
    pthread_mutex_destroy(&counters->lock);
    for (size_t i = 0; i < counters->list_count; i++)
        free(counters->lists[i].entries);
    free(counters);
}

static size_t lower_bound(const struct list *list, uint32_t id, uint16_t partition)
{
    uint64_t wanted = (uint64_t)id << 16 | partition;
    size_t low = 0, high = list->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const struct pl_count *at = &list->entries[middle].count;

        if (((uint64_t)at->id << 16 | at->partition) < wanted)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static int insert_at(struct list *list, size_t at, uint16_t partition, uint32_t id)
{
    if (list->count == list->capacity) {
        size_t capacity = list->capacity == 0 ? 64 : list->capacity * 2;
        struct entry *entries = realloc(list->entries, capacity * sizeof *entries);

        if (entries == NULL)
            return PL_ENOMEM;
        list->entries = entries;
        list->capacity = capacity;
    }
    memmove(list->entries + at + 1, list->entries + at, (list->count - at) * sizeof(struct entry));
    list->entries[at] = (struct entry){ .count = { .partition = partition, .id = id } };
    list->count++;
    return 0;
}

int pl_counters_add(struct pl_counters *counters, uint16_t partition, uint32_t id, int64_t items,
                    int64_t size_bytes)
{
    struct list *list = &counters->lists[id % LISTS];
    size_t at;
    int rc = 0;

    pthread_mutex_lock(&counters->lock);
    if (id % LISTS >= counters->list_count)
        counters->list_count = id % LISTS + 1;
    at = lower_bound(list, id, partition);
    if (at == list->count || list->entries[at].count.id != id ||
        list->entries[at].count.partition != partition)
        rc = insert_at(list, at, partition, id);
    if (rc == 0) {
        list->entries[at].count.items += items;
        list->entries[at].count.size_bytes += size_bytes;
        list->entries[at].changed = true;
    }
    pthread_mutex_unlock(&counters->lock);
    return rc;
}

struct pl_count pl_counters_sum(struct pl_counters *counters, uint32_t id, uint16_t first, uint16_t last)
{
    const struct list *list = &counters->lists[id % LISTS];
    struct pl_count total = { .id = id };

    pthread_mutex_lock(&counters->lock);
    for (size_t i = lower_bound(list, id, first);
         i < list->count && list->entries[i].count.id == id && list->entries[i].count.partition <= last;
         i++) {
        total.items += list->entries[i].count.items;
        total.size_bytes += list->entries[i].count.size_bytes;
    }
    pthread_mutex_unlock(&counters->lock);
    return total;
}

struct pl_count pl_counters_total(struct pl_counters *counters, uint32_t id)
{
    return pl_counters_sum(counters, id, 0, UINT16_MAX);
}

/* Only the shard changes entries, and only the shard calls this. So no lock is needed to read. */
static int visit(const struct pl_counters *counters, bool only_changed,
                 int (*each)(void *state, const struct pl_count *count), void *state)
{
    int rc = 0;

    for (const struct list *list = counters->lists; list < counters->lists + counters->list_count; list++)
        for (size_t i = 0; i < list->count && rc == 0; i++)
            if (list->entries[i].changed || !only_changed)
                rc = each(state, &list->entries[i].count);
    return rc;
}

int pl_counters_each_changed(struct pl_counters *counters,
                             int (*each)(void *state, const struct pl_count *count), void *state)
{
    return visit(counters, true, each, state);
}

int pl_counters_each(struct pl_counters *counters, int (*each)(void *state, const struct pl_count *count),
                     void *state)
{
    return visit(counters, false, each, state);
}

static void mark_stored(struct list *list)
{
    size_t kept = 0;

    for (size_t i = 0; i < list->count; i++) {
        struct entry entry = list->entries[i];

        entry.changed = false;
        if (entry.count.items != 0 || entry.count.size_bytes != 0)
            list->entries[kept++] = entry;
    }
    list->count = kept;
}

void pl_counters_mark_stored(struct pl_counters *counters)
{
    pthread_mutex_lock(&counters->lock);
    for (size_t i = 0; i < counters->list_count; i++)
        mark_stored(&counters->lists[i]);
    pthread_mutex_unlock(&counters->lock);
}
