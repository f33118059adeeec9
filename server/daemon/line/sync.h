/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_SYNC_H
#define PL_DAEMON_LINE_SYNC_H

#include "daemon/line/request.h"

/**
 * SYNC: this node's later reads see all writes that any node has acknowledged so far. It is for clients that use several nodes.
 * The result is as for pl_request_run().
 */
bool pl_line_sync_run(struct pl_request *request);

#endif
