/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_FORWARD_RING_LOOKUP_H
#define PL_DAEMON_FORWARD_RING_LOOKUP_H

#include "daemon/loop/loop.h"

/**
 * A lookup (engine/execute/lookup.h) in a ring with several groups. It goes to the group of the value, and then to that of its owner.
 * If the owner has lost the value meanwhile, or the index is being filled, it begins again after a pause, for up to 3 s.
 *
 * The arguments and the result are those of pl_scatter_run().
 */
bool pl_ring_lookup_run(struct pl_loop *loop, struct pl_operation *op, const struct pl_link *client,
                        bool needs_plan);

#endif
