/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_NEWS_H
#define PL_ENGINE_REGION_NEWS_H

#include "engine/region/flow.h"

/**
 * One long poll for all idle channels that a node has from one source. The reply only names the arcs that should be pulled:
 *
 *     NEWS table {"incarnation":..,"source":..,"arcs":64,"poller":..,"after":[0,0,17,..]}
 *     {"arcs":[2]}
 *
 * "after" has a number for each arc: one more than the channel's position, or 0 if the arc is not asked for. A request ends the
 * earlier one of the same "poller". It checks no marks and acknowledges nothing, because the pull that follows does.
 */
enum { PL_REGION_NEWS_POLL = 1200 }; /* in tenths of `hello_ms` */

/** The first step of NEWS. */
void pl_region_serve_news(struct pl_flow *flow);

#endif
