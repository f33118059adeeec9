/* SPDX-License-Identifier: MIT */
#include "engine/shard/dispatch.h"

#include "base/feature.h"
#include "engine/execute/commit.h"
#include "engine/records/job_record.h"
#include "engine/records/progress.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/features.h"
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

/* The group owns the partition, so PL_EMOVED comes from the feature gate, and the same commit can succeed soon. */
static int note_feature_wait(struct pl_operation *op, int rc)
{
    if (rc == PL_EMOVED && op->plan.commit != NULL)
        op->plan.commit->awaits_feature = true;
    return rc;
}

/* While a node may be too old for the flag, the trigger runs without it. */
static int allow_flag(struct pl_shard *shard, const struct pl_operation *op)
{
    struct pl_reason unused = { 0 };
    int rc;

    if (op->asked.progress_update->to.failing_since_ms != PL_PROGRESS_PARTLY_APPLIED)
        return 0;
    rc = pl_shard_enable_in_evaluation(&shard->feature_gate, PL_FEATURE_TRIGGER_BACKLOG, &unused);
    return rc == PL_EOVERLOAD ? 0 : rc;
}

int pl_shard_check_progress(struct pl_shard *shard, struct pl_operation *op)
{
    int rc = check_room(shard, op);

    if (rc == 0)
        rc = note_feature_wait(op, allow_flag(shard, op));
    return rc != 0 ? rc
                   : pl_progress_update_check(op->asked.progress_update, op->plan.partition,
                                              pl_shard_catalog(shard)->tables, &shard->evaluator.view);
}

int pl_shard_commit_progress(struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_buf *change = &shard->transact.change;
    struct pl_progress_update update = *op->asked.progress_update;
    int rc;

    if ((pl_shard_catalog(shard)->features & PL_FEATURE_TRIGGER_BACKLOG) == 0)
        update.to.failing_since_ms = 0;
    pl_progress_update_append(&update, op->plan.partition, change);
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
        rc = note_feature_wait(op, pl_shard_evaluate_commit(shard, op));
    return rc != 0 ? rc : pl_shard_commit_progress(shard, op);
}

/* A record stays small, so a job that deletes old items can still start when the disk is full. */
int pl_shard_update_job(struct pl_shard *shard, struct pl_operation *op)
{
    pl_feature_set features = pl_shard_catalog(shard)->features;
    struct pl_job_update update = *op->asked.job_update;
    struct pl_buf *change = &shard->transact.change;
    int rc = pl_job_update_check(&update, op->plan.partition, &shard->evaluator.view);

    /* A run on request enables no feature. */
    if (rc != 0 || (features & PL_FEATURE_TASKS) == 0)
        return rc;
    if ((features & PL_FEATURE_JOB_RESULTS) == 0)
        update.record.latest.exists = false;
    pl_buf_clear(change);
    pl_job_update_append(&update, op->plan.partition, change);
    if (pl_buf_status(change) != 0)
        return PL_ENOMEM;
    return pl_shard_append(shard, op->plan.partition, pl_buf_view(change), PL_JOURNAL_SHRINK,
                           pl_operation_why(op));
}
