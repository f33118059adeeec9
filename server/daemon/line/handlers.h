/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_HANDLERS_H
#define PL_DAEMON_LINE_HANDLERS_H

#include "daemon/line/connection.h"

/** A line that pl_request_run() does not take. It lives only during the handler's call. */
struct pl_line_control {
    /* The caller sets these. */
    struct pl_connection *connection; /* NULL: the line came by itself (line_call.h) */
    struct pl_client *client;
    struct pl_auth *auth;
    struct pl_buf *out;
    struct pl_tail_owner tail; /* if it is a TAIL */

    const struct pl_line *line;
    struct pl_operation op; /* only holds arguments, and is never run */
    struct pl_reason why;   /* may get the message of a failure */
};

/** What a verb does, unless it is an operation or AUTH (auth.h). The verb's kind says which function it has. */
struct pl_line_handler {
    /** PL_VERB_ADMIN: as pl_request_run(). It leaves the reply's JSON in `answer`, or a failure in `op.reply`. */
    bool (*run)(struct pl_request *request);
    /** PL_VERB_CONTROL, PL_VERB_LASTING: write the reply, or begin to. After a failure the caller writes the ERR. */
    int (*answer)(struct pl_line_control *control);
};

const struct pl_line_handler *pl_line_handler_of(const struct pl_verb *verb);

/** Parse the line, check its permissions, and call its `answer`. After a failure the caller writes the ERR, with `why`. */
int pl_line_control_answer(struct pl_line_control *control, struct pl_line *line);

#endif
