/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_CONSUMED_H
#define PL_PROTOCOL_DYNAMO_CONSUMED_H

#include "protocol/dynamo/dynamo.h"

/** The parts of a reply about capacity: objects, appended to `out`. */

/** ConsumedCapacity of one table, named as the client named it. */
void pl_dynamo_consumed_write(struct pl_buf *out, struct pl_bytes table, const struct pl_capacity *capacity,
                              enum pl_capacity_report report);

/** The same for a transaction, which lists reads and writes separately. */
void pl_dynamo_consumed_write_transaction(struct pl_buf *out, struct pl_bytes table,
                                          const struct pl_capacity *capacity, enum pl_capacity_report report);

/** ItemCollectionMetrics of a write that was done. Only for a table with local indexes (pl_dynamo_has_collections()). */
void pl_dynamo_metrics_write(struct pl_buf *out, const struct pl_operation *op);
bool pl_dynamo_has_collections(const struct pl_table *table);

/** `"<table>":[...]`, with the metrics of each collection that `writes` have written in the table of the first one. */
void pl_dynamo_collections_write(struct pl_buf *out, struct pl_bytes table, const struct pl_operation *writes,
                                 uint32_t count);

#endif
