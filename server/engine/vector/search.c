/* SPDX-License-Identifier: MIT */
#include "engine/vector/search.h"

#include "engine/execute/index_vector.h"
#include "engine/execute/read.h"
#include "engine/execute/search_hit.h"
#include "engine/execute/search_partitions.h"

#include <math.h>
#include <stdlib.h>

enum {
    MORE = 1,
    CANDIDATES_MAX = 1024, /* after which they are scored, although the pass has not ended */
};

struct candidate {
    double high; /* the upper bound of its merit */
    char *key;   /* the item's pk ▸ tail, owned */
    size_t len;
};

struct pl_search {
    struct pl_search_source source;
    struct pl_operation *op;
    struct pl_span span;
    struct pl_probe probe;
    struct pl_vector_reader reader;

    bool has_begun;
    uint64_t epochs; /* of the span's partitions, added up at the beginning */

    bool is_second_pass;
    uint32_t partition;
    struct pl_key position; /* where the next block begins */

    double lows[PL_HITS_MAX]; /* the best lower bounds of the first pass, the highest first */
    struct pl_buf candidates; /* of struct candidate. While they are scored, the most promising is last */
    bool is_scoring;
    struct pl_best_hits best;
    struct pl_buf bytes; /* scratch memory */
};

/* ---- hits ------------------------------------------------------------------------------------------- */

/* An item with less than this cannot become a hit. */
static double merit_of_last_hit(const struct pl_search *search)
{
    if (search->best.count < search->best.wanted)
        return -INFINITY;
    return pl_probe_merit(&search->probe, search->best.all[search->best.wanted - 1].score);
}

static bool is_hit(const struct pl_search *search, struct pl_bytes key)
{
    for (uint32_t i = 0; i < search->best.count; i++)
        if (pl_bytes_equal(search->best.all[i].key, key))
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

static int add_candidate(struct pl_search *search, struct pl_item entry, double high)
{
    struct candidate candidate = { .high = high };
    size_t pk_len;

    pl_buf_clear(&search->bytes);
    if (pl_key_schema_append(&search->op->plan.table->keys, entry, &search->bytes, &pk_len, NULL) !=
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

/* The item may have changed since its entry was read. So the score, the condition and the attributes all come from the item. */
static int score(struct pl_search *search, const struct candidate *candidate)
{
    struct pl_hit hit = { .key = pl_bytes(candidate->key, candidate->len) };
    int rc =
        search->is_second_pass && is_hit(search, hit.key)
            ? PL_ENOTFOUND
            : pl_search_hit_read(search->op, search->reader.snapshot, search->source.partition_count, &hit);

    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    if (!pl_search_hit_score(search->op, &search->probe, &hit))
        return 0;
    return pl_best_hits_offer(&search->best, search->op, hit);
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
    double exact = merit_of_last_hit(search), estimated = search->lows[search->best.wanted - 1];

    return search->is_second_pass || exact > estimated ? exact : estimated;
}

static void note_low(struct pl_search *search, double low)
{
    uint32_t position = search->best.wanted - 1;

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
            !pl_search_matches(search->op, pl_vector_block_entry(block, i)))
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

static int add_up_epochs(struct pl_search *search, uint64_t *out)
{
    return pl_search_add_up_epochs(search->op, search->reader.snapshot, search->source.group,
                                   search->source.partition_count, out);
}

static int begin(struct pl_search *search)
{
    search->has_begun = true;
    pl_search_probe_init(search->op, &search->probe);
    for (uint32_t i = 0; i < search->best.wanted; i++)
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
    return pl_hits_set_reply(search->op, search->best.all, search->best.count);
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
    search->best.wanted = pl_hits_wanted(op);
    search->reader.index = op->plan.index->vector;
    *out = search;
    return 0;
}

size_t pl_search_bytes(const struct pl_search *search)
{
    return sizeof *search + search->candidates.capacity + search->bytes.capacity +
           pl_best_hits_bytes(&search->best);
}

void pl_search_free(struct pl_search *search)
{
    if (search == NULL)
        return;
    pl_best_hits_clear(&search->best);
    drop_candidates_below(search, INFINITY);
    pl_buf_deinit(&search->candidates);
    pl_buf_deinit(&search->bytes);
    pl_vector_reader_deinit(&search->reader);
    free(search);
}
