/* SPDX-License-Identifier: MIT */
#include "storage/store/run_walk.h"

#include "storage/store/run_cursor.h"
#include "storage/store/runs.h"
#include "storage/store/store_internal.h"

#include <stdlib.h>

enum { GAP_COUNT = 4, LONG_GAP_KEYS = 256 };

/* No key from `low` up to `high`, which is excluded, has a value. */
struct gap {
    struct pl_run_key low, high;
};

struct pl_run_walk {
    struct pl_cursor *tree;
    struct pl_run_cursor *cursor;
    struct pl_txn *txn;
    struct pl_run_sources sources;
    int by;
    struct pl_bytes key; /* that was given last */

    uint64_t flush_count; /* of the lists in which the gaps hold */
    uint32_t gap_count;   /* ever found in those; the newest replaces the oldest */
    struct gap gaps[GAP_COUNT];
};

struct pl_run_walk *pl_run_walk_new(struct pl_cursor *tree)
{
    struct pl_run_walk *walk = calloc(1, sizeof *walk);

    if (walk == NULL)
        return NULL;
    walk->tree = tree;
    walk->cursor = pl_run_cursor_new();
    if (walk->cursor != NULL)
        return walk;
    free(walk);
    return NULL;
}

void pl_run_walk_free(struct pl_run_walk *walk)
{
    if (walk != NULL)
        pl_run_cursor_free(walk->cursor);
    free(walk);
}

/* ---- gaps ---- */

/* Among keys of one kind that belongs in runs, only a flush changes what is deleted. */
static bool keeps_gaps(const struct pl_run_walk *walk, struct pl_bytes at)
{
    return walk->sources.prefix_len > PL_STORE_KIND_AT && at.len <= PL_STORE_KEY_MAX;
}

/* Where a walk from `at` can begin instead. A gap of another prefix may have been found without some of the runs. */
static struct pl_bytes skip_gaps(const struct pl_run_walk *walk, struct pl_bytes at)
{
    struct pl_bytes prefix = pl_bytes(at.data, walk->sources.prefix_len);

    for (uint32_t i = 0; i < walk->gap_count && i < GAP_COUNT; i++) {
        struct pl_bytes low = pl_run_key_view(&walk->gaps[i].low),
                        high = pl_run_key_view(&walk->gaps[i].high);
        struct pl_bytes end = walk->by > 0 ? high : low;

        if (pl_bytes_compare(low, at) <= 0 && pl_bytes_compare(at, high) <= 0 &&
            pl_bytes_has_prefix(end, prefix))
            at = end;
    }
    return at;
}

static void keep_gap(struct pl_run_walk *walk, struct pl_bytes at, struct pl_bytes last_tombstone)
{
    struct gap *gap = &walk->gaps[walk->gap_count++ % GAP_COUNT];

    pl_run_key_set(walk->by > 0 ? &gap->low : &gap->high, at);
    pl_run_key_set(walk->by > 0 ? &gap->high : &gap->low, last_tombstone);
}

/* ---- walking ---- */

/* Go on from `record` to a key that has a value. `last_tombstone` is set only if the way there was long. */
static int arrive(struct pl_run_walk *walk, int rc, const struct pl_run_record *record,
                  struct pl_bytes *last_tombstone, struct pl_bytes *key, struct pl_bytes *value)
{
    uint64_t skipped = 0;

    for (; rc == 0 && record->is_tombstone; rc = pl_run_cursor_step(walk->cursor, &record))
        if (++skipped >= LONG_GAP_KEYS)
            *last_tombstone = record->key;
    if (skipped >= LONG_GAP_KEYS)
        pl_runs_note_skipped(walk->txn->store->runs, skipped);
    if (rc != 0)
        return pl_store_note_read(walk->txn->store, rc);
    walk->key = record->key;
    if (key != NULL)
        *key = record->key;
    if (value != NULL)
        *value = record->value;
    return 0;
}

static int seek(struct pl_run_walk *walk, struct pl_bytes at, int by, struct pl_bytes *key,
                struct pl_bytes *value)
{
    const struct pl_run_record *record = NULL;
    struct pl_bytes last_tombstone = { 0 };
    int rc;

    walk->by = by;
    rc = pl_run_cursor_seek(walk->cursor, &walk->sources, keeps_gaps(walk, at) ? skip_gaps(walk, at) : at, by,
                            &record);
    rc = arrive(walk, rc, record, &last_tombstone, key, value);
    if (last_tombstone.len > 0 && keeps_gaps(walk, at))
        keep_gap(walk, at, last_tombstone);
    return rc;
}

int pl_run_walk_seek(struct pl_run_walk *walk, struct pl_txn *txn, struct pl_bytes at, size_t prefix_len,
                     int by, struct pl_bytes *key, struct pl_bytes *value)
{
    const struct pl_run_list *list = txn->runs;
    bool needs_tree = prefix_len <= PL_STORE_KIND_AT || list->tree_has_items;

    if (walk->flush_count != list->flush_count)
        walk->gap_count = 0;
    walk->flush_count = list->flush_count;
    walk->txn = txn;
    walk->sources = (struct pl_run_sources){
        .list = list, .count = list->count, .tree = needs_tree ? walk->tree : NULL, .prefix_len = prefix_len
    };
    return seek(walk, at, by, key, value);
}

int pl_run_walk_step(struct pl_run_walk *walk, int by, struct pl_bytes *key, struct pl_bytes *value)
{
    const struct pl_run_record *record = NULL;
    struct pl_bytes last_tombstone;
    int rc = 0;

    if (by != walk->by && by < 0)
        return seek(walk, walk->key, by, key, value);
    if (by != walk->by)
        rc = seek(walk, walk->key, by, NULL, NULL);
    if (rc == 0)
        rc = pl_run_cursor_step(walk->cursor, &record);
    return arrive(walk, rc, record, &last_tombstone, key, value);
}
