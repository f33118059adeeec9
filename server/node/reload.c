/* SPDX-License-Identifier: MIT */
#include "node/internal.h"

#include <stdlib.h>

/* A reload carries an operation of the node, which has no client. */
struct reload {
    struct pl_node *node;
    struct pl_attachment_job job;
    struct pl_driver_job switching; /* to what was read */
    struct pl_operation op;
    struct pl_scripts scripts;
    struct pl_trigger_scripts trigger_scripts;
    pl_node_done_fn done;
    void *state;
};

static void finish_reload(struct pl_attachment_job *job)
{
    struct reload *reload = pl_container_of(job, struct reload, job);

    if (reload->op.reply.rc == 0)
        pl_node_warn_of_missing_modules(reload->node);
    reload->done(reload->state, reload->op.reply.rc, reload->op.reply.why, pl_bytes(NULL, 0));
    pl_operation_deinit(&reload->op);
    pl_scripts_deinit(&reload->scripts);
    pl_trigger_scripts_deinit(&reload->trigger_scripts);
    free(reload);
}

static void remember_tables(struct reload *reload)
{
    struct pl_node *node = reload->node;
    struct pl_buf before;

    pthread_mutex_lock(&node->lock);
    before = node->defined;
    node->defined = reload->scripts.tables;
    pthread_mutex_unlock(&node->lock);
    reload->scripts.tables = before;
}

/* On the shard's thread, between two turns. The operation comes back through shard_finished(). */
static void switch_scripts(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct reload *reload = pl_container_of(job, struct reload, switching);
    int rc = pl_shard_load(shard, reload->scripts.script, reload->scripts.hashes, &reload->op);

    if (rc == 0) {
        reload->scripts.script = NULL; /* the shard's now */
        remember_tables(reload);
        pl_triggers_switch(reload->node->triggers, &reload->trigger_scripts);
        return;
    }
    if (rc == PL_ENOTLEADER)
        pl_node_tell_leader(reload->node, pl_operation_why(&reload->op));
    pl_operation_fail(&reload->op, rc, NULL);
    pl_attachment_post(&reload->job.message);
}

static void run_reload(struct pl_attachment_job *job)
{
    struct reload *reload = pl_container_of(job, struct reload, job);
    struct pl_node *node = reload->node;
    struct pl_script_limits limits = pl_node_limits(node);
    int rc = PL_EINVALID;

    pthread_mutex_lock(&node->reloading);
    if (node->options.settings.scripts == NULL)
        pl_operation_refuse(&reload->op, rc, "there is no scripts directory to load from");
    else
        rc = pl_scripts_load(node->options.settings.scripts, &limits, node->options.clock, node->script_log,
                             &reload->scripts, pl_operation_why(&reload->op));
    if (rc == 0)
        rc = pl_triggers_load(node->triggers, reload->scripts.script, &reload->trigger_scripts,
                              pl_operation_why(&reload->op));
    if (rc == 0) {
        pl_driver_run(node->driver, &reload->switching);
    } else {
        pl_operation_fail(&reload->op, rc, NULL);
        pl_attachment_post(&reload->job.message);
    }
    pthread_mutex_unlock(&node->reloading);
}

int pl_node_reload(struct pl_attachment *attachment, struct pl_bytes modules, pl_node_done_fn done,
                   void *state)
{
    struct reload *reload = calloc(1, sizeof *reload);
    int rc;

    (void)modules;
    if (reload == NULL)
        return PL_ENOMEM;
    reload->node = pl_attachment_node(attachment);
    reload->job.body = run_reload;
    reload->job.done = finish_reload;
    reload->switching.body = switch_scripts;
    reload->done = done;
    reload->state = state;
    pl_operation_init(&reload->op, PL_OP_ALTER);
    reload->op.owner = &reload->job.message; /* and no origin: shard_finished() recognises it by that */
    rc = pl_attachment_start_job(attachment, &reload->job);
    if (rc != 0)
        free(reload);
    return rc;
}
