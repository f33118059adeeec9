/* SPDX-License-Identifier: MIT */
#include "node/task/wait_limit.h"

#include "base/timed_wait.h"

#include <stdlib.h>

enum { GRACE_MS = 500 }; /* so that an ordinary webhook is not sent twice */

struct pl_deferral {
    struct pl_deferral *next;
    uint64_t task_id;
    uint64_t run_ns; /* the length of the interrupted run */
    uint64_t until_ns;
};

void pl_wait_limit_deinit(struct pl_wait_limit *limit)
{
    while (limit->deferrals != NULL) {
        struct pl_deferral *deferral = limit->deferrals;

        limit->deferrals = deferral->next;
        free(deferral);
    }
}

static uint64_t now_ns(const struct pl_wait_limit *limit)
{
    return pl_clock_monotonic_ns(&limit->clock);
}

void pl_wait_limit_set(struct pl_wait_limit *limit, uint32_t wait_ms)
{
    limit->end_ns = wait_ms == 0 ? 0 : now_ns(limit) + (uint64_t)wait_ms * PL_MS_NS;
}

static bool has_time(const struct pl_wait_limit *limit, uint64_t time_ns)
{
    return limit->end_ns == 0 || now_ns(limit) + time_ns < limit->end_ns;
}

bool pl_wait_limit_is_reached(const struct pl_wait_limit *limit)
{
    return !has_time(limit, 0);
}

bool pl_wait_limit_is_overdue(const struct pl_wait_limit *limit)
{
    return limit->end_ns != 0 && now_ns(limit) >= limit->end_ns + GRACE_MS * PL_MS_NS;
}

static struct pl_deferral *find(const struct pl_wait_limit *limit, uint64_t task_id)
{
    struct pl_deferral *deferral = limit->deferrals;

    while (deferral != NULL && deferral->task_id != task_id)
        deferral = deferral->next;
    return deferral;
}

bool pl_wait_limit_defers(const struct pl_wait_limit *limit, uint64_t task_id)
{
    const struct pl_deferral *deferral = find(limit, task_id);

    return deferral != NULL && !has_time(limit, deferral->run_ns) && now_ns(limit) < deferral->until_ns;
}

void pl_wait_limit_begin_run(struct pl_wait_limit *limit, uint64_t task_id)
{
    struct pl_deferral *deferral = find(limit, task_id);

    limit->run_start_ns = now_ns(limit);
    if (deferral != NULL)
        deferral->until_ns = 0;
}

static void defer(struct pl_wait_limit *limit, uint64_t task_id)
{
    struct pl_deferral *deferral = find(limit, task_id);

    if (deferral == NULL) {
        deferral = malloc(sizeof *deferral);
        if (deferral == NULL)
            return;
        *deferral = (struct pl_deferral){ .next = limit->deferrals, .task_id = task_id };
        limit->deferrals = deferral;
    }
    deferral->run_ns = now_ns(limit) - limit->run_start_ns;
    deferral->until_ns = now_ns(limit) + PL_MS_NS * 1000 * PL_TASK_DEFERRAL_S;
}

bool pl_wait_limit_end_run(struct pl_wait_limit *limit, uint64_t task_id)
{
    bool is_overdue = pl_wait_limit_is_overdue(limit);

    if (is_overdue)
        defer(limit, task_id);
    return is_overdue;
}
