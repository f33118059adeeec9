/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_MEMBERSHIP_H
#define PL_ENGINE_REGION_MEMBERSHIP_H

#include "engine/region/flow.h"

/**
 * The first steps of the requests with which other regions change which regions a table has. Each is answered with the view
 * of this region (view.h).
 */

/** Merge the list of the region that asks. With "count", the reply also has "items". */
void pl_region_serve_sync(struct pl_flow *flow);
/** The same, but the reply comes only when every partition acts on the merged list. */
void pl_region_serve_know(struct pl_flow *flow);
/** Join its table. "definition" creates the table if there is none. */
void pl_region_serve_join(struct pl_flow *flow);
/** Begin to leave, and with "drop" to drop the table afterwards. */
void pl_region_serve_leave(struct pl_flow *flow);

#endif
