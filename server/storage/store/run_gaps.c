/* SPDX-License-Identifier: MIT */
#include "storage/store/run_gaps.h"

#include <stdlib.h>

struct pl_run_gap {
    struct pl_run_key low, high;
    uint64_t flush_count; /* from which on it holds */
    uint64_t last_use;
};

void pl_run_gaps_init(struct pl_run_gaps *gaps)
{
    pthread_mutex_init(&gaps->lock, NULL);
}

void pl_run_gaps_deinit(struct pl_run_gaps *gaps)
{
    for (int b = 0; b < PL_RUN_GAP_BUCKETS; b++)
        for (int i = 0; i < PL_RUN_GAPS_IN_A_BUCKET; i++)
            free(gaps->buckets[b][i]);
    pthread_mutex_destroy(&gaps->lock);
}

static struct pl_run_gap **bucket_of(struct pl_run_gaps *gaps, struct pl_bytes prefix)
{
    return gaps->buckets[pl_filter_hash(prefix) % PL_RUN_GAP_BUCKETS];
}

static int compare(const struct pl_run_key *end, struct pl_bytes key)
{
    return pl_bytes_compare(pl_run_key_view(end), key);
}

/* With the lock. It replaces the gaps that it includes, or else takes a free place, or that of the gap which was unused for longest. */
static void insert(struct pl_run_gaps *gaps, struct pl_run_gap **bucket, const struct pl_run_gap *gap)
{
    struct pl_run_gap **place = bucket;

    for (struct pl_run_gap **at = bucket; at < bucket + PL_RUN_GAPS_IN_A_BUCKET; at++) {
        if (*at != NULL && compare(&gap->low, pl_run_key_view(&(*at)->low)) <= 0 &&
            compare(&gap->high, pl_run_key_view(&(*at)->high)) >= 0) {
            free(*at);
            *at = NULL;
        }
        if (*place != NULL && (*at == NULL || (*at)->last_use < (*place)->last_use))
            place = at;
    }
    if (*place == NULL)
        *place = malloc(sizeof **place);
    if (*place == NULL)
        return;
    **place = *gap;
    (*place)->last_use = ++gaps->use_count;
}

/* ---- flushes ---- */

/* Keep the parts below the table's first value in the gap, and above its last key there. Walks find those in between again. */
static void split(struct pl_run_gaps *gaps, struct pl_run_gap **bucket, struct pl_run_gap *gap,
                  const struct pl_memtable *table)
{
    struct pl_bytes first = { 0 }, last;
    struct pl_memtable_entry entry;
    struct pl_run_gap above;

    for (const struct pl_memtable_node *node = pl_memtable_seek(table, pl_run_key_view(&gap->low));
         node != NULL && compare(&gap->high, pl_memtable_key(node)) > 0; node = pl_memtable_next(node)) {
        pl_memtable_read(node, &entry);
        if (entry.tombstone)
            continue;
        first = entry.key;
        break;
    }
    if (first.len == 0)
        return;
    last = pl_memtable_key(pl_memtable_seek_before(table, pl_run_key_view(&gap->high)));
    above = *gap;
    pl_run_key_set(&gap->high, first);
    if (last.len >= PL_STORE_KEY_MAX)
        return;
    pl_run_key_set(&above.low, last);
    above.low.bytes[above.low.len++] = 0;
    insert(gaps, bucket, &above);
}

void pl_run_gaps_note_flush(struct pl_run_gaps *gaps, const struct pl_run_list *list,
                            const struct pl_memtable *table)
{
    pthread_mutex_lock(&gaps->lock);
    for (int b = 0; b < PL_RUN_GAP_BUCKETS; b++)
        for (int i = 0; i < PL_RUN_GAPS_IN_A_BUCKET; i++)
            if (gaps->buckets[b][i] != NULL)
                split(gaps, gaps->buckets[b], gaps->buckets[b][i], table);
    gaps->flush_count = list->flush_count;
    pthread_mutex_unlock(&gaps->lock);
}

/* ---- walks ---- */

bool pl_run_gaps_find(struct pl_run_gaps *gaps, const struct pl_run_list *list, struct pl_bytes prefix,
                      struct pl_bytes key, int by, struct pl_run_key *out)
{
    struct pl_run_gap **bucket = bucket_of(gaps, prefix), *best = NULL;
    struct pl_bytes farthest = key;

    pthread_mutex_lock(&gaps->lock);
    for (int i = 0; i < PL_RUN_GAPS_IN_A_BUCKET && list->flush_count <= gaps->flush_count; i++) {
        struct pl_run_gap *gap = bucket[i];
        struct pl_bytes end;

        if (gap == NULL || gap->flush_count > list->flush_count || compare(&gap->low, key) > 0 ||
            compare(&gap->high, key) <= 0)
            continue;
        end = pl_run_key_view(by > 0 ? &gap->high : &gap->low);
        if (by * pl_bytes_compare(end, farthest) > 0 && pl_bytes_has_prefix(end, prefix)) {
            best = gap;
            farthest = end;
        }
    }
    if (best != NULL) {
        best->last_use = ++gaps->use_count;
        pl_run_key_set(out, farthest);
    }
    pthread_mutex_unlock(&gaps->lock);
    return best != NULL;
}

void pl_run_gaps_add(struct pl_run_gaps *gaps, const struct pl_run_list *list, struct pl_bytes prefix,
                     struct pl_bytes low, struct pl_bytes high)
{
    struct pl_run_gap gap = { .flush_count = list->flush_count }, **bucket = bucket_of(gaps, prefix);

    pl_run_key_set(&gap.low, low);
    pl_run_key_set(&gap.high, high);
    pthread_mutex_lock(&gaps->lock);
    if (list->flush_count == gaps->flush_count)
        insert(gaps, bucket, &gap);
    pthread_mutex_unlock(&gaps->lock);
}
