/* SPDX-License-Identifier: MIT */
#include "node/worker/call_scheduler.h"

#include "base/timed_wait.h"
#include "engine/execute/commit.h"
#include "model/attempt_deadline.h"

enum {
    /* Charged when a run begins, so that workers which choose at the same moment do not all take one flow. */
    ADVANCE_NS = 10000,
    /* A procedure whose runs keep taking 100 ms would lose a third of the CPU time to abandoned runs. It gets a smaller budget. */
    MEDIUM_RUN_MS_MAX = 1000,
    MEDIUM_RUNS_IN_A_ROW = 16,
    SMALLER_BUDGET_MS = 10,
};

void pl_call_scheduler_push(struct pl_call_scheduler *scheduler, struct pl_operation *call,
                            enum pl_call_length length)
{
    if (call->plan.commit->history.reservation.term != 0)
        pl_operation_queue_push(&scheduler->reserved[length], call);
    else
        pl_call_queue_push(&scheduler->queues[length], call);
    scheduler->count++;
}

bool pl_call_scheduler_has_short(const struct pl_call_scheduler *scheduler)
{
    return scheduler->reserved[PL_CALL_MAY_BE_SHORT].first != NULL ||
           !pl_call_queue_is_empty(&scheduler->queues[PL_CALL_MAY_BE_SHORT]);
}

/* `candidates` has a bit for each, and at least one. */
static uint32_t choose(struct pl_time_shares *shares, uint64_t candidates)
{
    uint32_t best = (uint32_t)__builtin_ctzll(candidates);

    while ((candidates &= candidates - 1) != 0)
        if (shares->used_ns[__builtin_ctzll(candidates)] < shares->used_ns[best])
            best = (uint32_t)__builtin_ctzll(candidates);
    if (shares->used_ns[best] > shares->level_ns)
        shares->level_ns = shares->used_ns[best];
    shares->used_ns[best] = shares->level_ns + ADVANCE_NS;
    return best;
}

static bool take_from_flow(struct pl_call_scheduler *scheduler, uint32_t length_count,
                           struct pl_call_turn *out)
{
    uint64_t classes = 0;
    struct pl_call_queue *queue;
    uint32_t kind;

    for (uint32_t i = 0; i < length_count * PL_FLOW_KINDS; i++)
        if (scheduler->queues[i / PL_FLOW_KINDS].occupied[i % PL_FLOW_KINDS] != 0)
            classes |= UINT64_C(1) << i;
    if (classes == 0)
        return false;
    out->class = choose(&scheduler->classes, classes);
    queue = &scheduler->queues[out->class / PL_FLOW_KINDS];
    kind = out->class % PL_FLOW_KINDS;
    out->flow = choose(&scheduler->flows[out->class], queue->occupied[kind]);
    out->call = pl_call_queue_pop(queue, kind * PL_FLOWS_OF_KIND + out->flow);
    out->procedure = kind != PL_FLOW_WOKEN ? out->flow : pl_procedure_flow(out->call->asked.procedure);
    return true;
}

static bool ends_before(const struct pl_operation *call, uint64_t time_ms)
{
    uint64_t deadline_ms = pl_attempt_deadline_ms(call);

    return deadline_ms != 0 && deadline_ms < time_ms;
}

/* The last call of a flow is never late, so an average that is too high gets corrected. */
static bool is_late(const struct pl_call_scheduler *scheduler, const struct pl_call_turn *turn,
                    uint64_t now_ms)
{
    const struct pl_call_queue *queue = &scheduler->queues[turn->class / PL_FLOW_KINDS];

    return (queue->occupied[turn->class % PL_FLOW_KINDS] >> turn->flow & 1) != 0 &&
           !ends_before(turn->call, now_ms) &&
           ends_before(turn->call, now_ms + scheduler->usual_run_ns[turn->procedure] / PL_MS_NS);
}

static bool take_timely(struct pl_call_scheduler *scheduler, uint32_t length_count, uint64_t now_ms,
                        struct pl_call_turn *out)
{
    while (take_from_flow(scheduler, length_count, out)) {
        if (!is_late(scheduler, out, now_ms))
            return true;
        pl_operation_queue_push(&scheduler->late, out->call);
    }
    return false;
}

/* Returns `length`. */
static uint32_t take_late(struct pl_call_scheduler *scheduler, uint32_t length, struct pl_call_turn *out)
{
    out->call = pl_operation_queue_pop(&scheduler->late);
    out->is_late = true;
    return length;
}

bool pl_call_scheduler_take(struct pl_call_scheduler *scheduler, enum pl_free_slot slot, uint64_t now_ms,
                            struct pl_call_turn *out)
{
    uint32_t length_count = slot == PL_FREE_SHORT ? 1 : PL_CALL_LENGTHS, length = length_count - 1;

    *out = (struct pl_call_turn){ 0 };
    if (scheduler->count == 0)
        return false;
    /* The long ones go first, because no short slot can take them. */
    while (length > 0 && scheduler->reserved[length].first == NULL)
        length--;
    out->is_reserved = scheduler->reserved[length].first != NULL;
    if (out->is_reserved)
        out->call = pl_operation_queue_pop(&scheduler->reserved[length]);
    else if (scheduler->late.first != NULL && ends_before(scheduler->late.first, now_ms))
        length = take_late(scheduler, PL_CALL_MAY_BE_SHORT, out);
    else if (take_timely(scheduler, length_count, now_ms, out))
        length = out->class / PL_FLOW_KINDS;
    else if (scheduler->late.first != NULL && slot != PL_FREE_SHORT)
        length = take_late(scheduler, PL_CALL_IS_LONG, out);
    else
        return false;
    out->is_overdue = ends_before(out->call, now_ms);
    out->is_short = slot != PL_FREE_ORDINARY && length == PL_CALL_MAY_BE_SHORT;
    if (out->is_short && !out->is_reserved)
        out->budget_ms = scheduler->medium_runs[out->procedure] < MEDIUM_RUNS_IN_A_ROW ? PL_LIMITED_RUN_MS
                                                                                       : SMALLER_BUDGET_MS;
    scheduler->count--;
    return true;
}

void pl_call_scheduler_charge(struct pl_call_scheduler *scheduler, const struct pl_call_turn *turn)
{
    bool is_short = turn->time_ns <= PL_LIMITED_RUN_MS * PL_MS_NS;
    uint64_t charged_ns = is_short ? turn->time_ns : PL_LIMITED_RUN_MS * PL_MS_NS;
    uint8_t *medium_runs = &scheduler->medium_runs[turn->procedure];
    uint64_t *usual_ns = &scheduler->usual_run_ns[turn->procedure];

    if (turn->is_reserved || turn->is_late || turn->is_overdue)
        return;
    scheduler->classes.used_ns[turn->class] += charged_ns;
    scheduler->flows[turn->class].used_ns[turn->flow] += charged_ns;
    if (turn->is_abandoned)
        return;
    *usual_ns = *usual_ns == 0 ? turn->time_ns : (3 * *usual_ns + turn->time_ns) / 4;
    /* A limited run that has waited for other groups may take longer, and still fit. */
    if (is_short || turn->budget_ms != 0 || turn->time_ns >= MEDIUM_RUN_MS_MAX * PL_MS_NS)
        *medium_runs = 0;
    else if (*medium_runs < MEDIUM_RUNS_IN_A_ROW)
        ++*medium_runs;
}
