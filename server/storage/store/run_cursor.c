/* SPDX-License-Identifier: MIT */
#include "storage/store/run_cursor.h"

#include "storage/store/run_lookup.h"
#include "storage/store/store_internal.h"

#include <stdlib.h>

struct source {
    struct pl_piece_cursor at; /* of the tree, only the record */
    const struct pl_run *run;  /* NULL: the tree */
    uint32_t piece;
};

struct pl_run_cursor {
    struct pl_run_sources walk;
    int by;
    char prefix[PL_PIECE_PREFIX_BYTES];
    uint64_t passed_bytes;
    struct source *sources; /* newest first */
    struct source **heads;  /* those that have not ended, in the order in which they come */
    uint32_t head_count, capacity;
};

struct pl_run_cursor *pl_run_cursor_new(void)
{
    return calloc(1, sizeof(struct pl_run_cursor));
}

void pl_run_cursor_free(struct pl_run_cursor *cursor)
{
    if (cursor == NULL)
        return;
    free(cursor->sources);
    free(cursor->heads);
    free(cursor);
}

static int reserve(struct pl_run_cursor *cursor, uint32_t count)
{
    if (count <= cursor->capacity)
        return 0;
    free(cursor->sources);
    free(cursor->heads);
    cursor->sources = malloc(2 * (size_t)count * sizeof(struct source));
    cursor->heads = malloc(2 * (size_t)count * sizeof(struct source *));
    cursor->capacity = cursor->sources != NULL && cursor->heads != NULL ? 2 * count : 0;
    return cursor->capacity > 0 ? 0 : PL_ENOMEM;
}

/* ---- one run ---- */

/* `rc` is the result of a move within a piece. Go on into the next piece if that has ended. */
static int settle_run(struct source *source, int by, int rc)
{
    const struct pl_run *run = source->run;

    while (rc == PL_ENOTFOUND) {
        source->piece += (uint32_t)by; /* there is none below 0, which is a large number here */
        if (source->piece >= run->piece_count)
            break;
        rc = pl_piece_enter(&source->at, run->pieces[source->piece], by);
    }
    if (rc == 0 && by < 0 && pl_run_compare(source->at.record.key, pl_run_key_view(&run->from)) < 0)
        return PL_ENOTFOUND;
    return rc;
}

static int seek_run(struct source *source, struct pl_bytes key, int by)
{
    const struct pl_run *run = source->run;

    if (run->from.len > 0 && pl_run_compare(key, pl_run_key_view(&run->from)) <= 0) {
        if (by < 0)
            return PL_ENOTFOUND;
        key = pl_run_key_view(&run->from);
    }
    source->piece = pl_run_find_piece(run, key);
    if (source->piece == run->piece_count) {
        source->at.walked_bytes = 0;
        return by > 0 ? PL_ENOTFOUND : settle_run(source, by, PL_ENOTFOUND);
    }
    return settle_run(source, by,
                      by > 0 ? pl_piece_seek(&source->at, run->pieces[source->piece], key)
                             : pl_piece_seek_before(&source->at, run->pieces[source->piece], key));
}

/* ---- the tree ---- */

static int settle_tree(const struct pl_run_cursor *cursor, struct pl_run_record *record, int rc)
{
    char next[PL_STORE_KIND_AT + 2];

    while (rc == 0 && cursor->walk.only_items && !pl_run_list_takes(cursor->walk.list, record->key))
        rc = pl_cursor_seek_tree(cursor->walk.tree, pl_store_next_kind(record->key, next), 1, &record->key,
                                 &record->value);
    return rc;
}

static int seek_tree(const struct pl_run_cursor *cursor, struct pl_run_record *record, struct pl_bytes key)
{
    record->is_tombstone = false;
    return settle_tree(cursor, record,
                       pl_cursor_seek_tree(cursor->walk.tree, key, cursor->by, &record->key, &record->value));
}

static int step_source(const struct pl_run_cursor *cursor, struct source *source)
{
    struct pl_run_record *record = &source->at.record;

    if (source->run != NULL)
        return settle_run(source, cursor->by, pl_piece_step(&source->at, cursor->by));
    return settle_tree(cursor, record,
                       pl_cursor_step_tree(cursor->walk.tree, cursor->by, &record->key, &record->value));
}

/* ---- all together ---- */

static bool comes_before(const struct pl_run_cursor *cursor, const struct source *a, const struct source *b)
{
    int order = pl_run_compare(a->at.record.key, b->at.record.key);

    return order == 0 ? a < b : (order < 0) == (cursor->by > 0);
}

/* `rc` is the result of the source's seek. */
static int add_head(struct pl_run_cursor *cursor, struct source *source, int rc)
{
    uint32_t i = cursor->head_count;

    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    for (; i > 0 && comes_before(cursor, source, cursor->heads[i - 1]); i--)
        cursor->heads[i] = cursor->heads[i - 1];
    cursor->heads[i] = source;
    cursor->head_count++;
    return 0;
}

/* Most records come from the base, so the first head usually stays first, after one comparison. */
static int step_first_head(struct pl_run_cursor *cursor)
{
    struct source **heads = cursor->heads, *source = heads[0];
    uint32_t i = 0;
    int rc;

    cursor->passed_bytes += source->at.record.key.len + source->at.record.value.len;
    rc = step_source(cursor, source);
    if (rc == PL_ENOTFOUND)
        memmove(heads, heads + 1, --cursor->head_count * sizeof(struct source *));
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    for (; i + 1 < cursor->head_count && comes_before(cursor, heads[i + 1], source); i++)
        heads[i] = heads[i + 1];
    heads[i] = source;
    return 0;
}

static int give(struct pl_run_cursor *cursor, int rc, const struct pl_run_record **out)
{
    size_t len = cursor->walk.prefix_len;
    const struct pl_run_record *record = cursor->head_count == 0 ? NULL : &cursor->heads[0]->at.record;

    if (rc == 0 &&
        (record == NULL || record->key.len < len || memcmp(record->key.data, cursor->prefix, len) != 0))
        rc = PL_ENOTFOUND;
    if (rc == 0)
        *out = record;
    else
        cursor->head_count = 0;
    return rc;
}

struct seek {
    struct pl_run_cursor *cursor;
    struct pl_bytes key;
};

static int seek_runs(void *arg)
{
    const struct seek *seek = arg;
    struct pl_run_cursor *cursor = seek->cursor;
    struct pl_bytes prefix = pl_bytes(cursor->prefix, cursor->walk.prefix_len);
    bool uses_filters = prefix.len == PL_PIECE_PREFIX_BYTES, is_cold = false;
    uint64_t hash = uses_filters ? pl_filter_hash(prefix) : 0;
    int rc = 0;

    for (uint32_t i = 0; i < cursor->walk.count && rc == 0; i++) {
        struct source *source = &cursor->sources[i];
        enum pl_filter_answer answer;

        source->run = &cursor->walk.list->runs[cursor->walk.first + i];
        source->at.is_walk = true;
        source->at.discards = cursor->walk.discards;
        source->at.scrubs = prefix.len == 0;
        source->at.probe = cursor->walk.probe;
        source->at.cached = pl_bytes(NULL, 0);
        answer = uses_filters ? pl_run_ask_prefix(source->run, prefix, hash) : PL_FILTER_MAYBE;
        if (answer == PL_FILTER_MAYBE)
            rc = add_head(cursor, source, seek_run(source, seek->key, cursor->by));
        else if (answer == PL_FILTER_DAMAGED)
            rc = PL_ECORRUPT;
        if (rc == PL_EOVERLOAD && cursor->walk.probe->starts_reads) { /* those of the other runs too */
            is_cold = true;
            rc = 0;
        }
    }
    return rc == 0 && is_cold ? PL_EOVERLOAD : rc;
}

int pl_run_cursor_seek(struct pl_run_cursor *cursor, const struct pl_run_sources *sources,
                       struct pl_bytes key, int by, const struct pl_run_record **out)
{
    int rc = reserve(cursor, sources->count + 1);

    PL_ASSERT(sources->prefix_len <= key.len);
    cursor->walk = *sources;
    if (sources->prefix_len > sizeof cursor->prefix)
        cursor->walk.prefix_len = sizeof cursor->prefix;
    if (sources->prefix_len > 0)
        memcpy(cursor->prefix, key.data, cursor->walk.prefix_len);
    cursor->by = by;
    cursor->head_count = 0;
    cursor->passed_bytes = 0;
    if (rc == 0)
        rc = pl_guard_run(seek_runs, &(struct seek){ cursor, key });
    if (rc == 0 && sources->tree != NULL) {
        struct source *tree = &cursor->sources[sources->count];

        tree->run = NULL;
        rc = add_head(cursor, tree, seek_tree(cursor, &tree->at.record, key));
    }
    return give(cursor, rc, out);
}

int pl_run_cursor_step(struct pl_run_cursor *cursor, const struct pl_run_record **out)
{
    bool hides_next;
    int rc;

    if (cursor->head_count == 0)
        return PL_ENOTFOUND;
    do {
        hides_next = cursor->head_count > 1 &&
                     pl_run_compare(cursor->heads[0]->at.record.key, cursor->heads[1]->at.record.key) == 0;
        rc = step_first_head(cursor);
    } while (rc == 0 && hides_next);
    return give(cursor, rc, out);
}

uint64_t pl_run_cursor_passed_bytes(const struct pl_run_cursor *cursor)
{
    return cursor->passed_bytes;
}
