/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PROXY_LINE_READ_H
#define PL_DAEMON_PROXY_LINE_READ_H

#include "daemon/line/request.h"

/**
 * An eventual GET, BATCH GET, QUERY, SCAN or COUNT in a cache. The result is as for pl_request_run().
 * Whatever cannot be prepared or kept is passed through, and so gets the origin's own error.
 */
bool pl_line_read_run(struct pl_request *request);

#endif
