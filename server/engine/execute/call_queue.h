/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_CALL_QUEUE_H
#define PL_ENGINE_EXECUTE_CALL_QUEUE_H

#include "model/operation.h"

/**
 * CALLs that wait to be run. They are divided into *flows* by a hash of the procedure's name, and the flows take turns. So a call
 * does not wait behind all calls of a busier procedure. Zeroes are an empty queue. Its owner does the locking.
 */
enum { PL_CALL_FLOWS = 64 };

struct pl_call_queue {
    struct pl_operation_queue flows[PL_CALL_FLOWS];
    uint64_t occupied; /* a bit for each flow that has calls */
    uint32_t next;     /* the flow whose turn it is */
};

uint32_t pl_call_flow(const struct pl_operation *call);

void pl_call_queue_push(struct pl_call_queue *queue, struct pl_operation *call);

/** The next flow that has calls, whose turn is then over. The queue must not be empty. */
uint32_t pl_call_queue_take_turn(struct pl_call_queue *queue);

/** Take the oldest call of a flow. NULL: it has none. */
struct pl_operation *pl_call_queue_pop(struct pl_call_queue *queue, uint32_t flow);

#endif
