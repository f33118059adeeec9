/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_WIRE_H
#define PL_MODEL_WIRE_H

#include "model/operation.h"
#include "model/tables.h"

/**
 * An operation and its reply as bytes, so that another node can run it:
 *
 *     sender     write_request ─▸                                        ─▸ read_reply
 *     receiver                    read_request ─▸ router ─▸ write_row ..., write_reply
 *
 * Writers append to `out`, and a lack of memory shows in pl_buf_status(). Readers trust nothing: they return PL_ESYNTAX with
 * a sentence, or PL_ENOMEM. They copy what they keep into the operation's memory.
 *
 *     request   kind ▸ fields ▸ for a batch or transaction: count ▸ for each child: kind ▸ fields
 *     reply     rows or records ▸ 0 ▸ fields of the result ▸ those of each child's result
 *     row       1 + index of the child ▸ size ▸ item
 *     record    1 ▸ fields
 *     tables    count ▸ tables as the catalog stores them ▸ count ▸ for each closed stream: closed_ms ▸ table
 *
 * wire_format.h describes the parts. Enums travel as their numbers, so new members go at their end.
 */

/** True for reads and writes of items, their batches and transactions, CALL, RECORDS and REGION_*. A read must not have
 * `plan.read_set`. A DESCRIBE travels only for a run of partitions, and then gives only their sizes. */
bool pl_wire_carries(const struct pl_operation *op);

/** True for DESCRIBE and the operations on dead letters: they travel only for a run of partitions. */
bool pl_wire_needs_run(const struct pl_operation *op);

/** `op` is as a codec has left it: no router has seen it. */
void pl_wire_write_request(const struct pl_operation *op, struct pl_buf *out);

/**
 * `op` is fresh or reset. Afterwards the caller sets `row`, `record`, `done` and `owner`, also in the children. After a
 * failure `op` can only be reset.
 */
int pl_wire_read_request(struct pl_bytes bytes, struct pl_operation *op, struct pl_reason *why);

/** A reply is any number of rows or records, and then its end. `op` of a row may be a child. */
void pl_wire_write_row(const struct pl_operation *op, struct pl_item item, struct pl_buf *out);
void pl_wire_write_record(const struct pl_reply_record *record, struct pl_buf *out);
void pl_wire_write_reply(const struct pl_operation *op, struct pl_buf *out);

/**
 * Complete the operation that was sent, as a router would have: call `row` or `record`, and set the replies. If the bytes
 * are malformed, nothing is called. `plan.table` and `plan.index` are set from `tables`, which must have the receiver's
 * digest. It may be NULL for a codec that needs neither. `done` is not called.
 *
 * A success is refused if `tables` lacks its table. After a failure the replies are zero, and `op` can be sent again. If a
 * callback fails, that is the operation's reply. The items of a BATCH_GET come only as rows, which are views into `bytes`.
 * Without a capacity report, all capacity counts as the table's.
 */
int pl_wire_read_reply(struct pl_bytes bytes, const struct pl_tables *tables, struct pl_operation *op,
                       struct pl_reason *why);

/** A set of tables, for a node that has no catalog. The caller gets the only reference. */
void pl_wire_write_tables(const struct pl_tables *tables, struct pl_buf *out);
int pl_wire_read_tables(struct pl_bytes bytes, struct pl_tables **out, struct pl_reason *why);

/** Equal for sets with the same definitions, on any node. It is computed once for each set. 0: no memory. Any thread. */
uint64_t pl_wire_tables_digest(const struct pl_tables *tables);

#endif
