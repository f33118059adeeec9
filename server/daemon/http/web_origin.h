/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_HTTP_WEB_ORIGIN_H
#define PL_DAEMON_HTTP_WEB_ORIGIN_H

#include "base/error.h"

/**
 * Which web pages may use a port that asks for no access key. A browser reaches loopback for any page, and names that page in
 * the Origin field. The name is never resolved, because its owner can point it at this machine.
 *
 * A `list` is the value of --http-origins or --gateway-origins, or NULL: origins separated by commas, of which `*` matches all.
 */

/** PL_ECONFIG: an element is not `*`, `null` or SCHEME://HOST[:PORT]. */
int pl_web_origin_check_list(const char *setting, const char *list, struct pl_reason *why);

/** Is `origin` on loopback, or in the list? */
bool pl_web_origin_is_allowed(struct pl_bytes origin, const char *list);

/** The same for a page that asks its own `host`, as in a Host field. An address is allowed, because nobody can point it elsewhere. */
bool pl_web_origin_is_host_allowed(struct pl_bytes host, const char *list);

/** Is `origin` that of a page from `host` itself? Without TLS either scheme is, because a proxy may have added TLS. */
bool pl_web_origin_is_own(struct pl_bytes origin, struct pl_bytes host, bool has_tls);

/** As pl_web_origin_is_allowed(), but `*` matches only addresses, because anybody can point a name at this machine. */
bool pl_web_origin_is_named(struct pl_bytes origin, const char *list);

#endif
