/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_WATCH_H
#define PL_DAEMON_LINE_WATCH_H

#include "daemon/line/request.h"

/**
 * The verb WATCH: a cache's long poll for the invalidations of one group (daemon/line/watch_reply.h). Only the group's leader answers.
 * It does so when there is something to report, but not within a millisecond, and otherwise after 100 ms.
 *
 * Tables that the key may not read count as missing, so that they do not cost the cache its other tables. If it may read none of
 * them, the request is refused.
 *
 * As pl_request_run(). The reply's JSON is left in `answer`.
 */
bool pl_watch_run(struct pl_request *request);

#endif
