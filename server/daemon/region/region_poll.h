/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_REGION_REGION_POLL_H
#define PL_DAEMON_REGION_REGION_POLL_H

#include "daemon/loop/loop.h"

/**
 * A PL_OP_REGION_READ at the node that has the partition. A pull that finds nothing is held for its `wait_ms` (long_poll.h), and
 * a read of cold pages is set aside (node/router/cold_queue.h).
 */
struct pl_region_poll;

/**
 * True: `op` has its reply. Otherwise `op->done` is called once, later, and `*out` is good until then. It is NULL if `op` waits only
 * for a confirmation of the lead. `out` may be NULL.
 */
bool pl_region_poll_run(struct pl_port *port, struct pl_operation *op, struct pl_region_poll **out);

/** Stop waiting: `op->done` is called now, or as soon as the disk and a majority have answered. It may be called again until then. */
void pl_region_poll_end(struct pl_region_poll *read);

#endif
