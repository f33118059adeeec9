/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_PREPARE_H
#define PL_ENGINE_EXECUTE_PREPARE_H

#include "model/operation.h"
#include "model/tables.h"

/**
 * Check an item operation against its table and make it ready to run: expressions
 * parsed, keys encoded, the index found. Everything that can be refused without
 * looking at stored data is refused here, in DynamoDB's order and with its words, on
 * the thread where the request arrived.
 *
 * 0: the operation holds a reference to its table. Otherwise its reply holds the
 * failure, which is also returned. Not for BATCH_* (prepare their children), TRANSACT_* (see
 * prepare_transaction.h) and schema operations.
 */
int pl_prepare(struct pl_operation *op, const struct pl_tables *tables, uint32_t partition_count);

/*
 * The same in its three steps, for callers that prepare several operations together. Each returns its failure
 * and leaves the reply's `rc` to the caller.
 */

/** Check what does not depend on the table. */
int pl_prepare_request(struct pl_operation *op);
/** Find the table, and check all names in the operation that refer to it, except keys. */
int pl_prepare_table(struct pl_operation *op, const struct pl_tables *tables);
/** Check the operation against the table's schema, encode its keys and compute its place. */
int pl_prepare_keys(struct pl_operation *op, uint32_t partition_count);

/**
 * The place of one item, for an operation that the server makes itself. `keys` has the item's key attributes.
 * PL_ECORRUPT when one is missing or is no valid key.
 */
int pl_prepare_place(struct pl_operation *op, const struct pl_table *table, struct pl_item keys,
                     uint32_t partition_count);

/** The first two steps for all of `op`'s children. A mistake in any child is reported before a missing table. */
int pl_prepare_children(struct pl_operation *op, const struct pl_tables *tables);

/** All three for the children of a BATCH_*, none of which may name the item of another. */
int pl_prepare_batch(struct pl_operation *op, const struct pl_tables *tables, uint32_t partition_count);

/** `child` failed with `rc`: its sentence becomes that of `op`. Returns `rc`. */
int pl_prepare_adopt(struct pl_operation *op, struct pl_operation *child, int rc);

/** PL_EINVALID with `sentence` when two of `op`'s prepared children name one item. */
int pl_prepare_distinct(struct pl_operation *op, const char *sentence);

/** The sentence for a secondary index's key attribute at fault in an item to be written. Returns PL_EINVALID. */
int pl_prepare_index_key_failure(enum pl_key_found found, const struct pl_index *index,
                                 const struct pl_key_attribute *bad, struct pl_item item,
                                 struct pl_reason *why);

/** The only partition that a prepared SEARCH reads, if its tenant is the table's partition key. False: it reads all. */
bool pl_prepare_search_partition(const struct pl_operation *op, uint32_t partition_count, uint16_t *out);

/** Does the index of a prepared SEARCH return the attribute, unless a projection asks for others? */
bool pl_prepare_search_returns(const struct pl_operation *op, struct pl_bytes name);

/** True for the condition `@= {item}`, which every table has: the stored item is exactly that one. */
bool pl_prepare_expects_item(const struct pl_operation *op);

/** True for a request from Lua or the line protocol. Its errors end with their cause, while DynamoDB's API keeps its own words. */
bool pl_prepare_names_causes(const struct pl_operation *op);

/** True if `op` has failed with `rc` only because its index is still being backfilled. The reply may be another node's. */
bool pl_prepare_met_backfill(const struct pl_operation *op, int rc);

/** The same for a CALL whose procedure has made such a request. */
bool pl_prepare_call_met_backfill(const struct pl_operation *call, int rc);

#define PL_NO_SUCH_INDEX "The table does not have the specified index: "

/** True if `op` has failed with `rc` in a group that does not have the table or index as `tables` define it. */
bool pl_prepare_met_other_tables(const struct pl_operation *op, int rc, const struct pl_tables *tables);

#endif
