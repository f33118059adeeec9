/* SPDX-License-Identifier: MIT */
#include "storage/store/run_lookup.h"

#include "base/prefetch.h"
#include "storage/store/guard.h"

enum { BLOCKS_IN_A_LEAF = 4, PREFETCHED_RUNS_MAX = 16 };

/* The only piece of the run that can have the key, or NULL. */
static const struct pl_piece *piece_for(const struct pl_run *run, struct pl_bytes key)
{
    uint32_t index;

    if (run->from.len > 0 && pl_run_compare(key, pl_run_key_view(&run->from)) < 0)
        return NULL;
    index = pl_run_find_piece(run, key);
    return index < run->piece_count ? run->pieces[index] : NULL;
}

static int look_in(const struct pl_piece *piece, struct pl_bytes key, uint64_t hash,
                   struct pl_run_record *out)
{
    enum pl_filter_answer answer = pl_filter_ask(&piece->filter, hash);
    struct pl_piece_cursor cursor;
    int rc;

    if (answer != PL_FILTER_MAYBE)
        return answer == PL_FILTER_NO ? PL_ENOTFOUND : PL_ECORRUPT;
    cursor.is_walk = cursor.scrubs = false;
    cursor.discards = NULL;
    cursor.probe = NULL;
    rc = pl_piece_seek(&cursor, piece, key);
    if (rc != 0 || !pl_bytes_equal(cursor.record.key, key))
        return rc != 0 ? rc : PL_ENOTFOUND;
    *out = cursor.record;
    return 0;
}

int pl_run_lookup(const struct pl_run_list *list, struct pl_bytes key, struct pl_run_record *out)
{
    uint64_t hash = pl_filter_hash(key);
    int rc = PL_ENOTFOUND;

    for (uint32_t i = 0; i < list->count && rc == PL_ENOTFOUND; i++) {
        const struct pl_piece *piece = piece_for(&list->runs[i], key);

        if (piece != NULL)
            rc = look_in(piece, key, hash, out);
    }
    return rc;
}

/* The first piece from run `first` on whose filter does not rule the key out, or NULL. */
static const struct pl_piece *find_candidate(const struct pl_run_list *list, uint32_t first,
                                             struct pl_bytes key)
{
    uint64_t hash = pl_filter_hash(key);

    for (uint32_t i = first; i < list->count; i++) {
        const struct pl_piece *piece = piece_for(&list->runs[i], key);

        if (piece != NULL && pl_filter_ask(&piece->filter, hash) != PL_FILTER_NO)
            return piece;
    }
    return NULL;
}

bool pl_run_lookup_is_ambiguous(const struct pl_run_list *list, struct pl_bytes key)
{
    uint64_t hash = pl_filter_hash(key);
    uint32_t count = 0;

    for (uint32_t i = 0; i < list->count && count < 2; i++) {
        const struct pl_piece *piece = piece_for(&list->runs[i], key);

        count += piece != NULL && pl_filter_may_have(&piece->filter, hash);
    }
    return count > 1;
}

static struct pl_bytes block_of(const struct pl_piece *piece, struct pl_bytes key)
{
    uint32_t block = pl_piece_find_block(piece, key);

    return pl_piece_blocks(piece, block, block + 1);
}

static bool begins_with(const struct pl_piece *piece, uint32_t block, struct pl_bytes prefix)
{
    char hint[PL_PIECE_HINT_BYTES];

    pl_put_be64(hint, pl_get_le64(pl_piece_entry(piece, block)));
    pl_put_be64(hint + 8, pl_get_le64(pl_piece_entry(piece, block) + 8));
    return memcmp(hint, prefix.data, prefix.len < sizeof hint ? prefix.len : sizeof hint) == 0;
}

/* ---- what a new record hides ---- */

struct older {
    const struct pl_run_list *list;
    uint32_t first;
    struct pl_bytes key;
    size_t newer_bytes;
};

static int find_older(void *arg)
{
    const struct older *older = arg;

    return find_candidate(older->list, older->first, older->key) != NULL ? 0 : PL_ENOTFOUND;
}

bool pl_run_lookup_may_have(const struct pl_run_list *list, uint32_t first, struct pl_bytes key)
{
    return list->tree_has_items ||
           pl_guard_run(find_older, &(struct older){ list, first, key }) != PL_ENOTFOUND;
}

/* The piece's filter has said maybe. Returns the size, or PL_ENOTFOUND. A long block has only one record. */
static int measure_in(const struct pl_piece *piece, const struct older *older, uint64_t hash)
{
    uint32_t block = pl_piece_find_block(piece, older->key);
    size_t bytes = pl_piece_blocks(piece, block, block + 1).len,
           average = piece->facts.data_bytes / piece->facts.record_count;
    struct pl_run_record record = { 0 };
    int rc;

    if (bytes > PL_PIECE_BLOCK_BYTES)
        return begins_with(piece, block, older->key) ? (int)bytes : PL_ENOTFOUND;
    if (average <= 2 * older->newer_bytes && older->newer_bytes <= 2 * average)
        return (int)average;
    rc = look_in(piece, older->key, hash, &record);
    return rc != 0 || record.is_tombstone ? rc : (int)pl_run_record_bytes(&record);
}

static int measure_older(void *arg)
{
    const struct older *older = arg;
    uint64_t hash = pl_filter_hash(older->key);
    int rc = PL_ENOTFOUND;

    for (uint32_t i = older->first; i < older->list->count && rc == PL_ENOTFOUND; i++) {
        const struct pl_piece *piece = piece_for(&older->list->runs[i], older->key);

        if (piece != NULL && pl_filter_may_have(&piece->filter, hash))
            rc = measure_in(piece, older, hash);
    }
    return rc;
}

uint64_t pl_run_lookup_hidden_bytes(const struct pl_run_list *list, uint32_t first,
                                    const struct pl_run_record *newer)
{
    int bytes =
        pl_guard_run(measure_older, &(struct older){ list, first, newer->key, pl_run_record_bytes(newer) });

    return bytes > 0 ? (uint64_t)bytes : 0;
}

/* ---- several keys together ---- */

struct lookup {
    uint64_t hash;
    const struct pl_piece *pieces[PREFETCHED_RUNS_MAX];
    uint32_t count;
};

static void prefetch_filters(const struct pl_run_list *list, struct pl_bytes key, struct lookup *lookup)
{
    lookup->hash = pl_filter_hash(key);
    lookup->count = 0;
    for (uint32_t i = 0; i < list->count && lookup->count < PREFETCHED_RUNS_MAX; i++) {
        const struct pl_piece *piece = piece_for(&list->runs[i], key);

        if (piece == NULL)
            continue;
        __builtin_prefetch(pl_filter_block(&piece->filter, lookup->hash));
        lookup->pieces[lookup->count++] = piece;
    }
}

static const struct pl_piece *first_likely(const struct lookup *lookup)
{
    for (uint32_t i = 0; i < lookup->count; i++)
        if (pl_filter_may_have(&lookup->pieces[i]->filter, lookup->hash))
            return lookup->pieces[i];
    return NULL;
}

static void prefetch_blocks(struct pl_piece_search *searches, size_t count)
{
    for (bool goes_on = true; goes_on;) {
        goes_on = false;
        for (size_t i = 0; i < count; i++)
            goes_on |= pl_piece_search_step(&searches[i]);
    }
    for (const struct pl_piece_search *search = searches; search < searches + count; search++) {
        struct pl_bytes block = pl_piece_blocks(search->piece, search->block, search->block + 1);

        pl_prefetch(block.data, block.len < PL_PIECE_BLOCK_BYTES ? block.len : PL_PIECE_BLOCK_BYTES);
    }
}

size_t pl_run_lookup_prefetch(const struct pl_run_list *list, const struct pl_bytes *keys, size_t count,
                              struct pl_bytes *rest)
{
    struct lookup lookups[PL_STORE_PREFETCH_MAX];
    struct pl_piece_search searches[PL_STORE_PREFETCH_MAX];
    size_t search_count = 0, rest_count = 0;

    for (size_t i = 0; i < count; i++)
        if (pl_run_list_takes(list, keys[i]))
            prefetch_filters(list, keys[i], &lookups[i]);
    for (size_t i = 0; i < count; i++) {
        bool is_taken = pl_run_list_takes(list, keys[i]);
        const struct pl_piece *piece = is_taken ? first_likely(&lookups[i]) : NULL;

        if (piece != NULL)
            searches[search_count++] = pl_piece_search_begin(piece, keys[i]);
        else if (!is_taken || list->tree_has_items)
            rest[rest_count++] = keys[i];
    }
    prefetch_blocks(searches, search_count);
    return rest_count;
}

/* ---- walks ---- */

/* Keys with the prefix come right after it. So if any piece has one, the first piece that does not end before it has one. */
enum pl_filter_answer pl_run_ask_prefix(const struct pl_run *run, struct pl_bytes prefix, uint64_t hash)
{
    uint32_t index = pl_run_find_piece(run, prefix);

    return index < run->piece_count ? pl_filter_ask(&run->pieces[index]->filter, hash) : PL_FILTER_NO;
}

struct pl_bytes pl_run_lookup_blocks(const struct pl_piece *piece, uint32_t block, struct pl_bytes prefix,
                                     uint32_t more, bool is_descending)
{
    uint32_t first = block, end = first + 1, count = piece->facts.block_count;

    for (; more > 0 && is_descending && first > 0 && begins_with(piece, first, prefix); more--)
        first--;
    for (; more > 0 && !is_descending && end < count && begins_with(piece, end, prefix); more--)
        end++;
    return pl_piece_blocks(piece, first - (first > 0), end + (end < count));
}

static struct pl_bytes span_of_walk(const struct pl_piece *piece, const struct pl_store_range *range)
{
    return pl_run_lookup_blocks(piece, pl_piece_find_block(piece, range->key),
                                pl_bytes(range->key.data, range->prefix_len),
                                (range->leaves_max + 1u) * BLOCKS_IN_A_LEAF, range->is_descending);
}

static void visit_walk(const struct pl_run_list *list, const struct pl_store_range *range,
                       bool (*visit)(void *arg, struct pl_bytes span), void *arg)
{
    struct pl_bytes prefix = pl_bytes(range->key.data, PL_PIECE_PREFIX_BYTES);
    bool uses_filters = range->prefix_len >= PL_PIECE_PREFIX_BYTES;
    uint64_t hash = uses_filters ? pl_filter_hash(prefix) : 0;

    for (const struct pl_run *run = list->runs; run != NULL && run < list->runs + list->count; run++) {
        const struct pl_piece *piece = piece_for(run, range->key);

        if (piece == NULL || (uses_filters && pl_run_ask_prefix(run, prefix, hash) == PL_FILTER_NO))
            continue;
        if (!visit(arg, span_of_walk(piece, range)))
            return;
    }
}

bool pl_run_lookup_spans(const struct pl_run_list *list, const struct pl_store_range *range,
                         bool (*visit)(void *arg, struct pl_bytes span), void *arg)
{
    const struct pl_piece *piece;

    if (!pl_run_list_takes(list, range->key))
        return true;
    if (range->prefix_len > 0) {
        visit_walk(list, range, visit, arg);
        return list->tree_has_items;
    }
    piece = find_candidate(list, 0, range->key);
    if (piece != NULL)
        visit(arg, block_of(piece, range->key));
    return piece == NULL && list->tree_has_items;
}
