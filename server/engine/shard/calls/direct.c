/* SPDX-License-Identifier: MIT */
#include "engine/shard/calls/direct.h"

#include "engine/execute/remote_reads.h"
#include "engine/execute/shared_lock.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/dispatch.h"
#include "engine/shard/internal.h"
#include "engine/shard/modules.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/ring/cross_group.h"
#include "engine/shard/ring/rebalance.h"
#include "engine/shard/tokens.h"
#include "engine/shard/turn.h"

#include <stdlib.h>

enum { OVERTIME_NS_MAX = 5000000 };

static int evaluate_request(struct pl_shard *shard, struct pl_operation *op)
{
    return op->name == PL_OP_DRY_RUN ? pl_shard_dry_run(shard, op) : pl_transact_get(&shard->evaluator, op);
}

static int stage_write(struct pl_shard *shard, struct pl_operation *write, uint32_t position,
                       struct pl_staged *out)
{
    int rc =
        pl_transact_stage(&shard->transact, &shard->evaluator, write, pl_shard_script(shard), position, out);

    shard->stats.conditions_failed += rc == PL_ECONDITION;
    return rc;
}

static struct pl_direct_view view_of(struct pl_shard *shard)
{
    bool may_lack_data = shard->crosses_groups || !shard->is_meta;

    return (struct pl_direct_view){ .data = &shard->evaluator.view,
                                    .fronts = pl_shard_fronts(shard),
                                    .tables = pl_shard_catalog(shard)->tables,
                                    .epochs = may_lack_data ? pl_shard_own_epochs(shard) : NULL,
                                    .locks = may_lack_data ? pl_shard_locks(shard) : NULL,
                                    .evaluate = evaluate_request,
                                    .stage = stage_write,
                                    .shard = shard };
}

/* A run that fails here has changed nothing, and its reply shows nothing that it has read. */
static void fail(struct pl_shard *shard, struct pl_operation *op, int rc)
{
    pl_commit_discard(op);
    op->reply.rc = rc;
    pl_shard_finish(shard, op);
}

/* False: it has failed and is finished, or it waits for a fetch. */
static bool run(struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_direct_runner *runner = op->plan.commit->direct;
    struct pl_direct_view view = view_of(shard);
    uint64_t conditions_failed = shard->stats.conditions_failed;
    int rc = pl_shard_renew_view(shard);

    if (rc == 0)
        rc = runner->run(runner, op, &view);
    shard->transact.staged_call = rc == 0 && runner->was_eager ? op : NULL;
    if (rc == 0)
        return true;
    shard->stats.conditions_failed = conditions_failed;
    if (pl_remote_reads_are_due(op))
        pl_shard_fetch(shard, op);
    else
        fail(shard, op, rc);
    return false;
}

static bool needs_other_group(struct pl_shard *shard, const struct pl_operation *op)
{
    struct pl_direct_view view = view_of(shard);
    struct pl_bytes reads = op->plan.commit->reads;
    struct pl_read read;

    while ((op->plan.commit->remote != NULL || op->plan.commit->is_shared) && pl_read_set_take(&reads, &read))
        if (!pl_direct_view_owns(&view, pl_get_be16(read.place.key.data)))
            return true;
    for (uint32_t i = 0; i < op->child_count; i++)
        if (!pl_direct_view_owns(&view, op->children[i].plan.partition))
            return true;
    return false;
}

static void commit(struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_commit *commit = op->plan.commit;
    int rc;

    /* Earlier conflicts would ask for a reservation, which a commit within this step does not need. */
    if (commit->history.conflicts > 0 && commit->history.reservation.term == 0 &&
        !needs_other_group(shard, op))
        commit->history.conflicts = 0;
    rc = pl_shard_begin_evaluation(shard, op);
    commit->is_current = rc == 0 && !commit->is_shared;
    if (rc != 1)
        pl_shard_evaluate(shard, op, rc);
    else if (!op->reply.crosses_groups) /* it waits for a lock, and not for its coordinator */
        pl_commit_discard(op);
}

static void commit_or_block(struct pl_shard *shard, struct pl_operation *op)
{
    if (!pl_direct_queue_is_claimed(&shard->direct, op)) {
        commit(shard, op);
        return;
    }
    pl_commit_discard(op);
    pl_direct_queue_block(&shard->direct, op);
}

void pl_shard_run_direct(struct pl_shard *shard, struct pl_operation *op)
{
    uint64_t began_ns = pl_shard_now_ns(shard);

    if (run(shard, op))
        commit_or_block(shard, op);
    pl_direct_queue_note_cost(&shard->direct, pl_call_flow(op), pl_shard_now_ns(shard) - began_ns);
}

/* ---- after a wait for locks --------------------------------------------------------------------------- */

/* The new run may need other items than the first. It passes those who wait, because it has had to wait itself. */
static int check_holders(struct pl_shard *shard, struct pl_operation *op)
{
    static const struct pl_priority youngest = { UINT64_MAX, UINT64_MAX };
    const struct pl_catalog *catalog = pl_shard_catalog(shard);
    struct pl_lock_request *request = NULL;
    struct pl_buf keys = { 0 };
    int rc = PL_ENOMEM;

    pl_shared_lock_choose(&shard->evaluator.view, pl_shard_locks(shard), catalog->tables, op);
    pl_lock_keys_of(op, PL_LOCK_READ, &keys);
    if (pl_buf_status(&keys) == 0)
        request = pl_lock_request_new(pl_buf_view(&keys), youngest);
    if (request != NULL) {
        request->holds_nothing = request->is_plain_read = true;
        rc = pl_lock_table_check(pl_shard_locks(shard), request) == PL_LOCK_FREE ? 0 : PL_ECONFLICT;
    }
    free(request);
    pl_buf_deinit(&keys);
    return rc;
}

static bool rerun(struct pl_shard *shard, struct pl_operation *op)
{
    int rc;

    if (!run(shard, op))
        return false;
    rc = needs_other_group(shard, op) || (op->features & ~pl_shard_catalog(shard)->features) != 0
             ? PL_ECONFLICT
             : check_holders(shard, op);
    op->plan.commit->is_current = rc == 0 && !op->plan.commit->is_shared;
    /* A repetition gets its token's result. After too many conflicts its client would be told that nothing was written. */
    if (rc != 0 && pl_shard_is_token_used(shard, op)) {
        pl_commit_discard(op);
        return true;
    }
    if (rc != 0)
        fail(shard, op, rc);
    return rc == 0;
}

/* One lock may have thousands of waiters. Those that do not fit into this turn wait for a slice again. */
bool pl_shard_rerun_direct(struct pl_shard *shard, struct pl_operation *op)
{
    uint64_t began_ns = pl_shard_now_ns(shard);
    bool has_run;

    if (shard->direct.overtime_ns >= OVERTIME_NS_MAX) {
        pl_direct_queue_push(&shard->direct, op);
        return false;
    }
    has_run = rerun(shard, op);
    shard->direct.overtime_ns += pl_shard_now_ns(shard) - began_ns;
    return has_run;
}

/* ---- claims ------------------------------------------------------------------------------------------- */

void pl_shard_claim(struct pl_shard *shard, struct pl_claim claim)
{
    if (claim.run != 0)
        pl_shard_submit_first(shard, pl_direct_queue_claim(&shard->direct, claim));
}
