/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_JOBS_H
#define PL_NODE_WORKER_JOBS_H

#include "node/worker/task_pool.h"

/**
 * The jobs of a node: when each needs its next step (node/task/job.h), which are running, and their metrics. A job
 * has at most one piece of work in the pool, so its runs never overlap. Any thread may call these functions.
 */
struct pl_job_entry;
struct cJSON;

struct pl_jobs {
    struct pl_task_pool *pool;
    const struct pl_workers_options *options;
    pthread_mutex_t lock; /* protects the entries */
    struct pl_job_entry *first;
    uint32_t holds;
};

/** `options` must outlive `jobs`. */
void pl_jobs_init(struct pl_jobs *jobs, struct pl_task_pool *pool, const struct pl_workers_options *options);
/** The pool must be stopped. */
void pl_jobs_deinit(struct pl_jobs *jobs);

/** Add an entry for each job of `script` to `*list`. After PL_ENOMEM the list must still be freed. */
int pl_job_list_add(const struct pl_script *script, const struct pl_engine_settings *settings,
                    struct pl_job_entry **list);
void pl_job_list_free(struct pl_job_entry *list);

/** Take `list` as the new set of jobs. A job that stays keeps its metrics, and finishes its run. One that goes is stopped. */
void pl_jobs_switch(struct pl_jobs *jobs, struct pl_job_entry *list);

/**
 * Submit the step that has been due the longest, for the leader of `term`. Returns 0 if there was one, else the
 * milliseconds until there is (UINT64_MAX: not before work finishes or the modules change).
 */
uint64_t pl_jobs_dispatch(struct pl_jobs *jobs, uint64_t term, int64_t now_ms);

/**
 * Start a RUN_JOB. After 0, `op` comes back through pl_attachment_return(). For each job, one request may wait to run it,
 * and one for it to stop.
 */
int pl_jobs_request(struct pl_jobs *jobs, struct pl_operation *op, uint64_t term);

/* The next two read the jobs' records. `term` is 0 unless this node leads. */

/** Add "jobs" to the node's STATS, if there are any. PL_ENOMEM. */
int pl_jobs_stats(struct pl_jobs *jobs, uint64_t term, struct cJSON *json);

/** Add the jobs' latest results to the node's report (node/problems.h). */
void pl_jobs_report(struct pl_jobs *jobs, uint64_t term, struct cJSON *report);

/** Let each job read its record again. */
void pl_jobs_replan(struct pl_jobs *jobs);

/** Start no scheduled step until pl_jobs_release(). False: a job is running, and nothing is held. */
bool pl_jobs_hold(struct pl_jobs *jobs);
void pl_jobs_release(struct pl_jobs *jobs);

/** True if no job is running, and none is due at `wall_ms`. */
bool pl_jobs_have_run(struct pl_jobs *jobs, int64_t wall_ms);

#endif
