/* SPDX-License-Identifier: MIT */
#include "daemon/loop/tally.h"

#include "base/error.h"

#include <stdlib.h>
#include <xxhash.h>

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
    pl_hash_table_deinit(&tally->entries);
    pthread_mutex_destroy(&tally->lock);
}

static struct pl_tally_entry *entry_at(struct pl_hash_entry *link)
{
    return pl_container_of(link, struct pl_tally_entry, link);
}

struct pl_tally_entry *pl_tally_find(const struct pl_tally *tally, struct pl_bytes name)
{
    PL_HASH_TABLE_EACH_WITH (at, &tally->entries, XXH3_64bits(name.data, name.len))
        if (pl_bytes_equal(pl_tally_name(entry_at(at)), name))
            return entry_at(at);
    return NULL;
}

static struct pl_tally_entry *add_unlocked(struct pl_tally *tally, struct pl_bytes name)
{
    struct pl_tally_entry *entry = calloc(1, sizeof *entry + name.len);

    if (entry == NULL)
        return NULL;
    entry->name_len = name.len;
    memcpy(entry->name, name.data, name.len);
    pl_hash_table_add(&tally->entries, &entry->link, XXH3_64bits(name.data, name.len));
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
    PL_HASH_TABLE_EACH (at, &tally->entries) {
        if (!is_gone(state, entry_at(at)))
            continue;
        pthread_mutex_lock(&tally->lock);
        pl_hash_table_remove(&tally->entries, at);
        pthread_mutex_unlock(&tally->lock);
        free(entry_at(at));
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
    pl_counter_add(&to->remote_read_calls, from->remote_read_calls);
    if (from->remote_read_id != 0)
        to->remote_read_id = from->remote_read_id;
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
    for (struct pl_hash_entry *at = from->entries.oldest; at != NULL && rc == 0; at = at->newer)
        rc = merge_entry(sum, entry_at(at));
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
    const struct pl_tally_entry **all = calloc(tally->entries.count + 1, sizeof(struct pl_tally_entry *));
    size_t count = 0;

    if (all == NULL)
        return NULL;
    PL_HASH_TABLE_EACH (at, &tally->entries)
        all[count++] = entry_at(at);
    qsort(all, count, sizeof(struct pl_tally_entry *), compare_times);
    return all;
}
