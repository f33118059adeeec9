/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_GATEWAY_ADDRESS_H
#define PL_DAEMON_GATEWAY_ADDRESS_H

#include "base/error.h"
#include "protocol/http/http.h"

#include <netinet/in.h>

/** The address of a public client, which is that of its connection unless a named proxy has passed the request on. */
struct pl_client_address {
    struct in6_addr ip; /* IPv4 is mapped */
    uint64_t network;   /* what limits count: an IPv4 address, or the first 64 bits of an IPv6 one */
    char text[INET6_ADDRSTRLEN];
};

/** False: `text` is no address. A port is allowed, as in 203.0.113.7:4711 or [2001:db8::7]:4711. */
bool pl_client_address_read(struct pl_bytes text, struct pl_client_address *out);

enum { PL_PROXIES_MAX = 128 };

/** The value of --gateway-proxies. */
struct pl_proxies {
    uint32_t count;
    struct pl_proxy_range {
        struct in6_addr ip;
        unsigned bits;
    } each[PL_PROXIES_MAX];
};

/** `list` may be NULL. PL_ECONFIG. */
[[nodiscard]] int pl_proxies_read(const char *list, struct pl_proxies *out, struct pl_reason *why);

bool pl_proxies_contain(const struct pl_proxies *proxies, const struct pl_client_address *address);

/**
 * While `address` is a proxy's, replace it by the entry of X-Forwarded-For that this proxy has added. Entries further left
 * are the client's own words.
 */
void pl_proxies_follow(const struct pl_proxies *proxies, const struct pl_http_head *head,
                       struct pl_client_address *address);

#endif
