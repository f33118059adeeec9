/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_INDEX_CHANGES_H
#define PL_ENGINE_SHARD_INDEX_CHANGES_H

#include "engine/catalog/catalog.h"
#include "engine/shard/shard.h"

/** What the meta group does about its indexes beyond what a definition asks for. */

/** Warn of each unique index that begins to accept duplicates if `next` replaces the shard's tables. */
void pl_shard_log_paused_rules(const struct pl_shard *shard, const struct pl_logger *logger,
                               const struct pl_tables *next);

/** True for a unique index that accepts duplicates, because its backfill has not reached all items. */
bool pl_index_is_rule_paused(const struct pl_index *index);

/** At the start, warn of each such index. A salvage leaves them behind, and so does a stop during a backfill. */
void pl_shard_log_unfilled_rules(const struct pl_shard *shard);

/**
 * Release 0.4.0 has corrected perilune.terms. Rebuild in `next` the computed indexes of each module of `script` that may
 * use it, unless the catalog says that this was done. It waits until no older node can write entries. PL_ENOMEM.
 */
int pl_shard_renew_terms(const struct pl_shard *shard, struct pl_script *script,
                         const struct pl_logger *logger, struct pl_catalog *next, struct pl_buf *change);

/** Do that for the loaded modules. Call it at each tick, because a cluster's upgrade ends without a reload. */
void pl_shard_watch_terms(struct pl_shard *shard);

#endif
