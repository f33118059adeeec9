/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PEERS_LOOKUP_H
#define PL_DAEMON_PEERS_LOOKUP_H

#include "protocol/net/address.h"

#include <netinet/in.h>

/** An IP address and a port. Unused bytes are zero, and all zeroes mean "none". */
union pl_endpoint {
    struct sockaddr_in6 six;
    struct sockaddr_in four;
    struct sockaddr any;
};

/** Returns false, and leaves `out` unchanged, if the host is a name. */
bool pl_endpoint_parse(const struct pl_address *address, union pl_endpoint *out);
struct pl_address pl_endpoint_address(const union pl_endpoint *endpoint);
bool pl_endpoint_equal(const union pl_endpoint *a, const union pl_endpoint *b);

enum { PL_LOOKUP_ENDPOINTS_MAX = 32 };

/**
 * The IP addresses of a host. A name server can be slow, so names are resolved on a thread that nobody waits for.
 * A failed query keeps the previous result, so that a cluster survives an outage of its name server.
 * Initialize it with zeroes.
 */
struct pl_lookup {
    struct pl_lookup_query *query; /* in progress, or NULL */
    union pl_endpoint found[PL_LOOKUP_ENDPOINTS_MAX];
    uint32_t count;
};

/** Start a query, unless one is in progress. An IP address needs none. Does nothing without memory or a thread. */
void pl_lookup_start(struct pl_lookup *lookup, const struct pl_address *address);

/** Take the result if the query has finished. */
void pl_lookup_poll(struct pl_lookup *lookup);

bool pl_lookup_has(const struct pl_lookup *lookup, const union pl_endpoint *endpoint);

/** Forget the result and abandon the query. */
void pl_lookup_clear(struct pl_lookup *lookup);

/** Is the host a name, as opposed to an IP address? */
bool pl_lookup_is_name(const struct pl_address *address);

/** How many of the addresses are of AF_INET, or of AF_INET6. */
uint32_t pl_lookup_count(const struct pl_lookup *lookup, int family);

#endif
