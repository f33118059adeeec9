/* SPDX-License-Identifier: MIT */
#include "storage/store/run_walk.h"

#include "storage/store/run_cursor.h"
#include "storage/store/runs.h"
#include "storage/store/store_internal.h"

#include <stdlib.h>

enum { STEPS_BETWEEN_JUMPS = 8, STEPS_WORTH_A_GAP = 32, STEPS_WORTH_A_MERGE = 256 };

struct pl_run_walk {
    struct pl_cursor *tree;
    struct pl_run_cursor *cursor;
    struct pl_txn *txn;
    struct pl_run_sources sources;
    int by;
    struct pl_bytes key; /* that was given last */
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

/* Only a walk within one kind of keys has gaps, because the tree's other kinds change without a new run. */
static int pass_tombstones(struct pl_run_walk *walk, const struct pl_run_record **record)
{
    const struct pl_run_sources *sources = &walk->sources;
    struct pl_runs *runs = walk->txn->store->runs;
    struct pl_bytes first = (*record)->key, last = first;
    struct pl_bytes prefix = pl_bytes(first.data, sources->prefix_len);
    bool has_gaps = prefix.len > PL_STORE_KIND_AT;
    struct pl_run_key end;
    uint64_t steps = 0;
    int rc = 0;

    while (rc == 0 && (*record)->is_tombstone) {
        last = (*record)->key;
        if (++steps % STEPS_BETWEEN_JUMPS == 0 && has_gaps &&
            pl_run_gaps_find(&runs->gaps, sources->list, prefix, last, walk->by, &end)) {
            last = pl_run_key_view(&end);
            rc = pl_run_cursor_seek(walk->cursor, sources, last, walk->by, record);
        } else {
            rc = pl_run_cursor_step(walk->cursor, record);
        }
    }
    if (steps >= STEPS_WORTH_A_GAP && has_gaps)
        pl_run_gaps_add(&runs->gaps, sources->list, prefix, walk->by > 0 ? first : last,
                        walk->by > 0 ? last : first);
    if (steps >= STEPS_WORTH_A_MERGE)
        pl_runs_note_skipped(runs, steps);
    return rc;
}

/* `rc` and `record` are the result of a move. */
static int arrive(struct pl_run_walk *walk, int rc, const struct pl_run_record *record, struct pl_bytes *key,
                  struct pl_bytes *value)
{
    if (rc == 0 && record->is_tombstone)
        rc = pass_tombstones(walk, &record);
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
    int rc = pl_run_cursor_seek(walk->cursor, &walk->sources, at, by, &record);

    walk->by = by;
    return arrive(walk, rc, record, key, value);
}

int pl_run_walk_seek(struct pl_run_walk *walk, struct pl_txn *txn, struct pl_bytes at, size_t prefix_len,
                     int by, struct pl_bytes *key, struct pl_bytes *value)
{
    const struct pl_run_list *list = txn->runs;
    bool needs_tree = prefix_len <= PL_STORE_KIND_AT || list->tree_has_items;

    if (prefix_len > PL_PIECE_PREFIX_BYTES)
        prefix_len = PL_PIECE_PREFIX_BYTES;
    walk->txn = txn;
    walk->sources = (struct pl_run_sources){
        .list = list, .count = list->count, .tree = needs_tree ? walk->tree : NULL, .prefix_len = prefix_len
    };
    walk->sources.probe = pl_cursor_probe(walk->tree);
    return seek(walk, at, by, key, value);
}

int pl_run_walk_step(struct pl_run_walk *walk, int by, struct pl_bytes *key, struct pl_bytes *value)
{
    const struct pl_run_record *record = NULL;
    int rc = 0;

    if (by != walk->by && by < 0)
        return seek(walk, walk->key, by, key, value);
    if (by != walk->by)
        rc = seek(walk, walk->key, by, NULL, NULL);
    if (rc == 0)
        rc = pl_run_cursor_step(walk->cursor, &record);
    return arrive(walk, rc, record, key, value);
}
