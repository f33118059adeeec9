/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_UPGRADE_BASE_H
#define PL_ENGINE_UPGRADE_BASE_H

#include "engine/catalog/catalog.h"
#include "engine/script/script.h"

/*
 * Releases up to 0.6.0 enabled each feature of the base (base/feature.h) at its first use, so their catalogs lack some.
 * One of 0.7.0 may lack release-7.
 * Fixtures: tests/formats/releases/.
 */

/** What `catalog` lacks: of the base, and the newest feature if its data directory has that, as a new one does. */
pl_feature_set pl_upgrade_missing_features(const struct pl_catalog *catalog, pl_feature_set of_directory);

/**
 * Without the feature definitions-5, a cluster's tables lack the `before_write` and `conditions` that their modules inherit. Give
 * them to the tables of `next`, whose modules `script` is. It may be NULL. No index is rebuilt. After a failure the caller must free
 * `next` and `change`.
 */
int pl_upgrade_add_inherited_rules(struct pl_script *script, int64_t now_ms, struct pl_catalog *next,
                                   struct pl_buf *change, struct pl_reason *why);

#endif
