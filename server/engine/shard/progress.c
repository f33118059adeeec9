/* SPDX-License-Identifier: MIT */
#include "engine/shard/dispatch.h"

#include "base/feature.h"
#include "engine/execute/commit.h"
#include "engine/records/job_record.h"
#include "engine/records/progress.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/pipeline.h"

static bool grows(const struct pl_operation *op)
{
    const struct pl_progress_update *update = op->asked.progress_update;

    return op->child_count > 0 || (update->effects.len > 0 && !update->only_deletes);
}

/* A step without writes replaces a record of the same size, so it needs no more room than a delete. */
static int check_room(const struct pl_shard *shard, const struct pl_operation *op)
{
    return grows(op) ? pl_shard_check_space(shard) : 0;
}

static int check_size(const struct pl_buf *change)
{
    int rc = pl_buf_status(change);

    return rc == 0 && change->len > PL_JOURNAL_PAYLOAD_MAX ? PL_ELIMIT : rc;
}

int pl_shard_check_progress(struct pl_shard *shard, struct pl_operation *op)
{
    int rc = check_room(shard, op);

    return rc != 0 ? rc
                   : pl_progress_update_check(op->asked.progress_update, op->plan.partition,
                                              pl_shard_catalog(shard)->tables, &shard->evaluator.view);
}

int pl_shard_commit_progress(struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_buf *change = &shard->transact.change;
    int rc;

    pl_progress_update_append(op->asked.progress_update, op->plan.partition, change);
    rc = check_size(change);
    if (rc == 0 && change->len > 0)
        rc = pl_shard_append(shard, op->plan.partition, pl_buf_view(change),
                             grows(op) ? PL_JOURNAL_GROW : PL_JOURNAL_SHRINK, pl_operation_why(op));
    if (rc == 0)
        pl_transact_charge(&shard->evaluator, op);
    return rc;
}

int pl_shard_update_progress(struct pl_shard *shard, struct pl_operation *op)
{
    int rc = pl_shard_check_progress(shard, op);

    if (rc == 0)
        rc = pl_shard_evaluate_commit(shard, op);
    return rc != 0 ? rc : pl_shard_commit_progress(shard, op);
}

/* A record stays small, so a job that deletes old items can still start when the disk is full. */
int pl_shard_update_job(struct pl_shard *shard, struct pl_operation *op)
{
    const struct pl_job_update *update = op->asked.job_update;
    struct pl_buf *change = &shard->transact.change;
    int rc = pl_job_update_check(update, op->plan.partition, &shard->evaluator.view);

    if (rc != 0)
        return rc;
    pl_buf_clear(change);
    pl_job_update_append(update, op->plan.partition, change);
    if (pl_buf_status(change) != 0)
        return PL_ENOMEM;
    return pl_shard_append(shard, op->plan.partition, pl_buf_view(change), PL_JOURNAL_SHRINK,
                           pl_operation_why(op));
}
