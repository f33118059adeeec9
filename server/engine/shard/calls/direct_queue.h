/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_DIRECT_QUEUE_H
#define PL_ENGINE_SHARD_DIRECT_QUEUE_H

#include "engine/execute/call_queue.h"
#include "engine/execute/commit.h"

/**
 * Shares the shard's thread between direct calls (direct.h) and all other operations. The calls wait here, and enter the
 * shard's queue in *slices* of limited time, which their procedures divide evenly:
 *
 *     push ─▸ waiting ─ release ─▸ the shard's queue ─▸ run ─▸ commit
 *                ▴                        ▴              │ it writes a claimed table
 *                └──────── blocked ───────┴──────────────┘
 *
 * A function on a worker that keeps conflicting *claims* the tables that it reads (engine/execute/commit.h). Until its commit,
 * direct calls that write them are blocked. Then a slice of those goes first, so that neither side starves.
 *
 * Zeroes are an empty queue.
 */
enum { PL_CLAIM_WAIT_MS = 250 }; /* a claim that has blocked a call for so long is ignored */

struct pl_direct_queue {
    struct pl_call_queue waiting;
    size_t count;                            /* of waiting and blocked calls */
    uint64_t cost_ns[PL_CALL_FLOWS];         /* of a recent call. 0: unknown */
    const struct pl_operation *end_of_slice; /* NULL: the shard has taken up all that was released */
    uint32_t short_slices;                   /* so many more, because other work was waiting lately */
    uint64_t overtime_ns;                    /* of calls outside of a slice, in this turn */

    struct pl_claim claim;
    uint64_t expired_run;
    struct pl_operation_queue blocked;
    uint64_t blocked_ns; /* when the claim first blocked a call. 0: it has not */
};

void pl_direct_queue_push(struct pl_direct_queue *queue, struct pl_operation *call);

/** At the beginning of a turn: append a slice to `out`, unless the last one is still there. `out` has `length` operations. */
void pl_direct_queue_release(struct pl_direct_queue *queue, struct pl_operation_queue *out, size_t length,
                             uint64_t now_ns);

/** True if the next release would append something. */
bool pl_direct_queue_is_ready(const struct pl_direct_queue *queue);

/** Call this for each operation that leaves the shard's queue. */
static inline void pl_direct_queue_note_taken(struct pl_direct_queue *queue, const struct pl_operation *op)
{
    if (op == queue->end_of_slice)
        queue->end_of_slice = NULL;
}

/** A call of this flow has taken so long, including its commit. */
void pl_direct_queue_note_cost(struct pl_direct_queue *queue, uint32_t flow, uint64_t time_ns);

/** Begin, extend or end a claim. If it ends, returns the blocked calls that must go before all other operations. */
struct pl_operation_queue pl_direct_queue_claim(struct pl_direct_queue *queue, struct pl_claim claim);

/** True if one of the call's writes is to a claimed table. */
bool pl_direct_queue_is_claimed(const struct pl_direct_queue *queue, const struct pl_operation *call);

/** Keep the call until the claim is over. */
void pl_direct_queue_block(struct pl_direct_queue *queue, struct pl_operation *call);

#endif
