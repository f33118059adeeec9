/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_ROUTER_RECORDS_H
#define PL_NODE_ROUTER_RECORDS_H

#include "engine/records/stream.h"
#include "model/operation.h"
#include "model/tables.h"

/**
 * Runs RECORDS, which returns a page of one partition of a stream: at most `limit` records and about 1 MB.
 * PL_ENOTFOUND: the table has no such stream, or the stream no such partition. PL_ETRIMMED: the records after
 * the position were trimmed. `op->plan.table` must be set. The snapshot must be renewed, after `sequences`
 * were asked.
 */
int pl_records_read(struct pl_snapshot *snapshot, const struct pl_sequences *sequences,
                    struct pl_operation *op);

/** The table that has the stream, or that had it when the stream was closed. */
struct pl_table *pl_records_table(const struct pl_tables *tables, const struct pl_operation *op);

#endif
