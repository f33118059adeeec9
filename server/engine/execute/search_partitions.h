/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_SEARCH_PARTITIONS_H
#define PL_ENGINE_EXECUTE_SEARCH_PARTITIONS_H

#include "model/operation.h"
#include "storage/store/state.h"

/** The partitions that a SEARCH covers in a ring. */

/** False for a partition outside the operation's run. The run of a text search may also have gaps, whose epoch is 0. */
bool pl_search_covers(const struct pl_operation *op, uint32_t partition);

/**
 * Renew the snapshot, and add up the epochs in which `group` owns the partitions of a prepared SEARCH. A group never owns a partition in
 * an older epoch again, so any move changes the sum. PL_ENOTLEADER: it lacks one. PL_ENOMEM, PL_EIO, PL_ECORRUPT.
 */
int pl_search_add_up_epochs(const struct pl_operation *op, struct pl_snapshot *snapshot, uint16_t group,
                            uint32_t partition_count, uint64_t *out);

#endif
