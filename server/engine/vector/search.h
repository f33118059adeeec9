/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_VECTOR_SEARCH_H
#define PL_ENGINE_VECTOR_SEARCH_H

#include "base/clock.h"
#include "engine/vector/blocks.h"
#include "model/operation.h"

/**
 * One prepared SEARCH, on the partitions that it is sent for. It runs in slices, and holds no snapshot between them.
 *
 *     each entry ─ its code bounds its merit ─▸ can it be among the best k? ─▸ does it match? ─▸ a candidate
 *     candidates, the most promising first ─ read the item, score it exactly ─▸ a hit, until none can win
 *
 * The k-th best lower bound decides which entries are skipped. That bound is wrong if its item is deleted or changed before it is
 * read. The hits then turn out worse than it, and a second pass skips entries by exact scores only.
 */
struct pl_search;

/** What a search reads. All of it must outlive the search. */
struct pl_search_source {
    struct pl_state *state;
    struct pl_vector_blocks *blocks;
    uint32_t partition_count;
    uint16_t group;
    struct pl_clock clock;
};

/** The search uses `op` until it is freed. PL_ENOMEM. */
int pl_search_new(const struct pl_search_source *source, struct pl_operation *op, struct pl_search **out);
/** NULL is allowed. */
void pl_search_free(struct pl_search *search);

/** About how much memory it holds between two slices. Most of that is the items of its hits. */
size_t pl_search_bytes(const struct pl_search *search);

/**
 * Work for about `time_ns`, but do at least one step. Any thread may do the next slice. Returns 1 if there is more to do, and 0 when
 * the reply has its hits (model/vector/hits.h). PL_ENOTLEADER: a partition has moved meanwhile,
 * so it must be sent again. PL_EINVALID with the reply's message, PL_ENOMEM, PL_EIO, PL_ECORRUPT.
 */
int pl_search_run(struct pl_search *search, uint64_t time_ns);

#endif
