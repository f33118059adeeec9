/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_CATALOG_STATE_H
#define PL_ENGINE_SHARD_CATALOG_STATE_H

#include "engine/catalog/catalog.h"
#include "engine/shard/shard.h"

/**
 * The shard's catalog in memory, and the tables that it hands to readers (pl_shard_take_tables()). A leader's catalog
 * includes changes in flight, which readers see once they are applied. A follower loads its catalog again after it
 * has applied a change to it.
 */
struct pl_catalog_state;

/** NULL: no memory. */
struct pl_catalog_state *pl_catalog_state_new(void);
/** NULL is allowed. */
void pl_catalog_state_free(struct pl_catalog_state *state);

/** As of the newest change. The pointer lives as long as the shard, and its contents until the next change. */
const struct pl_catalog *pl_shard_catalog(const struct pl_shard *shard);

/** Load the catalog at the start. A state that is still being transferred has no tables. */
int pl_shard_load_catalog(struct pl_shard *shard, struct pl_reason *why);

/**
 * End a change that was made to a copy of the catalog; `rc` is its result so far. With 0, `change` is appended and
 * `next` becomes the catalog. Always takes `next` and `change`. Returns `rc`, or why the change was not appended.
 */
int pl_shard_adopt_catalog(struct pl_shard *shard, int rc, struct pl_catalog *next, struct pl_buf *change,
                           enum pl_journal_use use, struct pl_reason *why);

/** True if no change of the catalog is in flight. */
bool pl_shard_catalog_is_applied(const struct pl_shard *shard);

/** Offer `tables` to readers. Takes a reference of its own. */
void pl_shard_publish_tables(struct pl_shard *shard, struct pl_tables *tables);

/** True if readers have taken the tables that were published last. */
bool pl_shard_tables_are_taken(const struct pl_shard *shard);

/** On a node that does not lead: the catalog in memory may differ from the applied one. */
void pl_shard_invalidate_catalog(struct pl_shard *shard);
bool pl_shard_catalog_is_stale(const struct pl_shard *shard);

/** Load and publish a stale catalog, unless a state transfer is under way. After a failure it stays stale. */
int pl_shard_reload_catalog(struct pl_shard *shard, struct pl_reason *why);

/** Publish an empty catalog, so that nobody reads the state. PL_ENOMEM changes nothing. */
int pl_shard_clear_catalog(struct pl_shard *shard);

#endif
