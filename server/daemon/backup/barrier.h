/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_BACKUP_BARRIER_H
#define PL_DAEMON_BACKUP_BARRIER_H

#include "daemon/loop/client.h"
#include "daemon/rpc/retry_queue.h"

/**
 * A read barrier (Raft's "read index"). A node asks the leader, which may be itself, how far its log is applied. The leader
 * answers after a confirmation, and the node waits until it has applied as much. Its state then contains every write that was acknowledged before the barrier began.
 */
struct pl_barrier {
    /** PL_ENOTLEADER: there is no leader, it runs an older release, or this node lags. `why` may be NULL. */
    void (*done)(struct pl_barrier *barrier, int rc, const struct pl_reason *why);

    /* Private. */
    struct pl_loop *loop;
    struct pl_forward forward;
    struct pl_buf reply;
};

/**
 * The forwarded line that asks for a barrier. Older leaders close the link after an unknown verb, but answer this one,
 * with PL_OUTCOME_UNCHANGED. A client's STATS without a table is never forwarded.
 */
#define PL_BARRIER_REQUEST "#barrier STATS"

/** In a cluster only. Set `done` first: it is called exactly once, later. `client` must be held until then. */
void pl_barrier_begin(struct pl_barrier *barrier, struct pl_client *client);

#endif
