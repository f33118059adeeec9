/* SPDX-License-Identifier: MIT */
#include "engine/execute/call_queue.h"

uint32_t pl_call_flow(const struct pl_operation *call)
{
    return (uint32_t)(pl_key_hash(call->asked.procedure) % PL_CALL_FLOWS);
}

void pl_call_queue_push(struct pl_call_queue *queue, struct pl_operation *call)
{
    uint32_t flow = pl_call_flow(call);

    pl_operation_queue_push(&queue->flows[flow], call);
    queue->occupied |= UINT64_C(1) << flow;
}

uint32_t pl_call_queue_take_turn(struct pl_call_queue *queue)
{
    uint64_t ahead = queue->occupied & UINT64_MAX << queue->next;
    uint32_t flow = (uint32_t)__builtin_ctzll(ahead != 0 ? ahead : queue->occupied);

    queue->next = (flow + 1) % PL_CALL_FLOWS;
    return flow;
}

struct pl_operation *pl_call_queue_pop(struct pl_call_queue *queue, uint32_t flow)
{
    struct pl_operation_queue *calls = &queue->flows[flow];

    if (calls->first == calls->last)
        queue->occupied &= ~(UINT64_C(1) << flow);
    return calls->first == NULL ? NULL : pl_operation_queue_pop(calls);
}
