/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_IO_THREAD_H
#define PL_DAEMON_IO_THREAD_H

#include "daemon/loop/loop.h"

/**
 * Starts an I/O thread, and runs the turns of its loop.
 *
 *     poll     the clients that have sent bytes are noted (protocol/net/link_batch.h)
 *              other nodes' bytes and the shard's replies (the wake) are handled; replies are gathered
 *     check    read_clients():  a batch of clients is read, and their requests run
 *                               before the next batch, their writes go to the shard and their replies leave
 *              end_turn():  connections that had more to do go on for a moment
 *                           the remaining writes go to the shard in one go
 *                           in a cluster, what is for the leader leaves in one write
 *                           each connection's gathered replies leave in one write
 *                           the turn's snapshot is given back
 */

/** Start the thread. When this returns 0 it is attached and takes connections. */
int pl_loop_start(const struct pl_loop_options *options, struct pl_loop **out);

/**
 * Wait for the threads' end and free the loops. Only after pl_loop_stop() of each. Loops that give connections to each other
 * end together.
 */
void pl_loop_join_all(struct pl_loop *const *loops, uint32_t count);

static inline void pl_loop_join(struct pl_loop *loop)
{
    pl_loop_join_all(&loop, 1);
}

#endif
