/* SPDX-License-Identifier: MIT */
#include "node/procedure/repeat.h"

#include "engine/execute/commit.h"
#include "engine/execute/prepare.h"
#include "model/expr/sum.h"
#include "node/procedure/migrated.h"

enum { PAUSE_MS_MIN = 10, PAUSE_MS_MAX = 200, CONTENTION_MS_MAX = 3000 };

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

static void unprepare(struct pl_operation *op)
{
    pl_table_unref(op->plan.table);
    pl_buf_clear(&op->key_bytes);
    op->plan = (struct pl_plan){ 0 };
    op->reply = (struct pl_reply){ 0 };
    op->asked.run = (struct pl_asked_run){ 0 };
    for (uint32_t i = 0; i < op->child_count; i++)
        unprepare(&op->children[i]);
}

static int complete_part(struct pl_executor *executor, struct pl_operation *batch, struct pl_operation *part,
                         uint32_t *paused_ms)
{
    int rc;

    unprepare(part);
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

    while (is_temporary(request, rc) && take_pause(executor, paused_ms)) {
        unprepare(request);
        rc = pl_migrate_and_run(executor, request);
    }
    for (uint32_t i = 0; i < request->child_count && rc == 0; i++)
        if (request->children[i].reply.rc == PL_ETHROUGHPUT)
            rc = complete_part(executor, request, &request->children[i], paused_ms);
    return rc;
}

/* A changed table or module gives these errors too, and then waiting does not help. */
static bool may_be_contention(int rc, uint32_t paused_ms)
{
    return (rc == PL_ECONFLICT || rc == PL_EOVERLOAD) && paused_ms < CONTENTION_MS_MAX;
}

int pl_repeat_commit(struct pl_executor *executor, struct pl_operation *commit, bool has_added,
                     uint32_t *paused_ms)
{
    while ((commit->reply.rc == PL_ETHROUGHPUT ||
            (has_added && may_be_contention(commit->reply.rc, *paused_ms))) &&
           take_pause(executor, paused_ms)) {
        commit->reply = (struct pl_reply){ 0 };
        for (uint32_t i = 0; i < commit->child_count; i++)
            commit->children[i].reply = (struct pl_reply){ 0 };
        pl_executor_run(executor, commit);
    }
    return commit->reply.rc;
}

/* Nothing is known of a named condition, so it is no guard. Neither is a transaction's check, whose item stays as it is. */
static bool fails_second_time(const struct pl_operation *write)
{
    const struct pl_condition *condition = write->plan.condition;

    if (condition == NULL)
        return false;
    switch (write->name) {
    case PL_OP_PUT:
        return !pl_condition_test(condition, &write->asked.item);
    case PL_OP_DELETE:
        return !pl_condition_test(condition, NULL);
    case PL_OP_UPDATE:
        return pl_update_is_guarded(write->plan.update, &write->asked.item, condition);
    default:
        return false;
    }
}

bool pl_repeat_would_add(struct pl_operation *request)
{
    bool adds = false, is_guarded = false;
    uint32_t count;
    const struct pl_operation *parts = pl_request_parts(request, &count);

    if (request->name != PL_OP_UPDATE &&
        (request->name != PL_OP_TRANSACT_WRITE || request->asked.token.data != NULL))
        return false;
    for (uint32_t i = 0; i < count && !is_guarded; i++) {
        struct pl_operation parsed;
        int rc;

        pl_operation_init(&parsed, parts[i].name);
        parsed.asked = parts[i].asked;
        rc = pl_operation_parse(&parsed);
        adds = adds || rc == PL_ENOMEM || (rc == 0 && pl_update_accumulates(parsed.plan.update));
        is_guarded = rc == 0 && fails_second_time(&parsed);
        pl_operation_deinit(&parsed);
    }
    return adds && !is_guarded;
}
