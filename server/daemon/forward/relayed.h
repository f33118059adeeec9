/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_FORWARD_RELAYED_H
#define PL_DAEMON_FORWARD_RELAYED_H

#include "daemon/loop/loop.h"

/**
 * Scatters the operations of workers (node/worker/relay.h, scatter.h). Every loop of a cluster calls these, and the first one does the
 * work. An operation that could not be done completely, because a group has no leader, fails with PL_ECLOSED.
 */

/** `wake(loop)` brings a turn. NULL: the loop stops, and takes no more. */
void pl_relayed_listen(struct pl_loop *loop, void (*wake)(void *state));

/** In each turn, before its RPCs are sent. */
void pl_relayed_turn(struct pl_loop *loop);

#endif
