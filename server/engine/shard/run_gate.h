/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_RUN_GATE_H
#define PL_ENGINE_SHARD_RUN_GATE_H

#include "engine/shard/shard.h"

/**
 * Decides when a shard's store begins to use sorted runs (storage/store/store.h). Earlier releases cannot open the directory after that.
 * It begins once it is large, if the operator has asked for runs, or if its directory or another node of its cluster has some already.
 */

/** The least size of a piece: an eighth of `runs_after_bytes`, or 0 for the store's default. */
uint64_t pl_runs_piece_bytes(const struct pl_engine_settings *settings);

/** True if the next flush should begin them. If only the default setting or an earlier release prevents that, it logs the reason once. */
bool pl_shard_should_begin_runs(struct pl_shard *shard);

/** A bit for each kind of key that belongs in runs. */
uint64_t pl_runs_kinds(void);

/** A bit for each kind of key that the store keeps in runs; 0 without them. */
uint64_t pl_shard_run_kinds(const struct pl_shard *shard);

/** At a start: log a warning if the setting is off, but the store has runs. */
void pl_shard_warn_of_kept_runs(const struct pl_shard *shard);

/** Worker, before that flush. Only PL_EIO is a failure: after others the flush goes into the tree, and the next one tries again. */
int pl_shard_begin_runs(struct pl_shard *shard, struct pl_reason *why);

#endif
