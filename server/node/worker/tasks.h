/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_TASKS_H
#define PL_NODE_WORKER_TASKS_H

#include "base/trusted_clock.h"
#include "node/worker/triggers.h"

/**
 * Decides when a group's tasks run: `deliver` triggers and, in group 0, jobs. It also submits scheduled calls (due_calls.h).
 * The dispatcher thread runs no Lua and never
 * waits for the network, so a slow task delays no other.
 *
 *     lanes of `deliver` triggers (triggers.h) ─┬─▸ dispatcher ─▸ task_pool.h ─▸ node/task/task.h
 *     jobs that are due (jobs.h) ───────────────┘                     ▴
 *     JOB, and REPLAY or PURGE of a `deliver` trigger ────────────────┘
 *
 * Without threads, the embedding program does the dispatcher's work in pl_tasks_turn().
 */
struct pl_tasks;

/** `triggers` must outlive the tasks. PL_ECONFIG for a bad --script-hosts or --script-ca; PL_ENOMEM. */
int pl_tasks_new(const struct pl_workers_options *options, struct pl_triggers *triggers, bool runs_jobs,
                 struct pl_tasks **out, struct pl_reason *why);
/** Call this after pl_triggers_start(). No scheduled job starts while `trust` is in doubt. */
int pl_tasks_start(struct pl_tasks *tasks, uint64_t database_id, struct pl_trusted_clock *trust);
/** Abort running tasks and wait for them. NULL is allowed, and so is a second call. */
void pl_tasks_stop(struct pl_tasks *tasks);
/** The tasks must be stopped, or never have been started. NULL is allowed. */
void pl_tasks_free(struct pl_tasks *tasks);

/** What the tasks need of a set of modules. It is all zero if they have no tasks. */
struct pl_task_modules {
    struct pl_script *script;
    struct pl_job_entry *jobs;
    bool has_deliveries, has_schedule;
};
void pl_task_modules_deinit(struct pl_task_modules *modules);

/** Like pl_triggers_load() and pl_triggers_switch(). `out` must be deinitialized after a failure too. */
int pl_tasks_load(struct pl_tasks *tasks, const struct pl_script *script, struct pl_task_modules *out,
                  struct pl_reason *why);
void pl_tasks_switch(struct pl_tasks *tasks, struct pl_task_modules *modules);

/**
 * Serve RUN_JOB, REPLAY_DEAD_LETTERS or PURGE_DEAD_LETTERS; a request about a `run` trigger is passed on to the
 * triggers. `op` comes back through pl_attachment_return(). Any thread.
 */
void pl_tasks_request(struct pl_tasks *tasks, struct pl_operation *op);

/** Like pl_triggers_turn(), for triggers and tasks together. */
uint64_t pl_tasks_turn(struct pl_tasks *tasks, uint32_t time_ms);
/** As pl_wait_limit_set(). `tasks` may be NULL. */
void pl_tasks_set_wait(struct pl_tasks *tasks, uint32_t wait_ms);

/** Add the jobs to the node's STATS. `tasks` may be NULL. PL_ENOMEM. */
int pl_tasks_stats(struct pl_tasks *tasks, struct cJSON *json);

/** pl_due_calls_stats(), if the table is a schedule. `tasks` may be NULL. */
void pl_tasks_add_table_stats(struct pl_tasks *tasks, const struct pl_table *table, struct pl_span span,
                              struct cJSON *json);

/** pl_jobs_report(). `tasks` may be NULL. */
void pl_tasks_report_jobs(struct pl_tasks *tasks, struct cJSON *report);

/** pl_jobs_replan() and pl_jobs_have_run(). The second also wakes the dispatcher. */
void pl_tasks_replan_jobs(struct pl_tasks *tasks);
bool pl_tasks_have_run_jobs(struct pl_tasks *tasks, int64_t wall_ms);

/** pl_jobs_hold() and pl_jobs_release(). */
bool pl_tasks_hold_jobs(struct pl_tasks *tasks);
void pl_tasks_release_jobs(struct pl_tasks *tasks);

#endif
