/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_PREPARE_TRANSACTION_H
#define PL_ENGINE_EXECUTE_PREPARE_TRANSACTION_H

#include "model/operation.h"
#include "model/tables.h"

/**
 * Check a TRANSACT_GET or TRANSACT_WRITE and its children, and make them ready to run, on the thread where
 * the request arrived.
 *
 *     wrong in itself     expressions, sizes, counts, an empty key, one item twice    PL_EINVALID
 *     no such table                                                                  PL_ENOTABLE
 *     wrong for a table   a key of the wrong type or none, an index's likewise        PL_ECANCELLED
 *
 * With PL_ECANCELLED the sentence is in the reply of the first such child, and the stored data need not be
 * read. 0: every child holds its table, and `op->plan.partition` is the coordinator's partition.
 */
int pl_prepare_transaction(struct pl_operation *op, const struct pl_tables *tables, uint32_t partition_count);

/** Cancel the transaction: PL_ECANCELLED, with DynamoDB's sentence about the children's replies. */
int pl_prepare_cancelled(struct pl_operation *op);

struct pl_clock;

/** Prepare a LOCATE_TOKEN, or note the arrival of a request at its token's home. PL_EINVALID, which is also the reply. */
int pl_prepare_token_home(struct pl_operation *op, uint32_t partition_count, const struct pl_clock *clock);

#endif
