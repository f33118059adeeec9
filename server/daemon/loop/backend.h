/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOOP_BACKEND_H
#define PL_DAEMON_LOOP_BACKEND_H

#include "base/error.h"

struct pl_api_call;
struct pl_line_backend;
struct pl_loop;
struct pl_tables;

/**
 * What answers a loop's requests when there is no engine: the proxy of `perilune cache`. Such a loop has no node, attachment,
 * router or role. Everything else is as in a server: connections, keys, TLS and limits.
 *
 * The functions are called on the loop's thread.
 */
struct pl_backend {
    /** Before the first turn. It sets `loop->backend_state`, and must leave nothing open when it fails. */
    int (*attach)(struct pl_backend *backend, struct pl_loop *loop);
    /** Another thread has signalled `loop->wake`. */
    void (*deliver)(struct pl_loop *loop);
    /** Send what this turn has gathered. The clients' replies leave afterwards. */
    void (*flush)(struct pl_loop *loop);
    /** The loop stops, and its last client is gone. False: work remains, and it is called again after the next turn. */
    bool (*detach)(struct pl_loop *loop);

    /** See pl_loop_tables(). */
    const struct pl_tables *(*tables)(struct pl_loop *loop);
    /** 0 if requests can be answered. Otherwise `why` has the reason. */
    int (*check_health)(const struct pl_loop *loop, struct pl_reason *why);
    /** See pl_api_call_run(). */
    void (*run_call)(struct pl_api_call *call);
    const struct pl_line_backend *lines; /* the same for the line protocol */
};

#endif
