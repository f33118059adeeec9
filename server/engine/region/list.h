/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_LIST_H
#define PL_ENGINE_REGION_LIST_H

#include "engine/region/flow.h"

/** The requests that concern all nodes of a database. The node that is asked passes them on, and adds up the replies. */

void pl_region_serve_list(struct pl_flow *flow);
void pl_region_serve_pause(struct pl_flow *flow);
void pl_region_serve_resume(struct pl_flow *flow);

#endif
