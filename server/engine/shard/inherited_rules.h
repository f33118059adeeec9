/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_INHERITED_RULES_H
#define PL_ENGINE_SHARD_INHERITED_RULES_H

#include "engine/catalog/catalog.h"
#include "engine/shard/shard.h"

/*
 * A definition can inherit `before_write` and `conditions`, which releases before 0.6.0 do not read. Writes run only the functions
 * that the catalog names. So all nodes agree as long as a cluster's catalog gets these rules only with PL_FEATURE_DEFINITIONS_5.
 * Until a reload can enable that, the modules load without them, and the log warns.
 */

/** True if the tables of `catalog` get the rules that their modules inherit. */
bool pl_inherited_rules_apply(const struct pl_shard *shard, const struct pl_catalog *catalog);

/** The definition of `module` to store in `next`. */
const struct pl_table *pl_inherited_rules_definition(const struct pl_shard *shard,
                                                     const struct pl_table_script *module,
                                                     const struct pl_catalog *next);

/**
 * For a reload: give `next` the feature, if `script` needs it and all nodes have it. Otherwise this fails only if a table would
 * lose a rule that is in force, because its module now inherits it. PL_EINVALID.
 */
int pl_inherited_rules_enable(const struct pl_shard *shard, struct pl_script *script, struct pl_catalog *next,
                              struct pl_reason *why);

/** True if a table of `catalog` lacks a rule that its module inherits. */
bool pl_inherited_rules_are_ignored(struct pl_script *script, const struct pl_catalog *catalog);

/** Warn of each such module. */
void pl_inherited_rules_log_ignored(struct pl_script *script, const struct pl_catalog *catalog,
                                    const struct pl_logger *logger);

#endif
