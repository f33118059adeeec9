/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_COMMANDS_H
#define PL_ENGINE_REGION_COMMANDS_H

#include "engine/region/flow.h"

/** The first steps of the requests that change which regions a table has. */

/* From operators. */
void pl_region_serve_add(struct pl_flow *flow);
void pl_region_serve_remove(struct pl_flow *flow);
void pl_region_serve_rejoin(struct pl_flow *flow);
void pl_region_serve_keep(struct pl_flow *flow);

/* From other regions. Each is answered with the view of this one (view.h). */

/** Merge the list of the region that asks. With "count", the reply also has "items". */
void pl_region_serve_sync(struct pl_flow *flow);
/** The same, but the reply comes only when every partition acts on the merged list. */
void pl_region_serve_know(struct pl_flow *flow);
/** Join its table. "definition" creates the table if there is none. */
void pl_region_serve_join(struct pl_flow *flow);
/** Begin to leave, and with "drop" to drop the table afterwards. */
void pl_region_serve_leave(struct pl_flow *flow);

#endif
