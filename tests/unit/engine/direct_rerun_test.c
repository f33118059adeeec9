/* SPDX-License-Identifier: MIT */
/* A direct call that runs again after a wait for locks (engine/shard/calls/direct.h). The simulator of the ring seldom makes that run conflict. */
#include "engine/shard/calls/direct.h"

#include "shard_rig.h"

#include "engine/shard/dispatch.h"

struct call {
    struct pl_operation op;
    struct pl_commit commit;
    struct pl_direct_runner runner;
};

static int put_one_item(struct pl_direct_runner *runner, struct pl_operation *op,
                        const struct pl_direct_view *view)
{
    struct pl_commit *commit = op->plan.commit;

    (void)view;
    if (commit->is_discarded) /* after a wait, a feature that is not enabled is a conflict */
        op->features = PL_FEATURE_SHARED_LOCKS;
    *commit = (struct pl_commit){ .reads = pl_str(""), .message = "", .direct = runner };
    op->children = pl_arena_alloc(&op->arena, sizeof *op->children);
    op->child_count = 1;
    prepare_put(op->owner, op->children, "{\"P\":\"a\"}");
    return 0;
}

/* Returns the failure. */
static int call_with(struct rig *r, const char *token, bool has_waited)
{
    struct call call = { .runner.run = put_one_item, .commit.direct = &call.runner };
    int rc;

    pl_operation_init(&call.op, PL_OP_CALL);
    call.op.owner = r;
    call.op.asked.token = pl_str(token);
    call.op.plan.commit = &call.commit;
    if (has_waited) {
        pl_commit_discard(&call.op);
        pl_shard_evaluate(r->shard, &call.op, 0);
    } else {
        pl_shard_submit(r->shard, &call.op);
    }
    run_until_idle(r);
    CHECK(pl_shard_take(r->shard) == &call.op);
    rc = call.op.reply.rc;
    pl_operation_deinit(&call.op);
    return rc;
}

static void a_call_whose_token_has_committed_does_not_conflict(void)
{
    struct rig r;

    start(&r);
    CHECK(schema(&r, PL_OP_CREATE, "", "{\"table\":\"Things\",\"partition_key\":\"P:S\"}") == 0);
    CHECK(call_with(&r, "first", false) == 0);
    check_agreement(&r, 1);
    erase(&r, "{\"P\":\"a\"}");
    CHECK(call_with(&r, "second", true) == PL_ECONFLICT);
    CHECK(call_with(&r, "first", true) == 0);
    check_agreement(&r, 0);
    end(&r);
}

int main(void)
{
    RUN(a_call_whose_token_has_committed_does_not_conflict);
    return test_summary();
}
