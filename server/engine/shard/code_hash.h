/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_CODE_HASH_H
#define PL_ENGINE_SHARD_CODE_HASH_H

#include "engine/catalog/catalog.h"
#include "engine/shard/shard.h"

/*
 * The catalog stores a hash of each table's code, and a change of that hash rebuilds the table's computed indexes. A module's
 * *own* hash covers the files that it may require. Its *full* hash also covers the modules whose additions to Lua's libraries
 * it names (engine/script/modules/foreign_additions.h). For most modules the two are equal.
 *
 * Releases before 0.6.0 know only the own hash. So a stored own hash stays until the code changes, and an upgrade rebuilds
 * nothing. While the own hash is stored, only a reload can notice an edit of the other module, because it can compare the new
 * modules with the loaded ones.
 */

/** True if `stored` is the own or the full hash of `module`. */
bool pl_code_hash_matches(const struct pl_table_script *module, uint64_t stored);

/** True if `module`, which is about to be loaded, is known to have other code than the catalog's table `current`. */
bool pl_code_hash_has_changed(const struct pl_shard *shard, const struct pl_table_script *module,
                              const struct pl_table *current);

/** The hash to store in `next` for the table of `module`. */
uint64_t pl_code_hash_choose(const struct pl_shard *shard, const struct pl_table_script *module,
                             const struct pl_catalog *next);

/** `next` has the table of `module`. Rebuild its indexes after an edit that the chosen hash cannot show. PL_ENOMEM. */
int pl_code_hash_follow_edit(const struct pl_shard *shard, const struct pl_table_script *module,
                             struct pl_catalog *next, struct pl_buf *change);

/** Warn of each index of `script` that needs the full hash while `catalog` has the own one. */
void pl_code_hash_log_outdated(struct pl_script *script, const struct pl_catalog *catalog,
                               const struct pl_logger *logger);

#endif
