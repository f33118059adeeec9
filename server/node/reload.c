/* SPDX-License-Identifier: MIT */
#include "node/internal.h"

#include "base/timed_wait.h"
#include "node/reload_report.h"
#include "node/reload_trials.h"

#include <stdlib.h>

enum { ELECTION_MS_MAX = 3000, ELECTION_STEP_MS = 10 };

/* A reload carries an operation of the node, which has no client. */
struct reload {
    struct pl_node *node;
    struct pl_host *host; /* held; NULL: the node has no replica */
    struct pl_attachment_job job;
    struct pl_driver_job switching; /* to what was read */
    struct pl_operation op;
    struct pl_scripts scripts;
    bool only_checks;
    struct pl_bytes samples;            /* of a check */
    struct pl_buf report;               /* of a check */
    struct pl_reload_warnings warnings; /* of a check */
    pl_node_done_fn done;
    void *state;
};

static void free_reload(struct reload *reload)
{
    pl_operation_deinit(&reload->op);
    pl_scripts_deinit(&reload->scripts);
    pl_reload_warnings_close(&reload->warnings);
    pl_buf_deinit(&reload->report);
    pl_host_release(reload->host);
    free(reload);
}

static void finish_reload(struct pl_attachment_job *job)
{
    struct reload *reload = pl_container_of(job, struct reload, job);
    struct pl_bytes answer = pl_buf_view(&reload->report);

    if (reload->op.reply.rc == 0 && !reload->only_checks)
        pl_host_warn_of_missing_modules(reload->host);
    if (reload->op.reply.rc == PL_ENOTLEADER) {
        pl_node_tell_leader(reload->node, pl_operation_why(&reload->op));
        answer = pl_buf_view(&reload->scripts.packed);
    }
    reload->done(reload->state, reload->op.reply.rc, reload->op.reply.why, answer);
    free_reload(reload);
}

/* On the shard's thread, between two turns. The operation comes back through shard_finished(). */
static void switch_scripts(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct reload *reload = pl_container_of(job, struct reload, switching);
    int rc = pl_reload_trials_check_rules(shard, reload->scripts.script, pl_buf_view(&reload->scripts.packed),
                                          pl_operation_why(&reload->op));

    pl_reload_gate_begin(&reload->host->reload_gate);
    if (rc == 0)
        rc = pl_scripts_install(&reload->scripts, reload->host, shard, &reload->op);
    if (rc == 0)
        return;
    pl_reload_gate_end(&reload->host->reload_gate);
    pl_operation_fail(&reload->op, rc, NULL);
    pl_attachment_post(&reload->job.message);
}

/* On the shard's thread, in place of switch_scripts(). */
static void check_scripts(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct reload *reload = pl_container_of(job, struct reload, switching);
    int rc = pl_reload_report(&reload->scripts, reload->host, shard, &reload->warnings, reload->samples,
                              &reload->report, pl_operation_why(&reload->op));

    if (rc != 0)
        pl_operation_fail(&reload->op, rc, NULL);
    pl_attachment_post(&reload->job.message);
}

static int read_directory(struct reload *reload)
{
    const char *path = reload->node->options.settings.scripts;

    if (path == NULL)
        return pl_operation_refuse(
            &reload->op, PL_EINVALID, "there is no scripts directory to load from%s",
            reload->node->options.cluster == NULL ? "" : ": ask a node that was started with --scripts");
    return pl_scripts_read(&reload->scripts, path, pl_operation_why(&reload->op));
}

/*
 * When no node can load the catalog's modules there is no leader to send new ones to. The lead goes round then, and this node
 * stores them when it has it.
 */
static void wait_for_election(struct pl_replica *replica)
{
    for (int ms = 0; ms < ELECTION_MS_MAX; ms += ELECTION_STEP_MS) {
        struct pl_shard_stats stats = pl_driver_stats(replica->driver);

        if (!stats.lacks_modules ||
            (stats.leader == replica->member_id && stats.applied_entry == stats.last_entry))
            return;
        nanosleep(&(struct timespec){ .tv_nsec = ELECTION_STEP_MS * PL_MS_NS }, NULL);
    }
}

/* A check leaves the node's settings and its log as they are. */
static int begin_check(struct reload *reload)
{
    struct pl_scripts *scripts = &reload->scripts;
    const struct pl_node *node = reload->node;
    int rc = pl_scripts_read_settings(scripts, node, pl_operation_why(&reload->op));

    if (rc == 0)
        rc = pl_reload_warnings_open(&reload->warnings, node->options.clock,
                                     scripts->settings != NULL ? scripts->settings : node->script_settings);
    scripts->log = reload->warnings.script_log;
    return rc;
}

static void run_reload(struct pl_attachment_job *job)
{
    struct reload *reload = pl_container_of(job, struct reload, job);
    struct pl_node *node = reload->node;
    int rc;

    pthread_mutex_lock(&node->reloading);
    rc = reload->scripts.packed.len > 0 ? 0 : read_directory(reload);
    if (rc == 0)
        rc = reload->only_checks ? begin_check(reload)
                                 : pl_node_read_script_settings(node, pl_operation_why(&reload->op));
    if (rc == 0 && reload->host == NULL)
        rc = PL_ENOTLEADER; /* the leader checks them */
    if (rc == 0)
        rc = pl_scripts_load(&reload->scripts, reload->host, pl_operation_why(&reload->op));
    if (rc == 0) {
        wait_for_election(reload->host->replica);
        pl_driver_run(reload->host->replica->driver, &reload->switching);
    } else {
        pl_operation_fail(&reload->op, rc, NULL);
        pl_attachment_post(&reload->job.message);
    }
    pthread_mutex_unlock(&node->reloading);
}

static int start_reload(struct pl_attachment *attachment, struct pl_bytes modules, bool only_checks,
                        struct pl_bytes samples, pl_node_done_fn done, void *state)
{
    struct reload *reload = calloc(1, sizeof *reload);
    int rc;

    if (reload == NULL)
        return PL_ENOMEM;
    reload->node = pl_attachment_node(attachment);
    reload->host = pl_host_hold(reload->node);
    reload->job.body = run_reload;
    reload->job.done = finish_reload;
    reload->only_checks = only_checks;
    reload->switching.body = only_checks ? check_scripts : switch_scripts;
    reload->samples = samples;
    reload->done = done;
    reload->state = state;
    pl_operation_init(&reload->op, PL_OP_ALTER);
    reload->op.owner = &reload->job.message; /* and no origin: shard_finished() recognises it by that */
    pl_buf_append_bytes(&reload->scripts.packed, modules);
    rc = pl_buf_status(&reload->scripts.packed);
    if (rc == 0)
        rc = pl_attachment_start_job(attachment, &reload->job);
    if (rc != 0)
        free_reload(reload);
    return rc;
}

int pl_node_reload(struct pl_attachment *attachment, struct pl_bytes modules, pl_node_done_fn done,
                   void *state)
{
    return start_reload(attachment, modules, false, pl_bytes(NULL, 0), done, state);
}

int pl_node_check_reload(struct pl_attachment *attachment, struct pl_bytes modules, struct pl_bytes samples,
                         pl_node_done_fn done, void *state)
{
    return start_reload(attachment, modules, true, samples, done, state);
}
