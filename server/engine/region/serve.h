/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_SERVE_H
#define PL_ENGINE_REGION_SERVE_H

#include "engine/region/call.h"

/** As pl_regions_serve(), for a request that this node sends to itself. The reply completes `call`. */
void pl_region_serve_call(struct pl_regions *regions, struct pl_bytes request, struct pl_region_call *call);

/** Compares without regard to case. */
bool pl_region_is_word(struct pl_bytes text, const char *word);

#endif
