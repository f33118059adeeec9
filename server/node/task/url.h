/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_TASK_URL_H
#define PL_NODE_TASK_URL_H

#include "base/error.h"

/**
 * Decides which URLs a script may request. `--script-hosts` is a comma-separated list:
 *
 *     api.example.org          that host, on any port
 *     10.0.0.7:8080, [::1]:80  that port only
 *     *.example.org            every subdomain, but not example.org itself
 *     *                        every host; only with a proxy, which then decides
 *
 * Hosts are compared as text, ignoring case. The parser accepts much less than RFC 3986 does (no user name, no
 * escapes in the host), so that libcurl cannot find a different host in a URL than the one that was checked.
 */
struct pl_url_host {
    struct pl_bytes name; /* a view into the URL; an IPv6 address keeps its brackets */
    uint16_t port;
};

enum { PL_URL_BYTES_MAX = 8192 };

/** Find the host of an http or https URL. PL_EINVALID; the message never quotes the URL, which may be a secret. */
int pl_url_parse(struct pl_bytes url, struct pl_url_host *out, struct pl_reason *why);

/** Check the syntax of a list of hosts. NULL is the empty list. PL_ECONFIG. */
int pl_url_check_hosts(const char *hosts, bool has_proxy, struct pl_reason *why);

bool pl_url_is_allowed(const struct pl_url_host *host, const char *hosts);

#endif
