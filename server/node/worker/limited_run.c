/* SPDX-License-Identifier: MIT */
#include "node/worker/limited_run.h"

#include "base/timed_wait.h"
#include "engine/execute/commit.h"

enum {
    GRACE_MS = 5
}; /* the last part of the budget is CPU time, so that a short call survives being preempted */

void pl_limited_run_deinit(struct pl_limited_run *run)
{
    pl_buf_deinit(&run->charges.entries);
}

struct pl_run_budget pl_limited_run_budget(uint32_t budget_ms, int64_t work)
{
    return (struct pl_run_budget){ .work_left = work, .time_ms = budget_ms - GRACE_MS, .grace_ms = GRACE_MS };
}

static void wait_suspended(struct pl_executor *executor)
{
    struct pl_worker *worker = pl_container_of(executor, struct pl_worker, executor);

    (void)pl_worker_begin_wait(worker);
    executor->wait(executor);
    pl_worker_end_wait(worker);
}

void pl_limited_run_begin(struct pl_limited_run *run, struct pl_worker *worker, uint32_t budget_ms)
{
    run->budget = pl_limited_run_budget(budget_ms, INT64_MAX);
    run->deadline_ns = pl_clock_monotonic_ns(&worker->executor.clock) +
                       worker->pool->options.settings->trigger_time_ms * PL_MS_NS;
    worker->limited = run;
    worker->executor.budget = &run->budget;
    worker->executor.wait_suspended = wait_suspended;
    pl_router_defer_charges(pl_attachment_router(worker->attachment), &run->charges);
}

bool pl_limited_run_end(struct pl_worker *worker)
{
    struct pl_limited_run *run = worker->limited;

    pl_router_defer_charges(pl_attachment_router(worker->attachment), NULL);
    pl_deferred_charges_end(&run->charges, !run->budget.is_abandoned, &worker->executor.clock);
    worker->executor.budget = NULL;
    worker->executor.wait_suspended = NULL;
    worker->limited = NULL;
    return run->budget.is_abandoned;
}

/* The runner ends the function after such an error, whatever that catches. */
static bool abandon(struct pl_limited_run *run, struct pl_operation *op)
{
    run->budget.is_abandoned = true;
    op->reply.rc = PL_EOVERLOAD;
    return false;
}

/* If the run's own reads have used up a table's throughput, only a run that is charged at once gets the right refusal. */
bool pl_limited_run_allows(struct pl_worker *worker, struct pl_operation *op)
{
    struct pl_limited_run *run = worker->limited;
    uint64_t now_ns = pl_clock_monotonic_ns(&worker->executor.clock);

    if (run->budget.is_abandoned || now_ns >= run->deadline_ns ||
        pl_deferred_charges_use_all(&run->charges, now_ns))
        return abandon(run, op);
    if (op->name == PL_OP_DRY_RUN && op->plan.commit->dry_run != NULL)
        op->plan.commit->dry_run->deferred = &run->charges;
    return op->name != PL_OP_TRANSACT_GET || pl_limited_run_allows_sending(worker, op);
}

bool pl_limited_run_allows_sending(struct pl_worker *worker, struct pl_operation *read)
{
    const struct pl_tables *tables = worker->executor.tables(&worker->executor);
    uint32_t count;
    const struct pl_operation *parts = pl_request_parts(read, &count);

    if (worker->limited->budget.is_abandoned) /* while it tried to read here */
        return abandon(worker->limited, read);
    for (const struct pl_operation *part = parts; part < parts + count; part++) {
        const struct pl_table *table = pl_tables_find(tables, part->asked.table_name);

        if (table != NULL && !part->asked.is_free && pl_admission_is_enforced(table))
            return abandon(worker->limited, read);
    }
    return true;
}
