/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_TASK_JOB_H
#define PL_NODE_TASK_JOB_H

#include "engine/records/job_record.h"
#include "node/task/task.h"

/**
 * Runs a job when its schedule and its stored record say so:
 *
 *     read the record ─▸ store STARTED for `due` ─▸ run ─▸ store DONE, or RETRYING after a failure
 *
 * Each store is a compare-and-set through the log, so only the leader can start a run, and a deposed leader
 * cannot finish one that its successor has taken over. Whoever finds STARTED repeats the run with the same `due`.
 * A run that is stopped on request is DONE. One that is stopped because its job was removed stays STARTED, in case the job returns.
 * A run on request stores only its result. The caller must not run a job twice at the same time.
 */

/**
 * What a node knows of a job's latest result. That is more than the record has while the database cannot write.
 * Each finished run raises the record's version, which shows when another node has a newer result.
 */
struct pl_job_memory {
    uint64_t version; /* of the record, as this node last read or stored it */
    struct pl_job_latest latest;
};

struct pl_job {
    struct pl_task *task;
    struct pl_snapshot *snapshot; /* renewed and reset within a step */
    struct pl_script *script;
    const struct pl_routine *routine; /* in `script` */
    const char *node;                 /* this node's name */
    struct pl_job_memory memory;      /* updated by the calls below, also if they fail */
};

/** Zero it before a call. */
struct pl_job_result {
    bool ran;        /* the function was called for `due_s`, and ended with `rc` and `why` */
    bool is_stopped; /* the task's `stop` ended the run, or kept it from starting. That is no failure */
    int64_t due_s;
    int rc;
    struct pl_reason why;
    int64_t
        next_ms; /* wall time at which the next step is due; INT64_MAX: the job runs only on request, or is another region's */
};

/** The latest result, which is that of `memory` or that of `record`. */
const struct pl_job_latest *pl_job_find_latest(const struct pl_job_memory *memory,
                                               const struct pl_job_record *record);

/** True if only another region runs the job on its schedule. */
bool pl_job_belongs_elsewhere(const struct pl_routine *job, const struct pl_engine_settings *settings);

/** True if the run has succeeded or failed, and was neither stopped nor interrupted. */
bool pl_job_has_finished(const struct pl_job_result *result);

/**
 * Do what is due now: at most one run. An error means that the record could not be read or stored, or that the
 * run was interrupted. Then `next_ms` is not set, and the step should be tried again soon.
 */
int pl_job_step(struct pl_job *job, struct pl_job_result *result, struct pl_reason *why);

/** Run the job on request, whatever its schedule. An error means only that the result could not be stored. */
int pl_job_run(struct pl_job *job, int64_t due_s, struct pl_job_result *result, struct pl_reason *why);

#endif
