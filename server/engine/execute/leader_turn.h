/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_LEADER_TURN_H
#define PL_ENGINE_EXECUTE_LEADER_TURN_H

#include "engine/execute/writer.h"

/** What a shard lends to the work between groups (outbox/, two_phase/), for one call on its thread. */
struct pl_leader_turn {
    struct pl_writer writer; /* its view is renewed */
    uint64_t term;           /* 0: the replica does not lead, so only the view may be used */
    uint64_t now_ns;
    uint64_t applied_batch;
    int space_error; /* not 0: the store must not grow, and this is the error for a write that would make it */
    bool is_blocked;  /* by a barrier: no transaction may be prepared or committed */
    bool is_stopping; /* every deadline has passed */

    /** True if a change may be appended now. */
    bool (*may_write)(const struct pl_leader_turn *turn);
    /** What was read through the view may be told to another group when this batch is applied. */
    uint64_t (*newest_batch)(const struct pl_leader_turn *turn);
    /** The same for an answer that a later leader's changes would make wrong, such as that a record does not exist. */
    uint64_t (*confirming_batch)(const struct pl_leader_turn *turn);
};

/** A loop on the shard's thread stops after so long, if it can (docs/internals/scheduling.md). */
enum { PL_TURN_MS = 5 };

/** How long a reply waits for a lock, for a transaction's commit, for its resolves, or for its index entries. */
enum { PL_CROSS_GROUP_WAIT_MS = 3000 };

static inline bool pl_leader_turn_is_overdue(const struct pl_leader_turn *turn, uint64_t since_ns)
{
    return turn->is_stopping || turn->now_ns >= since_ns + PL_CROSS_GROUP_WAIT_MS * UINT64_C(1000000);
}

#endif
