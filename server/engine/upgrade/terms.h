/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_UPGRADE_TERMS_H
#define PL_ENGINE_UPGRADE_TERMS_H

#include "base/logger.h"
#include "engine/catalog/catalog.h"
#include "engine/script/script.h"

/*
 * Release 0.3.0 computed other results for perilune.terms, so its computed indexes must be rebuilt once. The catalog records
 * the tables for which that was done. Test: tests/lua/cluster/upgrade_indexes_spec.lua.
 */

/** True if a module of `script`, which may be NULL, may use perilune.terms for an index that has not been rebuilt since. */
bool pl_upgrade_has_old_terms(const struct pl_catalog *catalog, struct pl_script *script);

/**
 * Begin those rebuilds in `next`. An index whose fill has an id from `first_new_id` on has just begun, and is left alone.
 * After PL_ENOMEM the caller must free `next` and `change`.
 */
int pl_upgrade_renew_terms(struct pl_script *script, const struct pl_logger *logger, uint32_t first_new_id,
                           struct pl_catalog *next, struct pl_buf *change);

#endif
