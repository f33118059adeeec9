/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_MODULES_H
#define PL_ENGINE_SHARD_MODULES_H

#include "engine/shard/shard.h"

/** The Lua modules with which the shard evaluates writes. shard.h has the functions that load them. */
struct pl_modules;

/** NULL: no memory. */
struct pl_modules *pl_modules_new(void);
/** NULL is allowed. */
void pl_modules_free(struct pl_modules *modules);

/** NULL: there are no modules. Valid until others are loaded. */
struct pl_script *pl_shard_script(const struct pl_shard *shard);

/** A single server's loaded modules (engine/script/modules/pack.h), valid until the next reload. Empty without any, and in a cluster. */
struct pl_bytes pl_shard_packed_modules(const struct pl_shard *shard);

/** True if these are exactly the files that are in force. */
bool pl_shard_has_same_modules(const struct pl_shard *shard, struct pl_bytes packed);

/** The catalog's modules are loaded; loading them has failed. While neither is true, they are being loaded. */
bool pl_shard_has_modules(const struct pl_shard *shard);
bool pl_shard_lacks_modules(const struct pl_shard *shard);

/** This node is about to lead: a catalog without modules gets this node's. Without memory, call it again. */
void pl_shard_define_first(struct pl_shard *shard);

/**
 * Whether loading `script` changes the code behind `index`, which is not rebuilt because its version stays. `table` is
 * as it would be after the load.
 */
bool pl_shard_keeps_old_entries(struct pl_shard *shard, struct pl_script *script,
                                const struct pl_table *table, const struct pl_index *index);

#endif
