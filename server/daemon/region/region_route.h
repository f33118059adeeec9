/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_REGION_REGION_ROUTE_H
#define PL_DAEMON_REGION_REGION_ROUTE_H

#include "daemon/loop/loop.h"

/**
 * Take an operation of engine/region/ to the leader that it needs: the router of a single server, the meta group, or the owner of its
 * partition. `done(state, op)` is called exactly once, perhaps before this returns, and `op->done` is not. `op->done` and
 * `op->owner` have their values again by then. `client` is as in struct pl_forward.
 */
void pl_region_route(struct pl_loop *loop, struct pl_operation *op, const struct pl_link *client,
                     void (*done)(void *state, struct pl_operation *op), void *state);

#endif
