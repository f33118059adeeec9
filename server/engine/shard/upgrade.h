/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_UPGRADE_H
#define PL_ENGINE_SHARD_UPGRADE_H

#include "engine/shard/shard.h"

/*
 * The meta group's leader applies what engine/upgrade/ decides about a catalog from an older release. That needs the option
 * `upgrades_data`, and a disk that takes writes. All of it leaves the way back to the previous release open, except UPGRADE.
 */

/** At a single server's start, and when a member takes the lead: enable the base, and log if UPGRADE is still to come. */
void pl_shard_begin_with_base(struct pl_shard *shard);

/** At each tick: do what is left, as after a full disk. A failure is tried again. */
void pl_shard_watch_old_data(struct pl_shard *shard);

/**
 * Evaluate UPGRADE, which enables PL_FEATURE_NEWEST. The reply's text is {"enabled":[...]}, with no word if the database had it.
 * PL_EINVALID, naming a node, unless all nodes are connected and have the feature.
 */
int pl_shard_upgrade(struct pl_shard *shard, struct pl_operation *op);

#endif
