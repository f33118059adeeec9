/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_STREAM_DEAD_LETTERS_H
#define PL_NODE_STREAM_DEAD_LETTERS_H

#include "node/stream/trigger.h"

/** What holds the trigger during a request. */
struct pl_letter_host {
    const struct pl_trigger_source *source;
    /**
     * Called between two letters of a replay: give the context the newest modules, and point `source` to the newest definition.
     * The old one may be freed, also after a failure, which is the request's.
     */
    int (*renew)(struct pl_letter_host *host);
};

/**
 * Carry out a REPLAY_DEAD_LETTERS or PURGE_DEAD_LETTERS of the host's trigger, and fill in its reply:
 *
 *     {"replayed":2,"failed":1,"error":"messages.lua:12: ..."}        the first error
 *     {"replayed":2,"failed":0,"skipped":1,"warning":"..."}           only its id replays a partly applied one
 *     {"replayed":2,"failed":0,"overtaken":1,"warning":"..."}         only `asked.is_forced` replays one (overtaken.h)
 *     {"purged":3}
 *
 * PL_EINVALID: `asked.dead_letter` is not the name of a dead letter; PL_ENOTFOUND: there is no such one. They
 * are replayed one after the other, each in its own change, and purged together. After a failure, the earlier
 * changes remain. A replay ends with PL_ECLOSED once `op` is abandoned, or a reload has paused, removed or replaced the trigger.
 *
 * An operation that is routed covers its run, behind its start key if it has one. PL_EMOVED: the group does not own all of it.
 * If a move or a failover interrupts it, it succeeds, and the reply's last key says where to continue.
 */
void pl_dead_letters_run(struct pl_trigger_context *context, struct pl_letter_host *host,
                         struct pl_operation *op);

#endif
