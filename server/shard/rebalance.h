/* SPDX-License-Identifier: MIT */
#ifndef PL_SHARD_REBALANCE_H
#define PL_SHARD_REBALANCE_H

#include "rebalance/mover.h"
#include "shard/ring.h"

/**
 * A leader's part in a ring: which partitions it owns, its moves (rebalance/mover.h), the RPCs that it sends to other groups,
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

/**
 * With several groups: 0 if this one owns all partitions of the operation, and the replies then have their epochs. Otherwise
 * PL_EMOVED, or PL_EINVALID for what needs one group.
 */
int pl_shard_check_owner(struct pl_shard *shard, struct pl_operation *op);

/** See pl_mover_follow(). */
void pl_shard_follow_move(struct pl_shard *shard, const struct pl_ring_move *planned);

/** At the beginning of each turn of a member: take the next step of a move, and set `holds_writes`. */
void pl_shard_rebalance(struct pl_shard *shard);

/** Takes `bytes`. Without memory they are lost, which RPCs between groups may be. */
void pl_shard_send_rpc(struct pl_shard *shard, uint16_t group, struct pl_buf *bytes);

/**
 * 0 if the members may be changed by metadata in which the group has this version. PL_EINUSE: not yet, or that is outdated.
 * A newer version is stored first, so that no later leader acts on an older one.
 */
int pl_shard_follow_members(struct pl_shard *shard, uint64_t version);

#endif
