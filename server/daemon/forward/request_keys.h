/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_FORWARD_REQUEST_KEYS_H
#define PL_DAEMON_FORWARD_REQUEST_KEYS_H

#include "daemon/loop/loop.h"
#include "daemon/rpc/retry_queue.h"

/**
 * Finds the partition keys of an operation that may still be sent to another node. They decide its group, its order among other
 * requests, and its watermark. Loop's thread only.
 */

/**
 * The hash of the partition key of a PUT, GET, UPDATE or DELETE, or one of its whole key. False: it is another operation or a
 * lookup, or its table or key is not valid.
 */
bool pl_request_keys_hash(struct pl_loop *loop, const struct pl_tables *tables, const struct pl_operation *op,
                          bool with_sort_key, uint64_t *out);

/**
 * Preparing an operation finds its keys, but also changes it. So this prepares `copy`, which the caller initializes and frees.
 * It fails as pl_prepare() does.
 */
int pl_request_keys_prepare_copy(struct pl_loop *loop, const struct pl_tables *tables,
                                 const struct pl_operation *op, struct pl_operation *copy);

/** For a prepared QUERY of a table or local index, which only writes of that partition key affect. False for all else. */
bool pl_request_keys_hash_query(const struct pl_operation *prepared, uint64_t *out);

/**
 * The keys of a GET, PUT, UPDATE or DELETE, of a batch, of a TRANSACT_WRITE, or of such a QUERY. The hashes are in the operation's
 * arena. They are not known for any other operation, for one that is invalid or prepared already, or without memory.
 */
struct pl_role_keys pl_request_keys(struct pl_loop *loop, struct pl_operation *op);

/** With one group: may this node's replica answer the eventual read, although it lacks some writes of this node? */
bool pl_request_keys_are_current(struct pl_loop *loop, struct pl_operation *op);

#endif
