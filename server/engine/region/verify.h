/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_VERIFY_H
#define PL_ENGINE_REGION_VERIFY_H

#include "engine/region/flow.h"

/**
 * Compares one page of a table in all regions, while clients write:
 *
 *     scan everywhere ─▸ look up the keys that differ ─▸ wait everywhere ─▸ look them up again
 *
 * A key is reported if it still differs, and no region's timestamp for it has changed. A lookup also sees tombstones, so an item
 * that arrives and is deleted in between counts as changed.
 */

/** The first steps of VERIFY and DIGESTS. */
void pl_region_serve_verify(struct pl_flow *flow);
void pl_region_serve_digests(struct pl_flow *flow);

#endif
