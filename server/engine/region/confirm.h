/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_CONFIRM_H
#define PL_ENGINE_REGION_CONFIRM_H

#include "engine/region/view.h"

/**
 * How a table gets past the node's fence (model/fence.h). A channel detaches the table as soon as either end shows that this
 * region has lost changes. So the table is admitted once it has caught up with each other region in both directions. A region
 * whose own table is detached or replaced has no channels, and is not waited for.
 */

/** Begin the duties that are due, and lower the fence when no table needs it. Call it on every node. */
void pl_region_confirm_tick(struct pl_regions *regions);

/** Whether the table is active, but the fence keeps it from accepting writes. */
bool pl_region_is_fenced(const struct pl_regions *regions, const struct pl_table *table);

/** End the flow by admitting its table. */
void pl_region_admit(struct pl_flow *flow);

/** What operators are told about such a table. */
#define PL_REGION_FENCED                                                                                     \
    "the journal was cut, so writes are refused until the other regions show that nothing is lost"

#endif
