/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_LOOKUP_H
#define PL_ENGINE_EXECUTE_LOOKUP_H

#include "engine/execute/read.h"

/**
 * A *lookup* is a GET of the item that has a value of a unique global index. `asked.item` is that value. It takes two reads, which may
 * belong to different groups:
 *
 *     FIND_OWNER   reads the value's claim (engine/records/claim.h), and returns the key of its owner, or nothing
 *     READ_OWNER   reads that item together with its entries. PL_ECONFLICT: it has lost the value since
 *
 * So the result was true at one of the two reads. After PL_ECONFLICT the lookup begins again. The steps are run by
 * node/router/reads.c within one group, by daemon/forward/ring_lookup.c across groups, and by node/procedure/lookup.c in a transaction.
 */

/** For pl_prepare_keys(): find the index, and the place that the present step reads. PL_EOVERLOAD: the index is being filled. */
int pl_lookup_prepare(struct pl_operation *op, uint32_t partition_count);

/** PL_EINVALID unless `op->plan.index` is unique, and for a GET also global. */
int pl_lookup_check_index(struct pl_operation *op);

/** Turn a FIND_OWNER that has returned a key into the READ_OWNER of that key. It is not prepared again. PL_ENOMEM. */
int pl_lookup_follow(struct pl_operation *op);

/** The refusal after too many conflicts. Returns PL_EOVERLOAD. */
int pl_lookup_give_up(struct pl_operation *op);

/** The key of the claim for the value that `entry` has. PL_ENOTFOUND: it has none. PL_ENOMEM. */
int pl_lookup_claim_key(const struct pl_index *index, uint32_t partition_count, struct pl_item entry,
                        struct pl_key *out);

/* ---- for read.c ---- */

/**
 * The step has read `*item`, or nothing if that is NULL. Returns 1 if the reply is complete, and 0 if it is that of a GET of `*item`,
 * which has then been copied into the operation's arena.
 */
int pl_lookup_conclude(struct pl_read_context *context, struct pl_operation *op, struct pl_item *item);

/** 1 if other items have the value of this entry too, and else 0 or a failure of the store. */
int pl_lookup_is_shared(struct pl_read_context *context, const struct pl_index *index, struct pl_item entry);

#endif
