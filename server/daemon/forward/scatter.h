/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_FORWARD_SCATTER_H
#define PL_DAEMON_FORWARD_SCATTER_H

#include "daemon/loop/loop.h"

/**
 * Runs an operation in a ring with several groups. Each part goes as an RPC to the group that owns its partition (leg.h), even
 * when that is led here, and the replies are put together as one router would have made them.
 *
 *     GET                       directly from the replica here, if that may answer it without waiting. Otherwise:
 *     an item, QUERY, RECORDS   to one group
 *     a lookup                  see ring_lookup.h
 *     a transaction             to one group, which coordinates it if its items span several (engine/two_phase/)
 *     CALL                      to the group of its token. Without one to any group, and first to one that is led here
 *     a batch                   all children at once. Those of a group without a leader come back unprocessed
 *     SCAN                      runs of adjacent partitions in turn, until the page is full. It fails if any does
 *     DESCRIBE                  the same, but the sizes leave out a group without a leader, and say so
 *     SEARCH                    see ring_search.h
 *     dead letters, metrics     see ring_walk.h
 *
 * Operations do not keep their order among each other. order.h sees to that.
 */

/**
 * As pl_router_run(), but `op->row` may be called at any time before `op->done`, and also if the operation then fails. The
 * reply's items are the operation's own. A group without a leader gives PL_ECLOSED. `client` is as in struct pl_forward. With
 * `needs_plan`, the reply also sets `plan.table` and `plan.index`.
 */
bool pl_scatter_run(struct pl_loop *loop, struct pl_operation *op, const struct pl_link *client,
                    bool needs_plan);

#endif
