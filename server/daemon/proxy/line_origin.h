/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PROXY_LINE_ORIGIN_H
#define PL_DAEMON_PROXY_LINE_ORIGIN_H

#include "daemon/line/connection.h"
#include "daemon/proxy/proxy.h"

/**
 * One thread's connections to the origin's line port, which are opened at first use. Requests that need no order share the
 * first, with tags. Each of the others is a *lane*, and carries requests without tags. A client keeps its lane while it has
 * requests there, and shares it only when no lane is free. A read whose connection ends is sent to the next address.
 * A write is never sent twice.
 *
 * A request with a leader takes a lane to that address, also with a tag, if one is there or can be spared.
 *
 * A call that may wait has a connection to itself, so that it delays nothing, and the origin notices when its client leaves.
 */

/** A failure of the connection has the form of an ERR too. The views are good during the call. */
struct pl_origin_reply {
    struct pl_bytes lines; /* without tags, each with its line feed */
    int rc; /* of the ERR at their end, or 0. PL_EUNSURE: a write may or may not have happened */
    struct pl_bytes sentence; /* of that ERR */
    bool has_not_run;         /* of a write: it has not reached the origin, or no leader there */
};

/** The caller's memory, which must stay until `done`. */
struct pl_origin_request {
    struct pl_proxy_thread *thread;
    struct pl_connection *in_order; /* the client among whose requests it keeps its place; NULL: none */
    bool is_write;
    bool travels_with_writes; /* a read that is not repeated, since it could see its client's later writes */
    uint32_t leader;          /* see leaders.h */
    uint32_t wait_ms;         /* see model/call_wait.h */
    void (*done)(struct pl_origin_request *request, const struct pl_origin_reply *reply);

    /* Private. */
    size_t size_bytes;
    uint32_t lane;
    struct pl_private_lane *private_lane; /* while a call that may wait is under way */
};

/** `line` has no tag, and is copied. After 0, `done` is called exactly once, later. PL_EOVERLOAD, PL_ENOMEM, PL_ECLOSED. */
int pl_proxy_lines_send(struct pl_origin_request *request, const struct pl_buf *line);

/** Give up a call that may wait. Its `done` is still called, later. */
void pl_proxy_lines_withdraw(struct pl_origin_request *request);

/** Empty memory in which to compose a line. Good until the next call. */
struct pl_buf *pl_proxy_lines_scratch(struct pl_proxy_thread *thread);

/* --- for proxy.c --- */

int pl_proxy_lines_attach(struct pl_proxy_thread *thread); /* PL_ENOMEM */
void pl_proxy_lines_close(struct pl_proxy_thread *thread); /* holds the thread while it closes */
void pl_proxy_lines_detach(struct pl_proxy_thread *thread);

#endif
