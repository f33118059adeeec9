/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_RESTORES_H
#define PL_ENGINE_SHARD_RESTORES_H

#include "engine/catalog/catalog.h"

/** What recovery adds to a change of the catalog. `next` is about to replace the catalog of the meta group's leader. */

struct pl_shard;

/**
 * Let the loaded modules take over the tables whose restores end in `next`. It is part of the same change, so no client can write
 * without their hooks. Fails as pl_schema_alter().
 */
int pl_shard_take_over_restored(struct pl_shard *shard, struct pl_catalog *next, struct pl_buf *change,
                                struct pl_reason *why);

/** Log the restores that begin or end, and the histories that get shorter. */
void pl_shard_log_recovery(struct pl_shard *shard, const struct pl_catalog *next);

#endif
