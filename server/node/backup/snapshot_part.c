/* SPDX-License-Identifier: MIT */
#include "node/backup/snapshot_part.h"

#include "engine/shard/backup/backup.h"
#include "node/backup/backup_pace.h"
#include "node/backup/verification.h"
#include "node/internal.h"

#include <semaphore.h>
#include <stdlib.h>

struct pl_snapshot_part {
    struct pl_host *host; /* held */
    atomic_uint *count;   /* of its replica's snapshots */
    struct pl_attachment *attachment;
    bool is_whole, is_check, has_lag;
    struct pl_buf table;
    pl_node_backup_fn done;
    void *state;

    enum pl_part_step step, due;
    struct pl_attachment_job job;
    struct pl_driver_job visit;
    sem_t visited;
    struct pl_shard_barrier barrier;
    bool has_blocked; /* and not unblocked yet */
    struct pl_node_backup_row row;

    struct pl_verification verification;
    struct pl_backup *backup; /* NULL after the snapshot: there is no such table */
    struct pl_buf manifest;
    struct pl_backup_pace pace;
};

/* ---- on the shard's thread ---------------------------------------------------------------------------- */

static int pin_for_check(struct pl_snapshot_part *part, const struct pl_shard *shard)
{
    struct pl_snapshot **snapshot = &part->verification.verify.snapshot;
    int rc = pl_snapshot_open(part->host->replica->state, snapshot);

    if (rc == 0)
        rc = pl_snapshot_renew(*snapshot);
    if (rc != 0)
        return rc;
    pl_snapshot_pin(*snapshot);
    part->verification.verify.sums = part->has_lag ? NULL : &part->verification.sums;
    part->verification.verify.has_narrow_sums = (pl_shard_stats(shard).features & PL_FEATURE_RELEASE_8) == 0;
    return pl_verification_copy(&part->verification, part->host->replica);
}

/* A missing table is reported only with the summary, when the catalog is known to be the newest. */
static int take_snapshot(struct pl_snapshot_part *part, struct pl_shard *shard)
{
    struct pl_backup_plan plan = { .table = pl_buf_view(&part->table), .rebuilds_indexes = part->has_lag };
    int rc = pl_shard_write_claim(shard, &part->row.json);

    if (rc == 0 && part->is_check)
        return pin_for_check(part, shard);
    if (rc == 0)
        rc = pl_backup_open_part(shard, &plan, &part->manifest, &part->backup, &part->row.why);
    return rc == PL_ENOTABLE ? 0 : rc;
}

static int explain(struct pl_snapshot_part *part, int barrier_rc)
{
    if (barrier_rc == PL_ECLOSED)
        return pl_reason_set(&part->row.why, barrier_rc,
                             "it had to let its writes go on before all groups were ready");
    return barrier_rc == PL_EINUSE
               ? pl_reason_set(&part->row.why, barrier_rc, "its tables have changed meanwhile")
               : barrier_rc;
}

static void end_visit(struct pl_snapshot_part *part, int rc)
{
    part->row.rc = rc;
    sem_post(&part->visited);
}

static void ready(struct pl_shard *shard, struct pl_shard_barrier *barrier, int rc)
{
    struct pl_snapshot_part *part = pl_container_of(barrier, struct pl_snapshot_part, barrier);

    (void)shard;
    if (part->step == PL_PART_CATCH_UP)
        pl_buf_append_byte(&part->row.json, barrier->is_lagging);
    end_visit(part, rc != 0 ? explain(part, rc) : pl_buf_status(&part->row.json));
}

static void end_barrier(struct pl_snapshot_part *part, struct pl_shard *shard)
{
    part->has_blocked = false;
    pl_shard_end_barrier(shard, &part->barrier);
}

static void catch_up(struct pl_snapshot_part *part)
{
    int rc = pl_shard_catch_up(&part->barrier);

    if (rc != 0)
        end_visit(part, explain(part, rc));
}

static bool leads(const struct pl_replica *replica)
{
    return replica->lead == NULL || pl_lead_term(replica->lead) != 0;
}

static void visit_shard(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct pl_snapshot_part *part = pl_container_of(job, struct pl_snapshot_part, visit);

    if (part->step == PL_PART_UNBLOCK)
        end_barrier(part, shard);
    else if (!leads(part->host->replica))
        end_visit(part, PL_ENOTLEADER);
    else if (part->step == PL_PART_PROBE)
        end_visit(part, pl_shard_write_claim(shard, &part->row.json));
    else if (part->step == PL_PART_CATCH_UP)
        catch_up(part);
    else if (part->step == PL_PART_SNAPSHOT)
        end_visit(part, take_snapshot(part, shard));
    else if (pl_shard_block(shard, &part->barrier) == 0)
        part->has_blocked = true;
    else
        end_visit(part, PL_ENOTLEADER);
}

/* ---- on a worker -------------------------------------------------------------------------------------- */

static int wait_for_shard(struct pl_snapshot_part *part)
{
    pl_driver_run(part->host->replica->driver, &part->visit);
    while (sem_wait(&part->visited) != 0)
        continue;
    return part->row.rc;
}

static int summarize(struct pl_snapshot_part *part)
{
    part->row.last = part->is_check;
    if (part->is_check)
        return pl_verification_run(&part->verification, part->host->replica, false, &part->row.json);
    if (part->backup == NULL)
        return PL_ENOTABLE;
    pl_buf_append_bytes(&part->row.json, pl_buf_view(&part->manifest));
    pl_buf_deinit(&part->manifest);
    return pl_buf_status(&part->row.json);
}

static int read_on(struct pl_snapshot_part *part)
{
    int rc = pl_backup_pace_begin(&part->pace, part->host->replica, &part->row.why);

    if (rc == 0 && part->step == PL_PART_READ)
        rc = pl_backup_read_part(part->backup, &part->row.json, &part->row.last);
    pl_backup_pace_end(&part->pace);
    return rc;
}

static void run_step(struct pl_attachment_job *job)
{
    struct pl_snapshot_part *part = pl_container_of(job, struct pl_snapshot_part, job);

    pl_buf_clear(&part->row.json);
    if (part->step < PL_PART_SUMMARY)
        part->row.rc = wait_for_shard(part);
    else
        part->row.rc = part->step == PL_PART_SUMMARY ? summarize(part) : read_on(part);
    pl_attachment_post(&job->message);
}

/* ---- on the attachment's thread ----------------------------------------------------------------------- */

static void deliver_row(struct pl_attachment_job *job)
{
    struct pl_snapshot_part *part = pl_container_of(job, struct pl_snapshot_part, job);

    part->due = part->step < PL_PART_READ ? part->step + 1 : PL_PART_READ;
    part->done(part->state, &part->row);
}

static void free_part(struct pl_snapshot_part *part)
{
    sem_destroy(&part->visited);
    pl_buf_deinit(&part->table);
    pl_buf_deinit(&part->manifest);
    pl_buf_deinit(&part->row.json);
    free(part);
}

int pl_snapshot_part_open(struct pl_attachment *attachment, const struct pl_part_options *options,
                          pl_node_backup_fn done, void *state, struct pl_snapshot_part **out)
{
    struct pl_host *host = pl_host_hold_group(pl_attachment_node(attachment), options->group);
    struct pl_snapshot_part *part = host == NULL ? NULL : malloc(sizeof *part);
    int rc;

    if (part == NULL) {
        pl_host_release(host);
        return host == NULL ? PL_ENOTLEADER : PL_ENOMEM;
    }
    *part = (struct pl_snapshot_part){ .host = host,
                                       .attachment = attachment,
                                       .is_whole = options->table.len == 0,
                                       .is_check = options->is_check,
                                       .done = done,
                                       .state = state,
                                       .job = { .body = run_step, .done = deliver_row },
                                       .visit.body = visit_shard,
                                       .barrier.ready = ready };
    sem_init(&part->visited, 0, 0);
    pl_buf_append_bytes(&part->table, options->table);
    part->count =
        options->group == PL_META_GROUP ? &pl_attachment_node(attachment)->backups : &host->snapshot_parts;
    rc = pl_node_backup_enter(part->count, part->is_whole) ? pl_buf_status(&part->table) : PL_EOVERLOAD;
    if (rc != 0) {
        pl_snapshot_part_close(part);
        return rc;
    }
    *out = part;
    return 0;
}

int pl_snapshot_part_run(struct pl_snapshot_part *part, enum pl_part_step step, bool has_lag)
{
    if (part->row.rc != 0 || part->row.last || part->due != (step == PL_PART_KEEP ? PL_PART_READ : step))
        return PL_EINVALID;
    part->step = step;
    part->has_lag = has_lag;
    if (step == PL_PART_BLOCK)
        part->barrier.is_long = has_lag;
    return pl_attachment_start_job(part->attachment, &part->job);
}

static void unblock_and_free(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct pl_snapshot_part *part = pl_container_of(job, struct pl_snapshot_part, visit);

    (void)pl_shard_unblock(shard, &part->barrier);
    free_part(part);
}

/* A driver runs all its jobs before it stops, so the host need not be held for the last one. */
void pl_snapshot_part_close(struct pl_snapshot_part *part)
{
    struct pl_host *host;
    atomic_uint *count;
    bool is_whole;

    if (part == NULL)
        return;
    host = part->host;
    count = part->count;
    is_whole = part->is_whole;
    pl_backup_close(part->backup);
    pl_verification_deinit(&part->verification);
    part->visit.body = unblock_and_free;
    if (part->has_blocked)
        pl_driver_run(host->replica->driver, &part->visit);
    else
        free_part(part);
    pl_node_backup_leave(count, is_whole);
    pl_host_release(host);
}
