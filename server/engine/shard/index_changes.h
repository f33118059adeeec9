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

#endif
