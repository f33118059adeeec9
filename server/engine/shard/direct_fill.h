/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_DIRECT_FILL_H
#define PL_ENGINE_SHARD_DIRECT_FILL_H

#include "model/operation.h"

/**
 * Fills an empty table of a single server at rest, without the journal. Writes are evaluated as always, and are fastest in the order
 * of their keys. The records that lie elsewhere wait in a sorter, because no write reads them:
 *
 *     write ─▸ evaluate ─┬─ the item, local entries ─────────────────┬─▸ memtable ─▸ store ┄▸ one checkpoint
 *                        ╰─ global entries, expiries ─▸ sorter ──────╯
 *
 * Nothing is durable before that checkpoint, so a crash leaves the table empty or whole. The shard must have no threads, must get
 * no turn meanwhile, and can only be closed afterwards. After a failure, the fill can only be freed.
 */
struct pl_direct_fill;
struct pl_shard;

/** False if the table has items, or if its writes leave more behind than items, index entries and expiries. */
bool pl_direct_fill_suits(struct pl_shard *shard, const struct pl_table *table);

/** PL_EINUSE: the table does not suit. Other failures are those of a checkpoint. */
[[nodiscard]] int pl_direct_fill_begin(struct pl_shard *shard, struct pl_bytes table,
                                       struct pl_direct_fill **out, struct pl_reason *why);

/** Unless the fill is finished, the shard fails, and so makes no checkpoint of it. NULL is allowed. */
void pl_direct_fill_free(struct pl_direct_fill *fill);

/** Prepare and evaluate a PUT or DELETE of the table. A refusal is in `op->reply`, and is no failure. PL_EFULL, PL_EIO, PL_ENOMEM. */
[[nodiscard]] int pl_direct_fill_write(struct pl_direct_fill *fill, struct pl_operation *op);

/** How many records wait in the sorter. */
uint64_t pl_direct_fill_waiting_count(const struct pl_direct_fill *fill);

/** After the last write: store one of those records. Returns 1, or 0 if none was left. Fails as pl_direct_fill_write(). */
[[nodiscard]] int pl_direct_fill_store_waiting(struct pl_direct_fill *fill);

/** After that: make all of it durable. */
[[nodiscard]] int pl_direct_fill_finish(struct pl_direct_fill *fill, struct pl_reason *why);

#endif
