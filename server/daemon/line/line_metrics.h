/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_LINE_METRICS_H
#define PL_DAEMON_LINE_LINE_METRICS_H

#include "daemon/line/request.h"
#include "daemon/loop/client.h"

/** Tells a loop's meter (request_metrics.h) and CLIENTS about requests of the line protocol, on that loop's thread. */

/** Count a client's request that has its reply, and log it if it was slow or rejected. */
void pl_request_meter_end_line(struct pl_request_meter *meter, const struct pl_request *request);

/** A line that is no `struct pl_request` was answered with `rc`. `verb` may be NULL. */
void pl_request_meter_refuse_line(struct pl_client *client, const struct pl_verb *verb, int rc);

static inline bool pl_line_waits_on_purpose(const struct pl_request *request)
{
    return request->waits || (request->line.verb->flags & PL_VERB_LONG_POLL) != 0;
}

/* For the `describe` of a client's kind. */
void pl_line_describe_request(const struct pl_request *request, struct pl_client_activity *out);
void pl_line_describe_tail(const struct pl_tail *tail, struct pl_client_activity *out);

#endif
