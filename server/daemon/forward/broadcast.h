/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_FORWARD_BROADCAST_H
#define PL_DAEMON_FORWARD_BROADCAST_H

#include "daemon/loop/loop.h"

/** `replies` has the reply lines of the nodes that have answered, in any order, and is good during the call. */
typedef void (*pl_broadcast_done_fn)(void *state, struct pl_bytes replies);

/**
 * Send a REGION line to `count` other nodes, at least one, whatever their roles. It may be repeated. After 0, `done` is called
 * exactly once, later: a node that does not answer is waited for as long as a leader would be. PL_ENOMEM.
 */
int pl_broadcast(struct pl_loop *loop, const uint16_t *nodes, uint32_t count, struct pl_bytes line,
                 pl_broadcast_done_fn done, void *state);

#endif
