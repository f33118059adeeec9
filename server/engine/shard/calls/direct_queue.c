/* SPDX-License-Identifier: MIT */
#include "engine/shard/calls/direct_queue.h"

#include "base/timed_wait.h"

enum {
    SHORT_SLICE_NS = 250000,
    LONG_SLICE_NS = 2000000, /* for a procedure that has the shard to itself, and gains from large batches */
    SHORT_SLICES = 64,
    WRITE_NS = 4000, /* about the cost of any other operation */
    FLOW_CALLS_MAX =
        256, /* in one slice, because a procedure's next calls may cost much more than its last */
};

void pl_direct_queue_push(struct pl_direct_queue *queue, struct pl_operation *call)
{
    pl_call_queue_push(&queue->waiting, call);
    queue->count++;
}

/* ---- slices ------------------------------------------------------------------------------------------- */

static uint64_t cost_of(const struct pl_direct_queue *queue, uint32_t flow)
{
    return queue->cost_ns[flow] != 0 ? queue->cost_ns[flow] : SHORT_SLICE_NS;
}

/* One call that was preempted must not make the next slices tiny. */
void pl_direct_queue_note_cost(struct pl_direct_queue *queue, uint32_t flow, uint64_t time_ns)
{
    uint64_t cost_ns = cost_of(queue, flow);

    queue->cost_ns[flow] = 1 + (7 * cost_ns + (time_ns < 4 * cost_ns ? time_ns : 4 * cost_ns)) / 8;
}

/* Behind a long queue the calls get as much time as that will take, so that they keep half of the thread. */
static uint64_t choose_slice_ns(struct pl_direct_queue *queue, size_t length, uint32_t flow_count)
{
    if (length > 0 || flow_count > 1)
        queue->short_slices = SHORT_SLICES;
    if (queue->short_slices == 0)
        return LONG_SLICE_NS;
    queue->short_slices--;
    return length > SHORT_SLICE_NS / WRITE_NS ? length * WRITE_NS : SHORT_SLICE_NS;
}

/* Returns the time that the released calls will take. There is at least one. */
static uint64_t release_flow(struct pl_direct_queue *queue, uint64_t share_ns, struct pl_operation_queue *out)
{
    uint32_t flow = pl_call_queue_take_turn(&queue->waiting), count = 0;
    struct pl_operation *call;

    while (count < FLOW_CALLS_MAX && count * cost_of(queue, flow) <= share_ns &&
           (call = pl_call_queue_pop(&queue->waiting, flow)) != NULL) {
        pl_operation_queue_push(out, call);
        count++;
    }
    queue->count -= count;
    return count * cost_of(queue, flow);
}

static void unblock(struct pl_direct_queue *queue, uint64_t now_ns)
{
    if (queue->blocked_ns != 0 && pl_timed_wait_passed(now_ns, queue->blocked_ns, PL_CLAIM_WAIT_MS)) {
        queue->expired_run = queue->claim.run;
        queue->claim = (struct pl_claim){ 0 };
        queue->blocked_ns = 0;
    }
    while (queue->blocked.first != NULL && queue->claim.tables == 0)
        pl_call_queue_push(&queue->waiting, pl_operation_queue_pop(&queue->blocked));
    if (queue->blocked.first != NULL && queue->blocked_ns == 0)
        queue->blocked_ns = now_ns;
}

void pl_direct_queue_release(struct pl_direct_queue *queue, struct pl_operation_queue *out, size_t length,
                             uint64_t now_ns)
{
    uint64_t slice_ns, used_ns = 0;
    uint32_t flow_count;

    unblock(queue, now_ns);
    flow_count = pl_call_queue_count_flows(&queue->waiting);
    if (flow_count == 0 || queue->end_of_slice != NULL)
        return;
    slice_ns = choose_slice_ns(queue, length, flow_count);
    for (uint32_t i = 0; i < flow_count && used_ns < slice_ns; i++)
        used_ns += release_flow(queue, slice_ns / flow_count, out);
    queue->end_of_slice = out->last;
}

bool pl_direct_queue_is_ready(const struct pl_direct_queue *queue)
{
    return queue->end_of_slice == NULL && (!pl_call_queue_is_empty(&queue->waiting) ||
                                           (queue->blocked.first != NULL && queue->claim.tables == 0));
}

/* ---- claims ------------------------------------------------------------------------------------------- */

struct pl_operation_queue pl_direct_queue_claim(struct pl_direct_queue *queue, struct pl_claim claim)
{
    struct pl_operation_queue first = { 0 };

    if (claim.run == queue->expired_run || (claim.tables == 0 && claim.run != queue->claim.run))
        return first;
    queue->claim = claim;
    if (claim.tables != 0)
        return first;
    queue->blocked_ns = 0;
    for (uint64_t used_ns = 0; queue->blocked.first != NULL && used_ns < LONG_SLICE_NS; queue->count--) {
        used_ns += cost_of(queue, pl_call_flow(queue->blocked.first));
        pl_operation_queue_push(&first, pl_operation_queue_pop(&queue->blocked));
    }
    return first;
}

bool pl_direct_queue_is_claimed(const struct pl_direct_queue *queue, const struct pl_operation *call)
{
    for (uint32_t i = 0; queue->claim.tables != 0 && i < call->child_count; i++)
        if ((queue->claim.tables & pl_claim_bit(call->children[i].plan.table->name)) != 0)
            return true;
    return false;
}

void pl_direct_queue_block(struct pl_direct_queue *queue, struct pl_operation *call)
{
    pl_operation_queue_push(&queue->blocked, call);
    queue->count++;
}
