/* SPDX-License-Identifier: MIT */
#include "node/internal.h"

#include "base/fields.h"
#include "base/timed_wait.h"
#include "engine/script/modules/pack.h"
#include "engine/shard/former_modules.h"
#include "node/reload_report.h"
#include "node/reload_trials.h"
#include "node/script_folder.h"

#include <stdlib.h>

enum { ELECTION_MS_MAX = 3000, ELECTION_STEP_MS = 10 };

/*
 * A set that is sent to a leader of 0.8.0 or later may follow the history of its files. No packed set begins like that:
 *
 *     ff ▸ modified_ms u64 ▸ previous_hash u64 ▸ the packed set
 */
enum { WITH_HISTORY = 0xFF };

/* A reload carries an operation of the node, which has no client. */
struct reload {
    struct pl_node *node;
    struct pl_host *host; /* held; NULL: the node has no replica */
    struct pl_attachment_job job;
    struct pl_driver_job switching; /* to what was read */
    struct pl_operation op;
    struct pl_scripts scripts;
    bool only_checks, is_forced;
    bool has_history; /* the set comes from files that may be outdated */
    struct pl_files_history files;
    uint64_t read_hash;                 /* of the set, if this node has read it; else 0 */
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

/* A spare does not know which features are enabled, so the releases of the other nodes decide. */
static struct pl_bytes pack_for_leader(struct reload *reload)
{
    const struct pl_node_roster *roster = &reload->node->cluster.roster;
    struct pl_buf *out = &reload->report;

    if (!reload->has_history || roster->all_support == NULL ||
        !roster->all_support(roster->state, PL_FEATURE_RELEASE_8))
        return pl_buf_view(&reload->scripts.packed);
    pl_buf_clear(out);
    pl_fields_put(out, WITH_HISTORY, 1);
    pl_fields_put(out, (uint64_t)reload->files.modified_ms, 8);
    pl_fields_put(out, reload->files.previous_hash, 8);
    pl_buf_append_bytes(out, pl_buf_view(&reload->scripts.packed));
    if (pl_buf_status(out) != 0)
        pl_operation_fail(&reload->op, PL_ENOMEM, NULL);
    return pl_buf_view(out);
}

static struct pl_bytes take_history(struct reload *reload, struct pl_bytes modules)
{
    struct pl_fields in = { .rest = modules };

    if (pl_fields_take(&in, 1, UINT8_MAX) != WITH_HISTORY)
        return modules;
    reload->files.modified_ms = (int64_t)pl_fields_take_u64(&in);
    reload->files.previous_hash = pl_fields_take_u64(&in);
    reload->has_history = !in.failed && in.rest.len > 0;
    return reload->has_history ? in.rest : modules;
}

static int check_files(struct pl_shard *shard, struct reload *reload)
{
    return reload->has_history ? pl_shard_check_files(shard, pl_buf_view(&reload->scripts.packed),
                                                      reload->files, pl_operation_why(&reload->op))
                               : 0;
}

static void finish_reload(struct pl_attachment_job *job)
{
    struct reload *reload = pl_container_of(job, struct reload, job);
    struct pl_bytes answer = pl_buf_view(&reload->report);

    if (reload->op.reply.rc == 0 && !reload->only_checks) {
        pl_host_warn_of_missing_modules(reload->host);
        atomic_store(&reload->node->reloaded_ms, pl_clock_wall_ms(&reload->node->options.clock));
    }
    if (reload->op.reply.rc == PL_ENOTLEADER) {
        pl_node_tell_leader(reload->node, pl_operation_why(&reload->op));
        answer = pack_for_leader(reload);
    }
    if (reload->read_hash != 0 && !reload->only_checks &&
        (reload->op.reply.rc == 0 || reload->op.reply.rc == PL_ENOTLEADER))
        atomic_store(&reload->node->files_hash, reload->read_hash);
    reload->done(reload->state, reload->op.reply.rc, reload->op.reply.why, answer);
    free_reload(reload);
}

/* On the shard's thread, between two turns. The operation comes back through shard_finished(). */
static void switch_scripts(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct reload *reload = pl_container_of(job, struct reload, switching);
    int rc = check_files(shard, reload);

    if (rc == 0)
        rc = pl_reload_trials_check_rules(shard, reload->scripts.script, pl_buf_view(&reload->scripts.packed),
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
    int rc = check_files(shard, reload);

    if (rc == 0)
        rc = pl_reload_report(&reload->scripts, reload->host, shard, &reload->warnings, reload->samples,
                              &reload->report, pl_operation_why(&reload->op));
    if (rc != 0)
        pl_operation_fail(&reload->op, rc, NULL);
    pl_attachment_post(&reload->job.message);
}

static int read_directory(struct reload *reload)
{
    const char *path = reload->node->options.settings.scripts;
    int rc;

    if (path == NULL)
        return pl_operation_refuse(
            &reload->op, PL_EINVALID, "there is no scripts directory to load from%s",
            reload->node->options.cluster == NULL ? "" : ": ask a node that was started with --scripts");
    rc = pl_scripts_read(&reload->scripts, path, pl_operation_why(&reload->op));
    if (rc != 0 || reload->node->options.cluster == NULL)
        return rc;
    reload->read_hash = pl_pack_hash(pl_buf_view(&reload->scripts.packed));
    reload->has_history = !reload->is_forced;
    reload->files =
        (struct pl_files_history){ pl_script_folder_modified_ms(path, pl_buf_view(&reload->scripts.packed)),
                                   atomic_load(&reload->node->files_hash) };
    return 0;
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
    if (rc == 0 && reload->host != NULL)
        rc = pl_scripts_load(&reload->scripts, reload->host, pl_operation_why(&reload->op));
    if (rc == 0 && !reload->only_checks && node->options.reload_more != NULL)
        rc = node->options.reload_more(node->options.reload_state, pl_operation_why(&reload->op));
    if (rc == 0 && reload->host == NULL)
        rc = PL_ENOTLEADER; /* the leader checks them */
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
                        bool is_forced, struct pl_bytes samples, pl_node_done_fn done, void *state)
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
    reload->is_forced = is_forced;
    reload->switching.body = only_checks ? check_scripts : switch_scripts;
    reload->samples = samples;
    reload->done = done;
    reload->state = state;
    pl_operation_init(&reload->op, PL_OP_ALTER);
    reload->op.owner = &reload->job.message; /* and no origin: shard_finished() recognises it by that */
    pl_buf_append_bytes(&reload->scripts.packed, take_history(reload, modules));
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
    return start_reload(attachment, modules, false, false, pl_bytes(NULL, 0), done, state);
}

int pl_node_force_reload(struct pl_attachment *attachment, struct pl_bytes modules, pl_node_done_fn done,
                         void *state)
{
    return start_reload(attachment, modules, false, true, pl_bytes(NULL, 0), done, state);
}

int pl_node_check_reload(struct pl_attachment *attachment, struct pl_bytes modules, struct pl_bytes samples,
                         pl_node_done_fn done, void *state)
{
    return start_reload(attachment, modules, true, false, samples, done, state);
}
