/* SPDX-License-Identifier: MIT */
#include "node/internal.h"

#include "node/backup/snapshot_sum.h"
#include "node/backup/verification.h"

#include <semaphore.h>
#include <stdlib.h>

/* ---- one replica -------------------------------------------------------------------------------------- */

struct moment {
    struct pl_host *host;
    struct pl_driver_job standing; /* still */
    struct pl_shard_checkpoint_hook hook;
    struct pl_state *flushed; /* the store without what is in memory; NULL: nobody writes to the node's own */
    struct pl_verification verification;
    int rc;
    sem_t ready;
};

/* On the shard's thread: copy the counters and the tables as of the moment that is about to be flushed. */
static void take_counters(struct pl_shard *shard, struct pl_shard_checkpoint_hook *hook)
{
    struct moment *moment = pl_container_of(hook, struct moment, hook);

    (void)shard;
    moment->rc = pl_verification_copy(&moment->verification, moment->host->replica);
}

/* On the shard's thread: the store holds just that moment now, or nobody writes to it. */
static void take_snapshot(struct pl_shard *shard, struct pl_shard_checkpoint_hook *hook, int rc)
{
    struct moment *moment = pl_container_of(hook, struct moment, hook);

    (void)shard;
    if (rc == 0)
        rc = moment->rc;
    moment->rc = rc != 0 ? rc : pl_snapshot_renew(moment->verification.verify.snapshot);
    sem_post(&moment->ready);
}

static void stand_still(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct moment *moment = pl_container_of(job, struct moment, standing);

    moment->hook.frozen = take_counters;
    moment->hook.flushed = take_snapshot;
    if (moment->flushed == NULL) {
        take_counters(shard, &moment->hook);
        take_snapshot(shard, &moment->hook, 0);
    } else {
        pl_shard_on_checkpoint(shard, &moment->hook);
    }
}

static int wait_for_moment(struct moment *moment)
{
    struct pl_replica *replica = moment->host->replica;
    bool is_at_rest = moment->host->node->options.no_background_work;
    int rc = is_at_rest ? 0 : pl_state_new(replica->store, 0, 0, &moment->flushed);

    if (rc == 0)
        rc = pl_snapshot_open(is_at_rest ? replica->state : moment->flushed,
                              &moment->verification.verify.snapshot);
    if (rc != 0)
        return rc;
    pl_driver_run(replica->driver, &moment->standing);
    while (sem_wait(&moment->ready) != 0)
        continue;
    return moment->rc;
}

static int check_replica(struct pl_host *host, bool needs_all, struct pl_buf *report)
{
    struct moment moment = { .host = host, .standing.body = stand_still };
    int rc;

    sem_init(&moment.ready, 0, 0);
    rc = wait_for_moment(&moment);
    if (rc == 0)
        rc = pl_verification_run(&moment.verification, host->replica, needs_all, report);
    pl_verification_deinit(&moment.verification);
    pl_state_free(moment.flushed);
    sem_destroy(&moment.ready);
    return rc;
}

/* ---- the node ----------------------------------------------------------------------------------------- */

struct check {
    struct pl_host *hosts[PL_RING_HELD_MAX]; /* held */
    uint32_t host_count;
    bool is_summed; /* a directory at rest, of a ring with several groups */
    struct pl_attachment_job job;
    struct pl_buf report;
    int rc;
    pl_node_report_fn done;
    void *state;
};

/* A part of a copy need not agree with itself. */
static int check_all_replicas(struct check *check)
{
    struct pl_buf report = { 0 };
    int rc = 0;

    for (uint32_t i = 0; i < check->host_count && rc == 0; i++) {
        struct pl_host *host = check->hosts[i];

        if (!pl_driver_stats(host->replica->driver).whole)
            continue;
        pl_buf_clear(&report);
        rc = check_replica(host, false, &report);
        if (rc == 0)
            rc = pl_snapshot_sum_report(&check->report, host->group, pl_buf_view(&report));
    }
    pl_buf_deinit(&report);
    return rc == 0 && check->report.len == 0 ? PL_ENOTLEADER : rc;
}

static void run_check(struct pl_attachment_job *job)
{
    struct check *check = pl_container_of(job, struct check, job);

    check->rc = check->is_summed ? PL_EMOVED : check_replica(check->hosts[0], true, &check->report);
    if (check->rc == PL_EMOVED && check->hosts[0]->node->options.no_background_work)
        check->rc = check_all_replicas(check);
    pl_attachment_post(&check->job.message);
}

static void free_check(struct check *check)
{
    while (check->host_count > 0)
        pl_host_release(check->hosts[--check->host_count]);
    pl_buf_deinit(&check->report);
    free(check);
}

static void finish_check(struct pl_attachment_job *job)
{
    struct check *check = pl_container_of(job, struct check, job);

    check->done(check->state, check->rc, check->rc == 0 ? pl_buf_view(&check->report) : pl_str(""));
    free_check(check);
}

int pl_node_check(struct pl_attachment *attachment, pl_node_report_fn done, void *state)
{
    struct pl_node *node = pl_attachment_node(attachment);
    struct check *check = malloc(sizeof *check);
    int rc;

    if (check == NULL)
        return PL_ENOMEM;
    *check =
        (struct check){ .job = { .body = run_check, .done = finish_check }, .done = done, .state = state };
    if (node->options.no_background_work) {
        check->host_count = pl_host_hold_all(node, check->hosts);
        check->is_summed = check->host_count > 1 || atomic_load(&node->routing.is_spread);
    } else {
        check->hosts[0] = pl_host_hold(node);
        check->host_count = check->hosts[0] != NULL;
    }
    rc = check->host_count == 0 ? PL_ENOTLEADER : pl_attachment_start_job(attachment, &check->job);
    if (rc != 0)
        free_check(check);
    return rc;
}
