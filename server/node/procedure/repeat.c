/* SPDX-License-Identifier: MIT */
#include "node/procedure/repeat.h"

#include "engine/execute/commit.h"
#include "engine/execute/prepare.h"
#include "node/procedure/migrated.h"

enum { PAUSE_MS_MIN = 10, PAUSE_MS_MAX = 200, COMMIT_WAIT_MS_MAX = 3000 };

static bool take_pause(struct pl_executor *executor, uint32_t *paused_ms)
{
    uint32_t time_ms = *paused_ms < PAUSE_MS_MAX ? *paused_ms + PAUSE_MS_MIN : PAUSE_MS_MAX;

    if (*paused_ms >= executor->patience_ms)
        return false;
    *paused_ms += time_ms;
    return executor->pause(executor, time_ms);
}

/* A request that fails like this has changed nothing, and has given no rows. */
static bool is_temporary(const struct pl_operation *request, int rc)
{
    int cause = rc == PL_ECANCELLED ? pl_commit_find_refused(request, rc)->reply.rc : rc;
    bool is_batch = request->name == PL_OP_BATCH_GET || request->name == PL_OP_BATCH_WRITE;

    if (request->reply.count > 0)
        return false;
    return cause == PL_ETHROUGHPUT || pl_prepare_met_backfill(request, rc) ||
           (!is_batch && (cause == PL_EOVERLOAD || cause == PL_ECONFLICT));
}

void pl_repeat_unprepare(struct pl_operation *op)
{
    pl_table_unref(op->plan.table);
    pl_buf_clear(&op->key_bytes);
    pl_buf_clear(&op->reply_bytes);
    op->plan = (struct pl_plan){ 0 };
    op->reply = (struct pl_reply){ 0 };
    op->asked.run = (struct pl_asked_run){ 0 };
    for (uint32_t i = 0; i < op->child_count; i++)
        pl_repeat_unprepare(&op->children[i]);
}

bool pl_repeat_prepare_again(struct pl_executor *executor, struct pl_operation *request, int rc,
                             uint32_t *paused_ms)
{
    if (!is_temporary(request, rc) || !take_pause(executor, paused_ms))
        return false;
    pl_repeat_unprepare(request);
    return true;
}

static int complete_part(struct pl_executor *executor, struct pl_operation *batch, struct pl_operation *part,
                         uint32_t *paused_ms)
{
    int rc;

    pl_repeat_unprepare(part);
    part->parent = NULL;
    rc = pl_repeat_request(executor, part, paused_ms);
    part->parent = batch;
    if (rc != 0)
        return pl_operation_fail(batch, rc, part->reply.why);
    batch->reply.unprocessed--;
    pl_capacity_add(&batch->reply.capacity, &part->reply.capacity);
    return part->name == PL_OP_GET && part->reply.has_item ? batch->row(part, part->reply.item) : 0;
}

int pl_repeat_request(struct pl_executor *executor, struct pl_operation *request, uint32_t *paused_ms)
{
    int rc = pl_migrate_and_run(executor, request);

    while (pl_repeat_prepare_again(executor, request, rc, paused_ms))
        rc = pl_migrate_and_run(executor, request);
    for (uint32_t i = 0; i < request->child_count && rc == 0; i++)
        if (request->children[i].reply.rc == PL_ETHROUGHPUT)
            rc = complete_part(executor, request, &request->children[i], paused_ms);
    return rc;
}

/* A changed table or module gives these errors too, and then waiting does not help. */
static bool may_be_contention(int rc)
{
    return rc == PL_ECONFLICT || rc == PL_EOVERLOAD;
}

static bool is_worth_repeating(const struct pl_operation *commit, bool has_added, uint32_t paused_ms)
{
    if (commit->reply.rc == PL_ETHROUGHPUT)
        return true;
    return paused_ms < COMMIT_WAIT_MS_MAX &&
           (commit->plan.commit->awaits_feature || (has_added && may_be_contention(commit->reply.rc)));
}

int pl_repeat_commit(struct pl_executor *executor, struct pl_operation *commit, bool has_added,
                     uint32_t *paused_ms)
{
    while (is_worth_repeating(commit, has_added, *paused_ms) && take_pause(executor, paused_ms)) {
        commit->plan.commit->awaits_feature = false;
        commit->reply = (struct pl_reply){ 0 };
        for (uint32_t i = 0; i < commit->child_count; i++)
            commit->children[i].reply = (struct pl_reply){ 0 };
        pl_executor_run(executor, commit);
    }
    return commit->reply.rc;
}
