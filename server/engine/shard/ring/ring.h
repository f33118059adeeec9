/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_RING_H
#define PL_ENGINE_SHARD_RING_H

#include "engine/shard/shard.h"
#include "storage/ring/planner.h"
#include "storage/ring/rpc.h"

/**
 * A shard as a group of a ring. The meta group keeps the ring metadata as a record of partition 0, and the planner's steps
 * are changes of the log. Whoever drives a member of a ring also does this, on the shard's thread:
 *
 *     plan        a few times a second, and soon after the metadata or a report has changed
 *     take_rpcs   after each turn, and hands each to receive_rpc of that group's leader
 *     report      to all nodes, a few times a second, and soon after report_lead has changed
 */

struct pl_bytes pl_shard_ring_key(void);

/** True for the records that belong to the ring, and not to the database. */
bool pl_shard_is_ring_key(struct pl_bytes key);

/** Put the encoded metadata that is applied here into the empty `out`, if it is newer than version `known`. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
int pl_shard_read_ring(struct pl_shard *shard, uint64_t known, struct pl_buf *out);

/** True if this leader has changed the metadata since the last call that returned true, and that is applied. */
bool pl_shard_take_ring_change(struct pl_shard *shard);

/**
 * A leader's: true unless it is sure that its log has no ring metadata. From that entry on, only pl_shard_plan() may
 * change the members.
 */
bool pl_shard_may_have_ring(struct pl_shard *shard);

/** What is asked of the planner. It is large. */
struct pl_ring_request {
    /* All but the first are only for the meta group. PL_RING_LOOK completes the request, and takes no step. */
    enum { PL_RING_NEXT_STEP, PL_RING_FOUND, PL_RING_ORDER, PL_RING_LOOK } kind;
    struct pl_planner_order order;
    struct pl_ring ring; /* the node's copy. The meta group replaces it with what it has applied */
    struct pl_planner_view view;
};

/**
 * Complete the request with what the log says, and begin the step that the planner returns. A step counts only once it is
 * committed, so ask again until the metadata shows the result. Ask the meta group's followers too: one that was deposed may
 * still owe the answer to a schema change.
 *
 * PL_ENOTLEADER. PL_EINUSE: the last step is not applied yet, or the order must wait. PL_EINVALID: it is refused. On any
 * failure `step->text` may have a sentence.
 */
int pl_shard_plan(struct pl_shard *shard, struct pl_ring_request *request, struct pl_planner_step *step);

/** All but the size of the store, the run and its start. The second is its `lead`, and cheap enough for each turn. */
struct pl_replica_report pl_shard_report(struct pl_shard *shard);
struct pl_group_report pl_shard_report_lead(struct pl_shard *shard);

/** The part of a report that the stats give. Any thread. */
struct pl_replica_health pl_shard_replica_health(const struct pl_shard_stats *stats);

/** The list is the caller's now. NULL: there are none. */
struct pl_group_rpc *pl_shard_take_rpcs(struct pl_shard *shard);

/** `bytes` are lent during the call. They are ignored if they are malformed, or this replica does not lead. */
void pl_shard_receive_rpc(struct pl_shard *shard, struct pl_bytes bytes);

#endif
