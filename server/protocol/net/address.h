/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_NET_ADDRESS_H
#define PL_PROTOCOL_NET_ADDRESS_H

#include "base/error.h"

/** Where to listen, or to connect to: "127.0.0.1:7890", "[::1]:7890", "localhost:7890". */
struct pl_address {
    char host[256];
    uint16_t port;
};

/** A host that stands for both 127.0.0.1 and ::1. /etc/hosts often gives `localhost` only one of them. */
#define PL_ADDRESS_LOOPBACKS "loopback.localhost"

enum { PL_ADDRESS_TEXT_MAX = 256 + 16 };

/** PL_ECONFIG, with a sentence, when `text` is no HOST:PORT. */
int pl_address_parse(const char *text, struct pl_address *out, struct pl_reason *why);

enum { PL_ADDRESS_LIST_MAX = 16 };

struct pl_address_list {
    struct pl_address each[PL_ADDRESS_LIST_MAX];
    uint32_t count;
};

/** Parse one or more addresses, separated by commas and optional spaces. PL_ECONFIG leaves `out` unchanged. */
int pl_address_parse_list(const char *text, struct pl_address_list *out, struct pl_reason *why);

/** Compares the spelling. Names are not resolved. */
bool pl_address_equal(const struct pl_address *a, const struct pl_address *b);

/** HOST:PORT, with brackets around an IPv6 host. */
void pl_address_format(const struct pl_address *address, char text[PL_ADDRESS_TEXT_MAX]);

enum { PL_ADDRESS_SOCKETS_MAX = 8 };

/** Do all addresses of the host lead to this machine alone? False also when nobody knows the host. */
bool pl_address_is_loopback(const struct pl_address *address);

/**
 * Open listening, non-blocking sockets, one for each address of the host: `localhost` has one of IPv4 and one
 * of IPv6. An address that this machine does not have is left out as long as there is another. All have the
 * same port. When the port in `address` is 0, the system chooses one, which is written there.
 *
 * Accepted connections notice by themselves that their peer is dead. PL_ECONFIG when the host is unknown,
 * PL_EINUSE when the port is taken, else PL_EIO. After a failure nothing is left open.
 */
int pl_address_listen(struct pl_address *address, int fds[PL_ADDRESS_SOCKETS_MAX], uint32_t *count,
                      struct pl_reason *why);

/** Connect to the first address of the host that answers; waits for each for some seconds. Errors as above; `fd` is unchanged then. */
int pl_address_connect(const struct pl_address *address, int *fd, struct pl_reason *why);

#endif
