/* SPDX-License-Identifier: MIT */
#include "node/procedure/call.h"

#include "test.h"

static void begin_call(struct pl_operation *op)
{
    pl_operation_init(op, PL_OP_CALL);
    CHECK(pl_procedure_prepare(op, 1) == 0);
}

/* The shard discards a direct run whose items have changed while it waited for a lock, but not one that fails its validation. */
static uint32_t count_retries(struct pl_operation *op, bool is_discarded)
{
    uint32_t count = 0;

    for (op->plan.commit->is_discarded = is_discarded; pl_procedure_retry(op); count++)
        op->plan.commit->is_discarded = is_discarded;
    CHECK(op->reply.rc == PL_ECONFLICT);
    return count;
}

static void every_failed_validation_is_a_conflict(void)
{
    struct pl_operation op;

    begin_call(&op);
    CHECK(count_retries(&op, false) == PL_RUNNER_CONFLICTS_MAX - 1);
    pl_operation_deinit(&op);
}

static void a_run_that_needs_other_locks_is_a_conflict_only_if_that_goes_on(void)
{
    struct pl_operation op;

    begin_call(&op);
    for (int i = 0; i < PL_PROCEDURE_RESTARTS_MAX; i++) {
        pl_commit_discard(&op);
        CHECK(pl_procedure_retry(&op) && pl_procedure_call_of(&op)->conflicts == 0);
    }
    CHECK(count_retries(&op, true) == PL_RUNNER_CONFLICTS_MAX - 1);
    pl_operation_deinit(&op);
}

int main(void)
{
    RUN(every_failed_validation_is_a_conflict);
    RUN(a_run_that_needs_other_locks_is_a_conflict_only_if_that_goes_on);
    return test_summary();
}
