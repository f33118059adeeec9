/* SPDX-License-Identifier: MIT */
#include "engine/execute/call_queue.h"

#include "engine/execute/commit.h"
#include "engine/execute/wait.h"
#include "model/caller.h"

static uint64_t bit_of(uint32_t flow)
{
    return UINT64_C(1) << flow % PL_FLOWS_OF_KIND;
}

/* The lowest bit from `start` on, or else the lowest of all. One must be set. */
static uint32_t find_bit(uint64_t bits, uint32_t start)
{
    uint64_t ahead = bits & UINT64_MAX << start;

    return (uint32_t)__builtin_ctzll(ahead != 0 ? ahead : bits);
}

/* NULL unless the call has been woken. */
static struct pl_wait *woken_wait_of(const struct pl_operation *call)
{
    struct pl_wait *wait = call->plan.commit == NULL ? NULL : call->plan.commit->wait;

    return wait != NULL && wait->was_woken ? wait : NULL;
}

uint32_t pl_procedure_flow(struct pl_bytes name)
{
    return (uint32_t)(pl_key_hash(name) % PL_FLOWS_OF_KIND);
}

uint32_t pl_call_flow(const struct pl_operation *call)
{
    const struct pl_wait *wait = woken_wait_of(call);

    if (wait != NULL)
        return PL_FLOW_WOKEN * PL_FLOWS_OF_KIND + wait->flow;
    return (pl_call_is_public(call) || pl_call_is_due(call) ? PL_FLOW_PUBLIC * PL_FLOWS_OF_KIND : 0) +
           pl_procedure_flow(call->asked.procedure);
}

/* By a hash alone, one in 64 partition keys would share its flow with a crowd. */
static uint32_t choose_woken_flow(struct pl_call_queue *queue, uint64_t hash)
{
    uint64_t occupied = queue->occupied[PL_FLOW_WOKEN];
    uint32_t flow = (uint32_t)(hash % PL_FLOWS_OF_KIND);

    for (uint64_t rest = occupied; rest != 0; rest &= rest - 1)
        if (queue->woken_hashes[__builtin_ctzll(rest)] == hash)
            return (uint32_t)__builtin_ctzll(rest);
    if (occupied == UINT64_MAX)
        return flow;
    flow = find_bit(~occupied, flow);
    queue->woken_hashes[flow] = hash;
    return flow;
}

void pl_call_queue_push(struct pl_call_queue *queue, struct pl_operation *call)
{
    struct pl_wait *wait = woken_wait_of(call);
    uint32_t flow;

    if (wait != NULL)
        wait->flow = choose_woken_flow(queue, pl_key_hash(call->asked.procedure) + wait->waker_hash);
    flow = pl_call_flow(call);
    pl_operation_queue_push(&queue->flows[flow], call);
    queue->occupied[flow / PL_FLOWS_OF_KIND] |= bit_of(flow);
}

uint32_t pl_call_queue_count_flows(const struct pl_call_queue *queue)
{
    uint32_t count = 0;

    for (int kind = 0; kind < PL_FLOW_KINDS; kind++)
        if (queue->occupied[kind] != 0)
            count += (uint32_t)__builtin_popcountll(queue->occupied[kind]);
    return count;
}

uint32_t pl_call_queue_take_turn(struct pl_call_queue *queue)
{
    enum pl_flow_kind kind = queue->last_kind;
    uint32_t bit;

    do
        kind = (kind + 1) % PL_FLOW_KINDS;
    while (queue->occupied[kind] == 0);
    bit = find_bit(queue->occupied[kind], queue->next[kind]);
    queue->last_kind = kind;
    queue->next[kind] = (bit + 1) % PL_FLOWS_OF_KIND;
    return kind * PL_FLOWS_OF_KIND + bit;
}

struct pl_operation *pl_call_queue_pop(struct pl_call_queue *queue, uint32_t flow)
{
    struct pl_operation_queue *calls = &queue->flows[flow];

    if (calls->first == calls->last)
        queue->occupied[flow / PL_FLOWS_OF_KIND] &= ~bit_of(flow);
    return calls->first == NULL ? NULL : pl_operation_queue_pop(calls);
}
