/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOCAL_SESSION_H
#define PL_DAEMON_LOCAL_SESSION_H

#include "node/node.h"

#include <semaphore.h>

/** An attachment for a thread that has no loop, and waits for its operations. The node must have threads. */
struct pl_local_session {
    struct pl_attachment *attachment;
    struct pl_router *router;
    sem_t has_mail;
    uint32_t pending; /* operations that are on their way */
};

/** `session` must not move until it is closed. After a failure it holds nothing. */
int pl_local_session_open(struct pl_local_session *session, struct pl_node *node);
void pl_local_session_close(struct pl_local_session *session);

/** Start `op`. Its reply is there after pl_local_session_wait(). Writes run in the order in which they were started. */
void pl_local_session_start(struct pl_local_session *session, struct pl_operation *op);
void pl_local_session_wait(struct pl_local_session *session);

/** Read the Lua modules again, which also creates those of their tables that are missing. */
int pl_local_session_reload(struct pl_local_session *session, struct pl_reason *why);

/**
 * In one change, drop every table, including those of modules and those with deletion protection, and all streams and backups.
 * A global table is dropped as by DROP.
 */
int pl_local_session_drop_all(struct pl_local_session *session, struct pl_reason *why);

#endif
