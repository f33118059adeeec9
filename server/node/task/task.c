/* SPDX-License-Identifier: MIT */
#include "node/task/task.h"

#include "base/timed_wait.h"
#include "engine/execute/commit.h"
#include "engine/execute/prepare.h"
#include "engine/script/diagnostics/sentence.h"
#include "node/procedure/migrated.h"
#include "node/task/bind_http.h"
#include "node/task/errands.h"

#include <stdio.h>

bool pl_task_is_interrupted(int rc)
{
    return rc == PL_ENOTLEADER || rc == PL_EUNSURE || rc == PL_ECLOSED || rc == PL_EMOVED;
}

static void note_interruption(struct pl_task *task, int rc)
{
    if (!pl_task_is_interrupted(rc))
        return;
    task->aborted = true;
    task->failure = pl_reason_set(&task->why, rc, "%s", pl_error_sentence(rc));
}

int pl_task_check(struct pl_task *task)
{
    int stop = task->stop;

    note_interruption(task, task->options.check(task->options.state));
    if (stop != PL_TASK_GOES_ON && !task->aborted) {
        task->aborted = true;
        task->failure =
            pl_reason_set(&task->why, PL_ESCRIPT, "the job was stopped %s; part of it may have run",
                          stop == PL_TASK_STOP_REMOVED ? "because a reload removed it" : "on request");
    }
    return task->failure;
}

int pl_task_check_before_sending(struct pl_task *task)
{
    if (!task->aborted && task->options.confirm != NULL)
        note_interruption(task, task->options.confirm(task->options.state));
    return pl_task_check(task);
}

/* ---- the function's requests ------------------------------------------------------------------------ */

/* A cancelled transaction has its cause only in the reply of one of its writes. */
static int cause_of(const struct pl_operation *op, int rc)
{
    return rc == PL_ECANCELLED ? pl_commit_find_refused(op, rc)->reply.rc : rc;
}

/* The function never sees a failover, which it could mistake for a missing item or a failed condition. */
static int run_request(void *state, struct pl_operation *op, struct pl_call_site site)
{
    struct pl_task *task = state;

    (void)site;
    /* Old code would misread the items, and write ones that no migration changes. Its run is repeated with the new code. */
    if (task->options.is_outdated != NULL && task->options.is_outdated(task->options.state, op))
        note_interruption(task, PL_ECLOSED);
    if (pl_task_check(task) != 0)
        return pl_operation_fail(op, task->failure, &task->why);
    pl_request_set_actor(op, PL_ACTOR_TRIGGER, task->cascade_depth);
    pl_migrate_and_run(task->options.executor, op);
    task->met_backfill = pl_prepare_met_backfill(op, op->reply.rc);
    if (op->reply.rc == 0 && op->reply.unprocessed > 0)
        op->reply.rc = PL_ETHROUGHPUT; /* the rest of the batch would be lost, or look absent */
    task->request_error = cause_of(op, op->reply.rc);
    note_interruption(task, task->request_error);
    return op->reply.rc;
}

/* The function may not look at the result of this write, so the run fails rather than lose it. */
static void refuse_run(void *state, const struct pl_operation *op, int rc, struct pl_call_site site)
{
    struct pl_task *task = state;

    if (task->aborted)
        return;
    task->aborted = true;
    task->failure = pl_commit_explain(pl_commit_find_refused(op, rc), site, cause_of(op, rc), &task->why);
    if (task->failure == PL_ENOTFOUND)
        task->failure =
            PL_ESCRIPT; /* an unknown procedure. To a trigger, the code means that it was removed */
}

/* The function could mistake any other error for an absent item or a failed condition, and drop its work. */
static void note_error(void *state, const struct pl_operation *op, int rc, struct pl_call_site site)
{
    int cause = cause_of(op, rc);

    if (cause != PL_ECONDITION && cause != PL_EREJECTED)
        refuse_run(state, op, rc, site);
}

/* The procedure has certainly written nothing, and a retry of the run would meet the same error. */
static bool would_fail_again(const struct pl_operation *call, int rc)
{
    if (rc == PL_ESCRIPT)
        return !pl_sentence_is_of_passing_failure(pl_reason_text(call->reply.why, rc));
    if (rc == PL_EINVALID)
        return !pl_prepare_call_met_backfill(call, rc);
    return rc == PL_ELIMIT || rc == PL_ECOLLECTION || rc == PL_ECONDITION;
}

static const char *offer_error(void *state, const struct pl_operation *call, int rc, struct pl_call_site site)
{
    struct pl_task *task = state;
    char function[PL_ROUTINE_NAME_MAX + 16];

    if (task->aborted || !would_fail_again(call, rc))
        return NULL;
    task->raised_failure = pl_commit_explain(call, site, rc, &task->raised);
    snprintf(function, sizeof function, "procedures.%.*s",
             (int)pl_bytes_shortened(call->asked.procedure, PL_ROUTINE_NAME_MAX).len,
             call->asked.procedure.data);
    pl_script_log_failure(task->options.executor->script_log, PL_LOG_WARN, "a task's call failed", pl_str(""),
                          pl_str(function), task->raised.text);
    return task->raised.text;
}

/* The sandbox may have added a hint to the message. */
static bool has_left_uncaught(const struct pl_task *task, int rc, const struct pl_reason *why)
{
    return rc == PL_ESCRIPT && task->raised_failure != 0 &&
           pl_bytes_has_prefix(pl_str(why->text), pl_str(task->raised.text));
}

static const struct pl_tables *newest_tables(void *state)
{
    struct pl_task *task = state;

    return task->options.executor->tables(task->options.executor);
}

static bool is_cancelled(void *task)
{
    return pl_task_check(task) != 0;
}

static bool run_errand(struct pl_run_context *context, struct pl_errand *errand)
{
    struct pl_task *task = pl_container_of(context, struct pl_task, context);

    pl_errands_run(task->options.errands, errand, is_cancelled, task);
    return pl_task_check(task) == 0;
}

/* ---- runs ------------------------------------------------------------------------------------------- */

void pl_task_init(struct pl_task *task, const struct pl_task_options *options)
{
    *task = (struct pl_task){
        .options = *options,
        .client = { .hosts = options->settings->script_hosts,
                    .ca_file = options->settings->script_ca,
                    .proxy = options->settings->script_proxy,
                    .sender = options->http,
                    .is_cancelled = is_cancelled,
                    .state = task },
        .db = { .run = run_request,
                .refused = refuse_run,
                .failed = note_error,
                .call_failed = offer_error,
                .tables = newest_tables,
                .state = task,
                .context = &task->context,
                .aborted = &task->aborted },
        .context.run_errand = run_errand,
        .http = { .push = pl_bind_http_push, .state = task },
    };
}

void pl_task_deinit(struct pl_task *task)
{
    pl_http_client_deinit(&task->client);
}

int pl_task_begin(struct pl_task *task, uint8_t cascade_depth)
{
    task->cascade_depth = cascade_depth;
    task->deadline_ns =
        pl_clock_monotonic_ns(&task->options.clock) + task->options.settings->task_time_ms * PL_MS_NS;
    task->request_error = task->failure = task->raised_failure = 0;
    task->aborted = task->met_backfill = false;
    task->http.error.text[0] = '\0';
    return pl_task_check(task);
}

int pl_task_end(struct pl_task *task, int rc, struct pl_reason *why)
{
    pl_http_client_reset(&task->client);
    if (rc != 0)
        pl_task_check(task); /* a shutdown ends a function by way of its time limit */
    if (!task->aborted)
        return has_left_uncaught(task, rc, why)
                   ? pl_reason_set(why, task->raised_failure, "%s", task->raised.text)
                   : rc;
    *why = task->why;
    return task->failure;
}
