/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PROXY_HEALTH_H
#define PL_DAEMON_PROXY_HEALTH_H

#include "daemon/proxy/proxy.h"

/**
 * Whether the origin answers. The clients' calls show that. One thread also sends a ListTables as a probe: at the start, while
 * the origin fails, and when somebody has asked for the health. So an idle cache sends no calls.
 *
 * If --origin-line has several addresses, that thread also keeps an idle connection to each, to find those that fall silent. A
 * connection with requests cannot tell: its PING may wait behind a slow one.
 */

/* From any thread. Changes are logged. */
void pl_origin_report_success(struct pl_proxy *proxy);
void pl_origin_report_failure(struct pl_proxy *proxy, const struct pl_reason *why);

/** From any thread: how a request to --origin-line has ended. An empty `failure` is a success. */
void pl_origin_report_line(struct pl_proxy *proxy, struct pl_bytes failure);

/**
 * From any thread: 0, PL_ECLOSED with the reason, or PL_EINPROGRESS before the first probe has ended. An outage counts only
 * when the cache lease has ended. A failure of --origin-line counts only if that has never worked.
 */
int pl_origin_check_health(struct pl_proxy *proxy, struct pl_reason *why);

/** Without memory, NULL. It frees itself after pl_origin_probe_close(), and holds the thread until then. */
struct pl_origin_probe *pl_origin_probe_open(struct pl_proxy_thread *thread);
void pl_origin_probe_close(struct pl_origin_probe *probe); /* after the origin; NULL is allowed */

#endif
