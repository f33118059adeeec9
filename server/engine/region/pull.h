/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_PULL_H
#define PL_ENGINE_REGION_PULL_H

#include "engine/region/flow.h"

/**
 * The source's end of a channel (channel.h). Any of its nodes answers:
 *
 *     PULL table {"incarnation":..,"source":..,"arc":5,"arcs":64,"after":..,"mark":..,"bytes":..,"waits":true,
 *                 "slack":..,"attach":true,"acknowledges":..,"token":..}
 *     {"acknowledged":..,"pages":[{"attached":..,"to":..,"mark":..,"clock_floor_us":..,"caught_up":true}],
 *      "withheld":..}
 *
 * The rows of all pages are the reply's attachment (attachment.h), of which each page has the next "attached" bytes. A page that
 * exceeds "bytes" by more than "slack" is sent without rows, and "withheld" has its size. Without "attach", a page has "rows":{"$binary":".."}.
 * model/version.h describes the rows, model/region_request.h the marks, and identity.h the token.
 */
enum { PL_REGION_PULL_BYTES_MAX = 4 << 20 }; /* of "bytes" */

/** The first step of PULL. */
void pl_region_serve_pull(struct pl_flow *flow);

/** True: the flow has failed, because this incarnation may not pull from the table, which is global. */
bool pl_region_refuses_puller(struct pl_flow *flow, uint64_t incarnation);

#endif
