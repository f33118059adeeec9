/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_SEARCH_HIT_H
#define PL_ENGINE_EXECUTE_SEARCH_HIT_H

#include "model/text/score.h"
#include "model/vector/code.h"
#include "model/vector/hits.h"
#include "storage/store/state.h"

/** Makes a hit of the prepared SEARCH `op` from a whole item. */

void pl_search_hit_store_key(const struct pl_operation *op, uint32_t partition_count, struct pl_bytes key,
                             struct pl_key *out);

/** Set `hit->item` to a view of the item with `hit->key`. PL_ENOTFOUND: it was deleted. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
int pl_search_hit_read(const struct pl_operation *op, struct pl_snapshot *snapshot, uint32_t partition_count,
                       struct pl_hit *hit);

void pl_search_probe_init(const struct pl_operation *op, struct pl_probe *probe);

/** Does an item, or its entry in a vector index, meet the condition of the search? */
bool pl_search_matches(const struct pl_operation *op, struct pl_item item);

/** Set the score and the rank from `hit->item`. False: that item is not in the index, or does not meet the condition. */
bool pl_search_hit_score(const struct pl_operation *op, const struct pl_probe *probe, struct pl_hit *hit);

/** For a text index: set the score and the rank. Returns 1, or 0 if the item is no hit or belongs to an earlier page, or PL_ENOMEM. */
int pl_search_hit_score_text(const struct pl_operation *op, const struct pl_text_statistics *statistics,
                             struct pl_hit *hit);

/** The same, for an item whose texts the index has already scored as `units` (engine/text/ranking.h). */
int pl_search_hit_complete_text(const struct pl_operation *op, const struct pl_text_statistics *statistics,
                                int64_t units, struct pl_hit *hit);

/**
 * Replace `hit->item` by the attributes that the search returns. They may be in `bytes`, which is cleared first. The snippets are
 * in `scratch`. PL_ENOMEM.
 */
int pl_search_hit_project(const struct pl_operation *op, struct pl_hit *hit, struct pl_arena *scratch,
                          struct pl_buf *bytes);

/** The best hits so far, sorted and projected. It begins as zeroes, except for `wanted`. */
struct pl_best_hits {
    /* A text search keeps one beyond its limit. Each owns one allocation, which begins with its key. */
    struct pl_hit all[PL_HITS_MAX + 1];
    uint32_t count, wanted;
    struct pl_arena arena; /* these two are scratch memory */
    struct pl_buf bytes;
};

/** Only the hit's rank and key are needed. */
bool pl_best_hits_would_take(const struct pl_best_hits *best, const struct pl_hit *hit);
/** Keep a projected copy of a scored hit, if it is good enough. PL_ENOMEM. */
int pl_best_hits_offer(struct pl_best_hits *best, const struct pl_operation *op, struct pl_hit hit);
size_t pl_best_hits_bytes(const struct pl_best_hits *best);
/** Free all its memory. It can be used again. */
void pl_best_hits_clear(struct pl_best_hits *best);

#endif
