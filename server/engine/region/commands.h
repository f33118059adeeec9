/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_COMMANDS_H
#define PL_ENGINE_REGION_COMMANDS_H

#include "engine/region/flow.h"

/** The first steps of the commands with which operators change which regions a table has. */

void pl_region_serve_add(struct pl_flow *flow);
void pl_region_serve_remove(struct pl_flow *flow);
void pl_region_serve_rejoin(struct pl_flow *flow);
void pl_region_serve_keep(struct pl_flow *flow);

#endif
