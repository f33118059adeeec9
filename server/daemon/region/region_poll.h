/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_REGION_REGION_POLL_H
#define PL_DAEMON_REGION_REGION_POLL_H

#include "daemon/loop/loop.h"

/**
 * A PL_OP_REGION_READ at the node that has the partition. A pull that finds nothing is held for its `wait_ms` (long_poll.h), and
 * a read of cold pages is set aside (node/router/cold_queue.h).
 */
struct pl_region_poll;

/** NULL: `op` has its reply. Otherwise `op->done` is called once, later, and the result is good until then. */
struct pl_region_poll *pl_region_poll_run(struct pl_port *port, struct pl_operation *op);

/** Stop waiting: `op->done` is called now, or as soon as the disk has answered. It may be called again until then. */
void pl_region_poll_end(struct pl_region_poll *read);

#endif
