/* SPDX-License-Identifier: MIT */
#include "node/procedure/call.h"

#include "node/procedure/run_lock.h"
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

/* It notes the claim of the last commit, and has no tables. */
static struct pl_claim claim;

static void submit(struct pl_executor *executor, struct pl_operation *op)
{
    (void)executor;
    if (op->name == PL_OP_COMMIT)
        claim = op->plan.commit->claim;
    else
        op->reply.rc = PL_ENOTABLE;
}

static void wait_for_nothing(struct pl_executor *executor)
{
    (void)executor;
}

static const struct pl_tables *no_tables(struct pl_executor *executor)
{
    static const struct pl_tables tables;

    (void)executor;
    return &tables;
}

static bool is_not_spread(struct pl_executor *executor)
{
    (void)executor;
    return false;
}

static void an_abandoned_run_gives_up_its_claim_and_the_run_lock(void)
{
    struct pl_run_lock lock;
    struct pl_executor executor = { .submit = submit,
                                    .wait = wait_for_nothing,
                                    .tables = no_tables,
                                    .is_spread = is_not_spread,
                                    .run_lock = &lock };
    struct pl_runner runner = { .executor = &executor, .first_seed = 7 };
    struct pl_db_callbacks db;
    struct pl_operation query;

    pl_run_lock_init(&lock);
    db = pl_runner_begin(&runner, &(struct pl_runner_options){ .conflicts = 2 });
    pl_operation_init(&query, PL_OP_QUERY);
    query.asked.table_name = pl_str("Lines");
    CHECK(db.run(db.state, &query, (struct pl_call_site){ 0 }) == PL_ENOTABLE);
    CHECK(claim.tables != 0 && pl_run_lock_is_exclusive(&lock));
    pl_runner_abandon(&runner);
    CHECK(claim.run == runner.reads.seed && claim.tables == 0 && !pl_run_lock_is_exclusive(&lock));
    pl_operation_deinit(&query);
    pl_runner_deinit(&runner);
    pl_run_lock_deinit(&lock);
}

int main(void)
{
    RUN(an_abandoned_run_gives_up_its_claim_and_the_run_lock);
    RUN(every_failed_validation_is_a_conflict);
    RUN(a_run_that_needs_other_locks_is_a_conflict_only_if_that_goes_on);
    return test_summary();
}
