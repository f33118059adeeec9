/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_DISPATCH_H
#define PL_ENGINE_SHARD_DISPATCH_H

#include "engine/shard/shard.h"

/* Evaluates an operation on the leader, by its kind, and appends its change. These files keep no state. */

/** Evaluate the operation, and finish it with its reply. */
void pl_shard_dispatch(struct pl_shard *shard, struct pl_operation *op);

/** The first half of that: enable its features, renew the view, and admit it. Returns as pl_shard_admit() in cross_group.h. */
int pl_shard_begin_evaluation(struct pl_shard *shard, struct pl_operation *op);

/** The second half, for one that is admitted. If `rc` is not 0, it fails with that instead. */
void pl_shard_evaluate(struct pl_shard *shard, struct pl_operation *op, int rc);

/** True for operations that make the store larger. They are refused early, so that deletes still find space. */
bool pl_shard_grows(const struct pl_operation *op);

/** 0, or why there is no space for the operation. */
int pl_shard_check_room(const struct pl_shard *shard, struct pl_operation *op);

/** Give the operation the table's current version. PL_ENOTABLE: the table was dropped. */
int pl_shard_refresh_table(struct pl_shard *shard, struct pl_operation *op);

/* Each of the following returns the `rc` for the operation's reply. */

/** transaction.c: TRANSACT_GET, TRANSACT_WRITE, and the commit of a procedure. */
int pl_shard_transact(struct pl_shard *shard, struct pl_operation *op);

/** The same, a trigger's step and a single write, across groups: see struct pl_coordinator_callbacks. */
int pl_shard_check_attempt(struct pl_shard *shard, struct pl_operation *op);
int pl_shard_commit_attempt(struct pl_shard *shard, struct pl_operation *op, struct pl_bytes record);
int pl_shard_refuse_attempt(struct pl_shard *shard, struct pl_operation *op, int rc, bool out_of_time);

/** progress.c: a trigger's checkpoint with its writes (engine/records/progress.h), and a job's record. */
int pl_shard_update_progress(struct pl_shard *shard, struct pl_operation *op);
/** Its first and last step. The last appends `shard->transact.change` with the checkpoint. */
int pl_shard_check_progress(struct pl_shard *shard, struct pl_operation *op);
int pl_shard_commit_progress(struct pl_shard *shard, struct pl_operation *op);
int pl_shard_update_job(struct pl_shard *shard, struct pl_operation *op);

/** region.c: a page from another region, or its acknowledgement. 1: it is not complete, and must be queued again. */
int pl_shard_write_region(struct pl_shard *shard, struct pl_operation *op);

/** commit.c: validate the read set, if `op` has one, and evaluate the children into `shard->transact.change`. */
int pl_shard_evaluate_commit(struct pl_shard *shard, struct pl_operation *op);
/** What comes before and after the evaluation of its children, which has returned `rc`. */
int pl_shard_refresh_writes(struct pl_shard *shard, struct pl_operation *op);
int pl_shard_explain_commit(struct pl_operation *op, int rc, bool out_of_time);
int pl_shard_dry_run(struct pl_shard *shard, struct pl_operation *op);

#endif
