/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_SCAN_VERSION_H
#define PL_ENGINE_EXECUTE_SCAN_VERSION_H

#include "engine/execute/read.h"

/**
 * Scans take no locks, so with several groups they can see a part of a transaction. A reader finds out by asking the leaders for
 * the *version* of each partition's items, once before its first page and once after its last:
 *
 *     versions ─▸ pages ─▸ the same versions, none of them 0  ⇒  the pages show the state of one moment
 *
 * The version changes with each write to those items, with the leader's process and with the partition's epoch. It is 0 while a
 * transaction has prepared such a write. That is enough, because no part of a transaction is applied before its coordinator's own part
 * is, and all other parts are prepared. Writers never wait for it.
 *
 * The question is a SCAN of one partition with `asked.read_seed`, and the answer is its `reply.count`. It needs PL_FEATURE_RELEASE_8.
 */

/** Make a new SCAN the question. */
void pl_scan_version_ask(struct pl_operation *op, struct pl_bytes table_name, uint16_t partition,
                         uint32_t partition_count);

static inline bool pl_scan_version_is_asked(const struct pl_operation *op)
{
    return op->name == PL_OP_SCAN && op->asked.read_seed != 0;
}

/** Answer the prepared question. Returns an error of the store, or PL_ECORRUPT. */
[[nodiscard]] int pl_scan_version_answer(struct pl_read_context *context, struct pl_operation *op);

#endif
