/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_REBALANCE_H
#define PL_ENGINE_SHARD_REBALANCE_H

#include "engine/move/mover.h"
#include "engine/shard/ring/ring.h"

/**
 * A leader's part in a ring: which partitions it owns, its moves (engine/move/mover.h), the RPCs that it sends to other groups,
 * and its report.
 */
struct pl_rebalance;

/** NULL: no memory. */
struct pl_rebalance *pl_rebalance_new(const struct pl_shard_options *options, uint32_t partition_count);
/** NULL is allowed. */
void pl_rebalance_free(struct pl_rebalance *rebalance);

/** This replica is about to lead, and all of its log is applied. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
int pl_shard_load_ownership(struct pl_shard *shard);

/** For struct pl_writer. */
const uint32_t *pl_shard_epochs(const struct pl_shard *shard);

/** The same, but never NULL. The array lives as long as the shard. */
const uint32_t *pl_shard_own_epochs(const struct pl_shard *shard);

/** See pl_meter_tick(). The result appears in the report. */
void pl_shard_measure(struct pl_shard *shard, uint64_t window_ms);

/**
 * pl_shard_append() for the ring's own records, which may use the journal's reserve. They do not count as load, or the steps of
 * balancing would make partition 0 hot.
 */
int pl_shard_append_placement(struct pl_shard *shard, struct pl_bytes change, struct pl_reason *why);

/** See pl_mover_follow(). */
void pl_shard_follow_move(struct pl_shard *shard, const struct pl_ring_move *planned);

/** At the beginning of each turn of a member: take the next step of a move, and set `is_paused` and `holds_writes`. */
void pl_shard_rebalance(struct pl_shard *shard);

/**
 * 0 if the members may be changed by metadata in which the group has this version. PL_EINUSE: not yet, or that is outdated.
 * A newer version is stored first, so that no later leader acts on an older one.
 */
int pl_shard_follow_members(struct pl_shard *shard, uint64_t version);

#endif
