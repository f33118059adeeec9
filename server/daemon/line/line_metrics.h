/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_LINE_METRICS_H
#define PL_DAEMON_LINE_LINE_METRICS_H

#include "daemon/line/request.h"

/** Counts requests of the line protocol in a loop's meter (request_metrics.h). Call these on that loop's thread. */

/** Count a request that has its reply, and log it if it was slow. */
void pl_request_meter_end_line(struct pl_request_meter *meter, const struct pl_request *request);

/** A line that is no `struct pl_request` was answered with `rc`. `verb` may be NULL, and so may `meter`. */
void pl_request_meter_refuse_line(struct pl_request_meter *meter, const struct pl_verb *verb, int rc);

#endif
