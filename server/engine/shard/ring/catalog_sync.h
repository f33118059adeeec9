/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_CATALOG_SYNC_H
#define PL_ENGINE_SHARD_CATALOG_SYNC_H

#include "engine/catalog/catalog.h"
#include "engine/shard/ring/ring.h"

/**
 * Keeps the catalogs of a ring's groups equal (engine/catalog/sync.h). Each leader fetches a newer version when it hears of one.
 * The meta group answers a schema change only when all groups have it.
 */
struct pl_catalog_sync;

/** NULL: no memory. */
struct pl_catalog_sync *pl_catalog_sync_new(void);
/** NULL is allowed. */
void pl_catalog_sync_free(struct pl_catalog_sync *sync);

/** Act on what the groups report: fetch a newer catalog, or answer the schema changes that all of them have. */
void pl_shard_compare_catalogs(struct pl_shard *shard, const struct pl_ring *ring,
                               const struct pl_planner_view *view);

/** A leader has received PL_GROUP_RPC_ASK_CATALOG, or PL_GROUP_RPC_CATALOG. The other side asks again after a failure. */
void pl_shard_send_catalog(struct pl_shard *shard, uint16_t to);
void pl_shard_take_catalog(struct pl_shard *shard, struct pl_bytes packed);

/** 0, or PL_ECLOSED with a sentence while a group has no leader, and so could not take a schema change. */
int pl_shard_check_groups(const struct pl_shard *shard, struct pl_reason *why);

/** In a ring, refuse a change after which other groups could not copy the catalog. Fails as pl_catalog_check_size(). */
int pl_shard_check_catalog_size(struct pl_shard *shard, const struct pl_catalog *next, struct pl_reason *why);

/** The operation has made this version. Finish it when all groups have that, or after 10 s with PL_EUNSURE. */
void pl_shard_finish_when_synced(struct pl_shard *shard, struct pl_operation *op, uint64_t version);

/** End the waits that are overdue. After `stops`, none waits any more. */
void pl_shard_end_schema_waits(struct pl_shard *shard, bool stops);

#endif
