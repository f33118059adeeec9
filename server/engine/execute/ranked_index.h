/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_RANKED_INDEX_H
#define PL_ENGINE_EXECUTE_RANKED_INDEX_H

#include "engine/execute/read.h"

struct pl_index_work;

/** The writes and the counts of an index with `ranked`. engine/records/rank.h has its records. */

/** The length of what an entry's key shares with the others of its partition key. 0: it is no such key. */
size_t pl_ranked_shared_len(const struct pl_index *index, struct pl_bytes entry);

/** Append the effects for an item whose entry was at `before`, and is now at `after`. Either may be NULL. */
[[nodiscard]] int pl_ranked_update(const struct pl_index_work *work, const struct pl_index *index,
                                   const struct pl_place *before, const struct pl_place *after);

/** True for a prepared operation that only counts a whole range of a ranked index, and so reads no entries. */
static inline bool pl_ranked_answers(const struct pl_operation *op)
{
    return op->name == PL_OP_QUERY && op->asked.walk.select == PL_SELECT_COUNT && op->plan.index != NULL &&
           op->plan.index->is_ranked && op->plan.filter == NULL && op->asked.walk.limit == 0 &&
           !op->asked.walk.has_start_key && op->asked.walk.claims == PL_CLAIMS_UNUSED;
}

/** Answer such a count, as pl_read() would. Unless this is the shard's thread, the snapshot must be pinned. */
[[nodiscard]] int pl_ranked_count(struct pl_read_context *context, struct pl_operation *op);

/** The key of the last record that such a count may get, which is the least likely to be cached. It is in the operation's arena. */
struct pl_bytes pl_ranked_cold_key(struct pl_operation *op, uint32_t partition_count);

/** Would such a count include an item with its partition key? */
bool pl_ranked_includes(const struct pl_operation *op, struct pl_item item);

#endif
