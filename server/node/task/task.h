/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_TASK_TASK_H
#define PL_NODE_TASK_TASK_H

#include "base/settings.h"
#include "engine/script/library/run_context.h"
#include "engine/script/script.h"
#include "node/procedure/executor.h"
#include "node/task/http_client.h"

/**
 * A task is a Lua function that may use the network: a trigger's `deliver`, or a job. It is not a transaction.
 * Each of its database requests commits by itself, and it runs at least once.
 *
 *     pl_task_begin ─▸ the function, with `db` and `http` ─▸ pl_task_end
 *
 * A worker has one struct pl_task and uses it for every run. It must outlive the worker's Lua state.
 */
struct pl_task_options {
    const struct pl_engine_settings *settings;
    struct pl_executor *executor;
    const struct pl_http_sender *http; /* NULL: the network */
    struct pl_errands *errands;
    struct pl_clock clock;
    uint64_t database_id; /* the same on all nodes of a cluster */
    /** 0 while the task may continue; PL_ENOTLEADER once this node is deposed; PL_ECLOSED during shutdown. */
    int (*check)(void *state);
    /** Wait until a majority has confirmed that this node leads. PL_ENOTLEADER. May be NULL. */
    int (*confirm)(void *state);
    /** True if the running code is from before a migration of a table that `request` names. May be NULL. */
    bool (*is_outdated)(void *state, struct pl_operation *request);
    void *state;
};

enum pl_task_stop { PL_TASK_GOES_ON, PL_TASK_STOP_REQUESTED, PL_TASK_STOP_REMOVED };

struct pl_task {
    struct pl_task_options options;
    struct pl_http_client client;
    struct pl_db_callbacks db; /* these two make the function's arguments */
    struct pl_script_http http;
    struct pl_run_context context;
    _Atomic int
        stop; /* enum pl_task_stop. Any thread may set it to abort a job, and resets it after the run */

    /* The current run. */
    uint8_t cascade_depth;
    uint64_t deadline_ns;
    int request_error; /* the result of the latest database request */
    bool met_backfill; /* that request failed because its index is not ready */
    bool aborted;      /* the run makes no more requests, and fails with `failure` and `why` */
    int failure;
    struct pl_reason why;
    int raised_failure; /* of the last db:call that has raised its error in Lua; 0: none has */
    struct pl_reason raised;
};

/** `task` must not move afterwards. What the options point to must outlive it. */
void pl_task_init(struct pl_task *task, const struct pl_task_options *options);
void pl_task_deinit(struct pl_task *task);

/** Start a run whose writes have `cascade_depth`. Returns pl_task_check(). */
int pl_task_begin(struct pl_task *task, uint8_t cascade_depth);

/** 0 if the run may make another request, else the reason for which it is aborted. */
int pl_task_check(struct pl_task *task);

/** The same before an HTTP request. That passes through no log, so only a confirmation keeps a deposed leader from sending it. */
int pl_task_check_before_sending(struct pl_task *task);

/** Finish a run whose function returned `rc`. Returns the run's result, and may replace `why`. */
int pl_task_end(struct pl_task *task, int rc, struct pl_reason *why);

/** True for the result of a run that a failover, a shutdown, a migration or an unreachable partition ended. It does not count as a failure. */
bool pl_task_is_interrupted(int rc);

#endif
