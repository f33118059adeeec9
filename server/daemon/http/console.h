/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_HTTP_CONSOLE_H
#define PL_DAEMON_HTTP_CONSOLE_H

#include "daemon/http/exchange.h"

/**
 * The server's side of the console in the browser, whose page is in console/:
 *
 *     GET  /console/...     its files, which hold no data
 *     POST /console/start   what the page must know before it can sign, or why it may not be used from where it is
 *     POST /console/lines   one line of the line protocol (daemon/line/line_call.h), signed as a call of DynamoDB's API is
 *     POST /console/api     a call of DynamoDB's API, signed for the path /
 *
 * Each POST must come from the console's own origin. A line that fails has status 200 too.
 *
 * Two fields are for proxies. The signature may be in X-Perilune-Authorization, because a proxy's own login needs Authorization.
 * In a cluster, X-Perilune-Node names the node that has answered a line.
 */

/** Is the request for one of the console's paths? If the console is off, only a GET is, and its answer says so. */
bool pl_console_is_for(const struct pl_exchange *exchange);

/** As pl_endpoint_serve(). */
void pl_console_serve(struct pl_exchange *exchange, struct pl_bytes body);

/** Answer a line with an ERR. `why` may be NULL. */
void pl_console_fail(struct pl_exchange *exchange, int rc, const struct pl_reason *why);

/** cmake/console_files.cmake makes the list. Its last element has no path. */
struct pl_console_file {
    const char *path; /* below /console/ */
    const char *begin, *end;
};

extern const struct pl_console_file pl_console_files[];

/** False in a build with PL_CONSOLE=OFF. */
static inline bool pl_console_is_built(void)
{
    return pl_console_files[0].path != NULL;
}

#endif
