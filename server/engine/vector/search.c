/* SPDX-License-Identifier: MIT */
#include "engine/vector/search.h"

#include "engine/execute/index_vector.h"
#include "engine/execute/read.h"
#include "engine/execute/search_hit.h"
#include "engine/records/ownership.h"
#include "model/record.h"

#include <math.h>
#include <stdlib.h>

enum {
    MORE = 1,
    CANDIDATES_MAX = 1024, /* after which they are scored, although the pass has not ended */
};

struct candidate {
    double high; /* the upper bound of its merit */
    char *key;   /* the item's pk ▸ tail, owned */
    size_t pk_len, len;
};

struct pl_search {
    struct pl_search_source source;
    struct pl_operation *op;
    struct pl_span span;
    uint32_t wanted;
    struct pl_probe probe;
    struct pl_vector_reader reader;

    bool has_begun;
    uint64_t epochs; /* of the span's partitions, added up at the beginning */

    bool is_second_pass;
    uint32_t partition;
    struct pl_key position; /* where the next block begins */

    double lows[PL_HITS_INTERNAL_MAX]; /* the best lower bounds of the first pass, the highest first */
    struct pl_buf candidates; /* of struct candidate. While they are scored, the most promising is last */
    bool is_scoring;
    struct pl_hit
        hits[PL_HITS_INTERNAL_MAX]; /* sorted. Each owns one allocation, which begins with its key */
    uint32_t hit_count;

    struct pl_arena arena; /* these two are scratch memory */
    struct pl_buf bytes;
};

/* ---- hits ------------------------------------------------------------------------------------------- */

/* An item with less than this cannot become a hit. */
static double merit_of_last_hit(const struct pl_search *search)
{
    if (search->hit_count < search->wanted)
        return -INFINITY;
    return pl_probe_merit(&search->probe, search->hits[search->wanted - 1].score);
}

/* Replace the hit's views by a copy of its key and its projected item. */
static int own_hit(struct pl_search *search, struct pl_hit *hit)
{
    int rc = pl_search_hit_project(search->op, hit, &search->arena, &search->bytes);
    char *copy = rc != 0 ? NULL : malloc(hit->key.len + hit->item.bytes.len);

    if (copy == NULL)
        return rc != 0 ? rc : PL_ENOMEM;
    memcpy(copy, hit->key.data, hit->key.len);
    if (hit->item.bytes.len > 0)
        memcpy(copy + hit->key.len, hit->item.bytes.data, hit->item.bytes.len);
    hit->key.data = copy;
    hit->item.bytes.data = copy + hit->key.len;
    return 0;
}

static int offer_hit(struct pl_search *search, struct pl_hit hit)
{
    uint32_t position = search->hit_count;
    int rc;

    while (position > 0 && pl_hit_compare(&hit, &search->hits[position - 1]) < 0)
        position--;
    if (position == search->wanted)
        return 0;
    rc = own_hit(search, &hit);
    if (rc != 0)
        return rc;
    if (search->hit_count == search->wanted)
        free((char *)search->hits[--search->hit_count].key.data);
    memmove(search->hits + position + 1, search->hits + position,
            (search->hit_count++ - position) * sizeof hit);
    search->hits[position] = hit;
    return 0;
}

static bool is_hit(const struct pl_search *search, struct pl_bytes key)
{
    for (uint32_t i = 0; i < search->hit_count; i++)
        if (pl_bytes_equal(search->hits[i].key, key))
            return true;
    return false;
}

/* ---- candidates ------------------------------------------------------------------------------------- */

static struct candidate *candidates_of(const struct pl_search *search)
{
    return (struct candidate *)(void *)search->candidates.data;
}

static size_t count_candidates(const struct pl_search *search)
{
    return search->candidates.len / sizeof(struct candidate);
}

static bool matches(const struct pl_search *search, struct pl_item item)
{
    return search->op->plan.filter == NULL || pl_condition_test(search->op->plan.filter, &item);
}

static int add_candidate(struct pl_search *search, struct pl_item entry, double high)
{
    struct candidate candidate = { .high = high };

    pl_buf_clear(&search->bytes);
    if (pl_key_schema_append(&search->op->plan.table->keys, entry, &search->bytes, &candidate.pk_len, NULL) !=
        PL_KEY_WHOLE)
        return PL_ECORRUPT;
    if (pl_buf_status(&search->bytes) != 0 || pl_buf_reserve(&search->candidates, sizeof candidate) == NULL)
        return PL_ENOMEM;
    candidate.len = search->bytes.len;
    candidate.key = malloc(candidate.len);
    if (candidate.key == NULL)
        return PL_ENOMEM;
    memcpy(candidate.key, search->bytes.data, candidate.len);
    candidates_of(search)[count_candidates(search)] = candidate;
    search->candidates.len += sizeof candidate;
    return 0;
}

static void drop_candidates_below(struct pl_search *search, double merit)
{
    struct candidate *all = candidates_of(search);
    size_t kept = 0;

    for (size_t i = 0; i < count_candidates(search); i++) {
        if (all[i].high < merit)
            free(all[i].key);
        else
            all[kept++] = all[i];
    }
    search->candidates.len = kept * sizeof *all;
}

static int compare_candidates(const void *left, const void *right)
{
    const struct candidate *a = left, *b = right;

    return (a->high > b->high) - (a->high < b->high);
}

static void begin_scoring(struct pl_search *search)
{
    search->is_scoring = count_candidates(search) > 0;
    if (search->is_scoring)
        qsort(search->candidates.data, count_candidates(search), sizeof(struct candidate),
              compare_candidates);
}

/* PL_ENOTFOUND: it was deleted. */
static int read_item(struct pl_search *search, const struct candidate *candidate, struct pl_item *out)
{
    struct pl_keyspace space = { PL_KIND_ITEM, search->op->plan.table->id, search->source.partition_count };
    struct pl_bytes record;
    struct pl_key key;
    int rc;

    pl_key_build(&key, &space, pl_bytes(candidate->key, candidate->pk_len),
                 pl_bytes(candidate->key + candidate->pk_len, candidate->len - candidate->pk_len));
    rc = pl_snapshot_get(search->reader.snapshot, pl_key_view(&key), &record);
    if (rc != 0)
        return rc;
    return pl_record_find(record, pl_bytes(candidate->key, candidate->len), out) ? 0 : PL_ENOTFOUND;
}

/* The item may have changed since its entry was read. So the score, the condition and the attributes all come from the item. */
static int score(struct pl_search *search, const struct candidate *candidate)
{
    struct pl_hit hit = { .key = pl_bytes(candidate->key, candidate->len) };
    int rc = search->is_second_pass && is_hit(search, hit.key) ? PL_ENOTFOUND
                                                               : read_item(search, candidate, &hit.item);

    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    if (!pl_search_hit_score(search->op, &search->probe, &hit))
        return 0;
    pl_arena_reset(&search->arena);
    return offer_hit(search, hit);
}

static int score_next(struct pl_search *search)
{
    struct candidate best = candidates_of(search)[count_candidates(search) - 1];
    int rc = 0;

    search->candidates.len -= sizeof best;
    if (best.high >= merit_of_last_hit(search))
        rc = score(search, &best);
    else
        drop_candidates_below(search, INFINITY);
    free(best.key);
    search->is_scoring = count_candidates(search) > 0;
    return rc;
}

/* ---- entries ---------------------------------------------------------------------------------------- */

static double threshold_of(const struct pl_search *search)
{
    double exact = merit_of_last_hit(search), estimated = search->lows[search->wanted - 1];

    return search->is_second_pass || exact > estimated ? exact : estimated;
}

static void note_low(struct pl_search *search, double low)
{
    uint32_t position = search->wanted - 1;

    if (low <= search->lows[position])
        return;
    for (; position > 0 && search->lows[position - 1] < low; position--)
        search->lows[position] = search->lows[position - 1];
    search->lows[position] = low;
}

/* The condition includes the tenant, so it also rejects the entries of another tenant with the same hash. */
static int visit_block(struct pl_search *search, const struct pl_vector_block *block)
{
    size_t code_bytes = pl_code_bytes(search->probe.dimensions);
    double threshold = threshold_of(search);
    struct pl_merit_bounds bounds;
    int rc = 0;

    for (uint32_t i = 0; i < block->count && rc == 0; i++) {
        if (!pl_probe_estimate(&search->probe, block->codes + i * code_bytes, threshold, &bounds) ||
            !matches(search, pl_vector_block_entry(block, i)))
            continue;
        rc = add_candidate(search, pl_vector_block_entry(block, i), bounds.high);
        note_low(search, bounds.low);
        threshold = threshold_of(search);
    }
    return rc;
}

static void go_to_partition(struct pl_search *search, uint32_t partition)
{
    search->partition = partition;
    if (partition <= search->span.last)
        pl_vector_range_start(&search->position, search->op->plan.index, search->op->plan.tenant,
                              (uint16_t)partition, search->source.partition_count);
}

static int visit_next_block(struct pl_search *search, uint64_t now_ns)
{
    struct pl_vector_block *block;
    int rc = pl_vector_blocks_get(search->source.blocks, &search->reader, pl_key_view(&search->position),
                                  now_ns, &block);

    if (rc != 0)
        return rc;
    rc = visit_block(search, block);
    search->op->reply.scanned += search->is_second_pass ? 0 : block->count;
    search->position.len = (uint16_t)block->to.len;
    memcpy(search->position.bytes, block->to.data, block->to.len);
    if (block->to.len == 0)
        go_to_partition(search, search->partition + 1);
    pl_vector_block_unref(block);

    if (count_candidates(search) >= CANDIDATES_MAX) {
        drop_candidates_below(search, threshold_of(search));
        if (count_candidates(search) >= CANDIDATES_MAX / 2)
            begin_scoring(search);
    }
    return rc;
}

/* ---- the whole search ------------------------------------------------------------------------------- */

/* A group never owns a partition in an older epoch again, so any move changes the sum. */
static int add_up_epochs(struct pl_search *search, uint64_t *out)
{
    struct pl_ownership ownership;
    int rc = pl_snapshot_renew(search->reader.snapshot);

    if (rc == 0)
        rc = pl_ownership_read(search->reader.snapshot, search->source.group, &ownership);
    *out = 0;
    for (uint32_t partition = search->span.first; partition <= search->span.last && rc == 0; partition++) {
        *out += pl_ownership_epoch(&ownership, partition);
        rc = pl_ownership_epoch(&ownership, partition) == 0 ? PL_ENOTLEADER : 0;
    }
    return rc;
}

static int begin(struct pl_search *search)
{
    search->has_begun = true;
    pl_search_probe_init(search->op, &search->probe);
    for (uint32_t i = 0; i < search->wanted; i++)
        search->lows[i] = -INFINITY;
    go_to_partition(search, search->span.first);
    return add_up_epochs(search, &search->epochs);
}

static int finish(struct pl_search *search)
{
    uint64_t epochs;
    int rc = add_up_epochs(search, &epochs);

    if (rc != 0)
        return rc;
    if (epochs != search->epochs)
        return PL_ENOTLEADER;
    return pl_hits_set_reply(search->op, search->hits, search->hit_count);
}

static int step(struct pl_search *search, uint64_t now_ns)
{
    int rc = 0;

    if (!search->has_begun) {
        rc = begin(search);
    } else if (search->is_scoring) {
        rc = score_next(search);
    } else if (search->partition <= search->span.last) {
        rc = visit_next_block(search, now_ns);
    } else if (count_candidates(search) > 0) {
        begin_scoring(search);
    } else if (merit_of_last_hit(search) < threshold_of(search)) {
        search->is_second_pass = true;
        go_to_partition(search, search->span.first);
    } else {
        return finish(search);
    }
    return rc != 0 ? rc : MORE;
}

int pl_search_run(struct pl_search *search, uint64_t time_ns)
{
    uint64_t began_ns = pl_clock_monotonic_ns(&search->source.clock), now_ns = began_ns;
    int rc = pl_snapshot_open(search->source.state, &search->reader.snapshot);

    if (rc == 0)
        rc = pl_snapshot_renew(search->reader.snapshot);
    if (rc == 0) {
        do {
            rc = step(search, now_ns);
            now_ns = pl_clock_monotonic_ns(&search->source.clock);
        } while (rc == MORE && now_ns - began_ns < time_ns);
    }
    pl_snapshot_close(search->reader.snapshot);
    search->reader.snapshot = NULL;
    return rc;
}

int pl_search_new(const struct pl_search_source *source, struct pl_operation *op, struct pl_search **out)
{
    struct pl_search *search = calloc(1, sizeof *search);

    if (search == NULL)
        return PL_ENOMEM;
    search->source = *source;
    search->op = op;
    search->span = pl_read_span(op, source->partition_count);
    search->wanted = pl_hits_wanted(op);
    search->reader.index = op->plan.index->vector;
    *out = search;
    return 0;
}

size_t pl_search_bytes(const struct pl_search *search)
{
    size_t bytes = sizeof *search + search->candidates.capacity + search->bytes.capacity;

    for (uint32_t i = 0; i < search->hit_count; i++)
        bytes += search->hits[i].key.len + search->hits[i].item.bytes.len;
    return bytes;
}

void pl_search_free(struct pl_search *search)
{
    if (search == NULL)
        return;
    for (uint32_t i = 0; i < search->hit_count; i++)
        free((char *)search->hits[i].key.data);
    drop_candidates_below(search, INFINITY);
    pl_buf_deinit(&search->candidates);
    pl_buf_deinit(&search->bytes);
    pl_arena_deinit(&search->arena);
    pl_vector_reader_deinit(&search->reader);
    free(search);
}
