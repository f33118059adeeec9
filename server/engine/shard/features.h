/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_FEATURES_H
#define PL_ENGINE_SHARD_FEATURES_H

#include "base/feature_set.h"
#include "engine/catalog/catalog.h"
#include "engine/shard/shard.h"

/*
 * Enabling a feature (base/feature.h) takes these steps:
 *
 *     write DIR/format ─▸ append the catalog's feature record ─▸ append the data
 *
 * The feature record reaches other directories with the log, a state transfer or a backup. A node writes its own
 * DIR/format when it loads a catalog with a new feature. An older release that is started on a follower just
 * before that cannot load the record, so it stops instead of misreading the data.
 */

/** The features that the catalog or the data directory has enabled. */
pl_feature_set pl_shard_features(const struct pl_shard *shard);

/** PL_EINVALID if `features` has PL_FEATURE_NEWEST, and the database lacks it. Any other is enabled by its use. Changes nothing. */
int pl_shard_check_features(const struct pl_shard *shard, pl_feature_set features, struct pl_reason *why);

/** If `next` has new features: check them, write them to DIR/format, and add their record to `change`. */
int pl_shard_enable_features(struct pl_shard *shard, const struct pl_catalog *next, struct pl_buf *change,
                             struct pl_reason *why);

/**
 * Enable features for the leader's background work. True if they are enabled now. Any group but the meta group only sends
 * a request, and gets the features with the catalog. The request may be lost or refused, so the work asks again.
 *
 *     PL_GROUP_RPC_FEATURES   lower half u32 ▸ upper half u32, if there is one (base/feature_set.h)
 */
bool pl_shard_request_features(struct pl_shard *shard, pl_feature_set features);
void pl_shard_take_feature_request(struct pl_shard *shard, struct pl_bytes body);

/** Write the features of a newly loaded catalog to DIR/format. A failure is logged. */
void pl_shard_record_features(struct pl_shard *shard);

/** Add features to the directory's file `format`, and log the new ones. It waits for the disk. Any thread. */
int pl_shard_write_features(struct pl_shard *shard, pl_feature_set features, struct pl_reason *why);

/** At a start, before the state is made: enable compression if the settings ask for it, or the store may have used it. PL_ENOMEM. */
int pl_shard_open_compression(struct pl_shard *shard);

#endif
