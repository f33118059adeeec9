/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOOP_LISTENER_H
#define PL_DAEMON_LOOP_LISTENER_H

#include "daemon/loop/client.h"
#include "protocol/net/address.h"

/**
 * A listener has a listening socket for each address of its host. It gives the connections to the loops in
 * turn. (With a socket for each loop, the kernel would distribute them unevenly.)
 *
 * It calls accept() itself. The uv_accept() of Debian 12's libuv never accepts again after one failure, and
 * closes connections without a reply when descriptors run out. One descriptor is kept in reserve, so that a
 * client over any limit is told why.
 */
struct pl_listener {
    uv_loop_t *uv;
    uv_poll_t poll;   /* of `gathered_fd` */
    uv_timer_t pause; /* after a failure that may end by itself */
    int fds[PL_ADDRESS_SOCKETS_MAX];
    uint32_t fd_count;
    int gathered_fd; /* readable when one of `fds` is */
    int reserve_fd;
    struct pl_address address; /* with the port that the system chose, when it was 0 */
    const struct pl_client_kind *kind;
    struct pl_loop **loops;
    uint32_t loop_count, open_loop_count, turn;
    uint32_t connections_max;
    uint64_t next_census_ms; /* before then, a refusal does not log who holds the connections */
    const struct pl_logger *logger;
    uint32_t open_handles;
    void (*closed)(struct pl_listener *listener);
};

struct pl_listener_options {
    uv_loop_t *uv; /* where accepting happens */
    struct pl_address address;
    const struct pl_client_kind *kind; /* the protocol of its connections */
    struct pl_loop **loops;            /* lent until closed */
    uint32_t loop_count;
    uint32_t open_loop_count; /* the first of them, which get new connections */
    uint32_t connections_max; /* over all loops */
    const struct pl_logger *logger;
};

/** On failure, `listener` holds nothing. */
int pl_listener_open(struct pl_listener *listener, const struct pl_listener_options *options,
                     struct pl_reason *why);

/** Before the event loop runs: answer the clients that have connected with PL_ECLOSED and `why`. Does not wait. */
void pl_listener_refuse_waiting(struct pl_listener *listener, const struct pl_reason *why);

/** Accept no more. `closed` (may be NULL) is called when the caller may free the memory. */
void pl_listener_close(struct pl_listener *listener, void (*closed)(struct pl_listener *listener));

#endif
