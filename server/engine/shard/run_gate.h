/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_RUN_GATE_H
#define PL_ENGINE_SHARD_RUN_GATE_H

#include "engine/shard/shard.h"

/**
 * Decides when a shard's store begins to use sorted runs (storage/store/store.h). Earlier releases cannot open the directory after that.
 * Each replica decides for itself, because no message and no backup shows how a store keeps its records.
 */

/** The least size of a piece: an eighth of `runs_after_bytes`, or 0 for the store's default. */
uint64_t pl_runs_piece_bytes(const struct pl_engine_settings *settings);

/** True if the next flush should begin them. If only an earlier release prevents that, it logs the reason once. */
bool pl_shard_should_begin_runs(struct pl_shard *shard);

/** Worker, before that flush. Only PL_EIO is a failure: after others the flush goes into the tree, and the next one tries again. */
int pl_shard_begin_runs(struct pl_shard *shard, struct pl_reason *why);

#endif
