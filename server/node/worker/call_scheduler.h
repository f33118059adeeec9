/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_CALL_SCHEDULER_H
#define PL_NODE_WORKER_CALL_SCHEDULER_H

#include "engine/execute/call_queue.h"

/**
 * Decides which waiting call a worker runs next, and with what budget. It has no threads and no clock.
 *
 *     push ─▸ first queue ─▸ a short slot ─ the run is abandoned ─▸ long queue
 *                  ╰───────▸ an ordinary slot ◂────────────────────────╯
 *
 * The flows of a queue (engine/execute/call_queue.h) share the workers' time, and not the number of runs: the flow that has used
 * the least time goes next. One level higher, so do the *classes*, which are the plain, the woken and the public flows of each queue. A run is
 * charged for at most PL_LIMITED_RUN_MS, and a flow saves nothing up while it is empty. So no call waits for ever.
 *
 * Calls with a reservation go before all others and get no budget, because other writers wait for them.
 *
 * A call is *late* if its deadline (model/attempt_deadline.h) is nearer than its procedure's usual run. It lets the others of its flow
 * pass, or under overload every call would begin just in time and end too late. It runs when nothing else waits. Once its deadline has
 * passed it is *overdue*, and needs no run. It must not be refused any earlier, because an earlier attempt could then still commit.
 *
 * Zeroes are an empty scheduler. Its owner does the locking.
 */
enum { PL_LIMITED_RUN_MS = 50 };
enum pl_call_length { PL_CALL_MAY_BE_SHORT, PL_CALL_IS_LONG, PL_CALL_LENGTHS };
enum { PL_CALL_CLASSES = PL_CALL_LENGTHS * PL_FLOW_KINDS };

/** The best slot that is free (run_slots.h). In a borrowed one, a call of the first queue gets a budget, and a long call does not. */
enum pl_free_slot { PL_FREE_ORDINARY, PL_FREE_BORROWED, PL_FREE_SHORT };

/** Of the flows of one class, or of the classes. */
struct pl_time_shares {
    uint64_t level_ns; /* what the last one to be chosen had used by then */
    uint64_t used_ns[PL_FLOWS_OF_KIND];
};

struct pl_call_scheduler {
    uint32_t count; /* of all calls */
    struct pl_operation_queue reserved[PL_CALL_LENGTHS];
    struct pl_call_queue queues[PL_CALL_LENGTHS];
    struct pl_operation_queue late;
    uint64_t usual_run_ns[PL_FLOWS_OF_KIND]; /* by procedure: a moving average */
    struct pl_time_shares classes, flows[PL_CALL_CLASSES];
    /* By procedure: so many runs in a row were too long for the short thread, but took less than a second. */
    uint8_t medium_runs[PL_FLOWS_OF_KIND];
};

/** One run of a call. The worker fills in the last two fields. */
struct pl_call_turn {
    struct pl_operation *call;
    uint32_t budget_ms; /* 0: the run is not limited */
    bool is_short;      /* it takes a short slot */
    bool is_reserved;
    bool is_late, is_overdue;
    uint32_t class, flow, procedure;

    uint64_t time_ns;
    bool is_abandoned;
};

void pl_call_scheduler_push(struct pl_call_scheduler *scheduler, struct pl_operation *call,
                            enum pl_call_length length);

/** True if there is a call for a short slot. */
bool pl_call_scheduler_has_short(const struct pl_call_scheduler *scheduler);

/** `now_ms` is the time for deadlines. False: there is no call for such a slot. */
bool pl_call_scheduler_take(struct pl_call_scheduler *scheduler, enum pl_free_slot slot, uint64_t now_ms,
                            struct pl_call_turn *out);

/** The run is over. Its call is not looked at, so it may be gone. */
void pl_call_scheduler_charge(struct pl_call_scheduler *scheduler, const struct pl_call_turn *turn);

#endif
