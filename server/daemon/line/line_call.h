/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_LINE_CALL_H
#define PL_DAEMON_LINE_LINE_CALL_H

#include "daemon/line/auth.h"
#include "daemon/loop/client.h"

/**
 * One line of the line protocol, for a client that speaks another protocol. It has the permissions, limits and reply that it
 * would have on a connection (connection.h), except that a TAIL reads one page, and that verbs which need a connection are refused.
 *
 *     pl_line_call_run ─┬─▸ done
 *                       ├┄▸ came_back ─┬─▸ done
 *                       │              └┄▸ forwarded ─▸ done
 *                       └┄▸ page_ended ─▸ done
 */
struct pl_line_call {
    /* The owner sets these, and zeroes the rest. It holds the client until `done`. */
    struct pl_auth auth;               /* its `client`, and its `key` and `keys` if there are access keys */
    const struct pl_loop_guest *guest; /* as in struct pl_request */
    unsigned eval;                     /* enum pl_eval_setting, for the client's port */
    bool is_public; /* only a public call runs (protocol/line/line_public.h), and anybody may see the reply */
    void (*done)(struct pl_line_call *call); /* it may free the call */

    struct pl_buf reply; /* whole lines. A lack of memory shows in pl_buf_status() */
    struct pl_tail *tail;
    struct pl_request *request; /* that is under way; may be NULL */
};

/** `text` may end with a newline, and lives until `done`. That is called exactly once: now, or later. */
void pl_line_call_run(struct pl_line_call *call, struct pl_bytes text);

/* The client's kind passes on its `notified` and its `tick`. Either may end the call. */
void pl_line_call_notify(struct pl_line_call *call);
void pl_line_call_tick(struct pl_line_call *call, uint64_t now_ms);

/** For the `describe` of the client's kind. */
void pl_line_call_describe(const struct pl_line_call *call, struct pl_client_activity *out);

void pl_line_call_deinit(struct pl_line_call *call);

#endif
