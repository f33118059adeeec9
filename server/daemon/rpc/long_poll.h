/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_RPC_LONG_POLL_H
#define PL_DAEMON_RPC_LONG_POLL_H

#include "daemon/loop/loop.h"

/**
 * A request that has found nothing, and waits at a group's leader for a write. The node's watchers wake it (node/replica/watch.h).
 * The wait also ends when its time is up, when the lead or the replica is lost, and when the loop stops. Loop's thread only.
 */
struct pl_long_poll {
    /* The owner sets these. */
    struct pl_port *port; /* with an attachment. It must stay open meanwhile */
    uint64_t deadline_ms; /* by uv_now() */
    /** Asked after each notification and ten times a second, so it must be cheap. */
    bool (*has_news)(struct pl_long_poll *poll, const struct pl_replica *replica);
    /** The wait is over, and may be begun again. */
    void (*ended)(struct pl_long_poll *poll);

    /* Private. */
    struct pl_watch watch;
    uint64_t lead_term;
    struct pl_long_poll *next, **at;
};

/** False: the time is up, or this node cannot wait. Otherwise `ended` is called once, later, unless the poll is cancelled. */
bool pl_long_poll_begin(struct pl_long_poll *poll);

void pl_long_poll_cancel(struct pl_long_poll *poll);

/** End the waits that are over. The loop calls this when it begins to stop. */
void pl_long_polls_check(struct pl_loop *loop);

#endif
