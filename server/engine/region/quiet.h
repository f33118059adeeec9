/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_QUIET_H
#define PL_ENGINE_REGION_QUIET_H

#include "engine/region/flow.h"

/**
 * A SYNC for each table in each second would be most of what an idle link carries. So the reply to HELLO has two digests:
 *
 *     "tables"   of all that this node would say in its replies to SYNC
 *     "seen"     the "tables" that it has last got from the asker's address, which changes when a copy takes that address
 *
 * While neither they nor the asker's own tables change, a table that is active on both sides has a SYNC only every two minutes.
 */

/** Append the digests to the reply. */
void pl_region_quiet_put(struct pl_flow *flow);

/** Call it with each HELLO that is over. */
void pl_region_quiet_hear(struct pl_region_call *hello);

/** True if the table's next SYNC with `options.names[region]` can wait. */
bool pl_region_is_quiet(const struct pl_regions *regions, const struct pl_region_watch *watch,
                        uint32_t region);

#endif
