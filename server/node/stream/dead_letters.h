/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_STREAM_DEAD_LETTERS_H
#define PL_NODE_STREAM_DEAD_LETTERS_H

#include "node/stream/trigger.h"

/**
 * Carry out a REPLAY_DEAD_LETTERS or PURGE_DEAD_LETTERS of `source`'s trigger, and fill in its reply:
 *
 *     {"replayed":2,"failed":1,"error":"messages.lua:12: ..."}        the first error
 *     {"replayed":2,"failed":0,"skipped":1,"warning":"..."}           only its id replays a partly applied one
 *     {"replayed":2,"failed":0,"overtaken":1,"warning":"..."}         only `asked.is_forced` replays one (overtaken.h)
 *     {"purged":3}
 *
 * PL_EINVALID: `asked.dead_letter` is not the name of a dead letter; PL_ENOTFOUND: there is no such one. They
 * are replayed one after the other, each in its own change, and purged together. After a failure, the earlier
 * changes remain.
 *
 * An operation that is routed covers its run, behind its start key if it has one. PL_EMOVED: the group does not own all of it.
 * If a move or a failover interrupts it, it succeeds, and the reply's last key says where to continue.
 */
void pl_dead_letters_run(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                         struct pl_operation *op);

#endif
