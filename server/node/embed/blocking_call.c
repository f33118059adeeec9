/* SPDX-License-Identifier: MIT */
#include "node/embed/blocking_call.h"

#include "base/timed_wait.h"
#include "node/procedure/call.h"

#include <unistd.h>

static uint64_t count_changes(const struct pl_blocking_call *blocking)
{
    return pl_driver_stats(pl_attachment_replica(blocking->attachment)->driver).changes;
}

static uint32_t time_left_ms(const struct pl_blocking_call *blocking, uint64_t deadline_ns)
{
    uint64_t now_ns = pl_clock_monotonic_ns(&blocking->clock);

    return now_ns < deadline_ns ? (uint32_t)((deadline_ns - now_ns + PL_MS_NS - 1) / PL_MS_NS) : 0;
}

/*
 * Only triggers, jobs and expiry can write while the program waits, so they run here. Returns the time that is left. A signal ends
 * the wait, and so does a given clock, which cannot move meanwhile.
 */
static uint32_t await_change(const struct pl_blocking_call *blocking, uint64_t changes, int64_t until_ms,
                             uint64_t deadline_ns)
{
    enum { PAUSE_MS = 10 };
    uint32_t left_ms;

    while ((left_ms = time_left_ms(blocking, deadline_ns)) > 0 && count_changes(blocking) == changes &&
           (until_ms == 0 || pl_clock_latest_wall_ms(&blocking->clock) < until_ms)) {
        if (blocking->has_given_clock || usleep(1000 * (left_ms < PAUSE_MS ? left_ms : PAUSE_MS)) != 0)
            return 0;
        blocking->do_timed_work(blocking->call->db);
    }
    return left_ms;
}

/* Each run gets an empty arena, so the request's own is kept aside. */
int pl_blocking_call_run(const struct pl_blocking_call *blocking)
{
    struct pl_perilune_call *call = blocking->call;
    struct pl_operation *op = &call->op;
    uint64_t deadline_ns = pl_clock_monotonic_ns(&blocking->clock) + (uint64_t)pl_call_wait_ms(op) * PL_MS_NS;

    pl_arena_deinit(&call->request_arena);
    call->request_arena = op->arena;
    op->arena = (struct pl_arena){ 0 };
    for (;;) {
        uint64_t changes = count_changes(blocking);
        int rc = blocking->run_once(call);

        if (rc != PL_EINPROGRESS || pl_call_wait_ms(op) == 0)
            return rc;
        op->asked.call.wait_ms =
            await_change(blocking, changes, op->plan.commit->wait->until_ms, deadline_ns);
        pl_commit_discard(op);
        op->plan.commit = NULL;
        pl_arena_reset(&op->arena);
    }
}
