/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_CALL_QUEUE_H
#define PL_ENGINE_EXECUTE_CALL_QUEUE_H

#include "model/operation.h"

/**
 * CALLs that wait to be run. They are divided into *flows*, which take turns. So a call does not wait behind all calls of a busier
 * procedure, and a viewer does not wait behind all viewers of another partition key. There are three kinds of flows:
 *
 *     plain   by a hash of the procedure's name
 *     woken   by the procedure and the partition key that has woken the call (wait.h). Two share a flow only when all are in use
 *     public  like plain, for the gateway's calls and scheduled ones. So a flood of those leaves the others their share
 *
 * Zeroes are an empty queue. Its owner does the locking.
 */
enum pl_flow_kind { PL_FLOW_PLAIN, PL_FLOW_WOKEN, PL_FLOW_PUBLIC, PL_FLOW_KINDS };
enum {
    PL_FLOWS_OF_KIND = 64,
    PL_CALL_FLOWS = PL_FLOW_KINDS * PL_FLOWS_OF_KIND
}; /* numbered kind after kind */

struct pl_call_queue {
    struct pl_operation_queue flows[PL_CALL_FLOWS];
    uint64_t occupied[PL_FLOW_KINDS];        /* a bit for each flow that has calls */
    uint32_t next[PL_FLOW_KINDS];            /* the bit of the flow whose turn it is */
    enum pl_flow_kind last_kind;             /* that has had a turn */
    uint64_t woken_hashes[PL_FLOWS_OF_KIND]; /* of what the calls of each woken flow have in common */
};

/** The flow of the procedure's plain calls. */
uint32_t pl_procedure_flow(struct pl_bytes name);

/** The flow that the call was last pushed to. */
uint32_t pl_call_flow(const struct pl_operation *call);

void pl_call_queue_push(struct pl_call_queue *queue, struct pl_operation *call);

static inline bool pl_call_queue_is_empty(const struct pl_call_queue *queue)
{
    return (queue->occupied[PL_FLOW_PLAIN] | queue->occupied[PL_FLOW_WOKEN] |
            queue->occupied[PL_FLOW_PUBLIC]) == 0;
}

/** The number of flows that have calls. */
uint32_t pl_call_queue_count_flows(const struct pl_call_queue *queue);

/** The next flow that has calls, whose turn is then over. The kinds take turns too. The queue must not be empty. */
uint32_t pl_call_queue_take_turn(struct pl_call_queue *queue);

/** Take the oldest call of a flow. NULL: it has none. */
struct pl_operation *pl_call_queue_pop(struct pl_call_queue *queue, uint32_t flow);

#endif
