/* SPDX-License-Identifier: MIT */
#include "node/archive/call.h"

#include "base/timed_wait.h"
#include "engine/shard/archive/archive.h"
#include "node/internal.h"

#include <stdlib.h>

enum {
    CALLS_MAX = 2 * PL_RING_HELD_MAX,
    PATIENCE_MS = 5000,
    PAUSE_MS_MAX = 16,
};

struct call {
    struct pl_node *node;
    struct pl_attachment_job job;
    struct pl_archive_call archive;
    int rc;
    struct pl_reason why;
    struct pl_buf answer;
    pl_node_archive_fn done;
    void *state;
};

static int step(struct pl_shard *shard, void *state)
{
    struct call *call = state;

    return pl_shard_step_archive(shard, &call->archive, &call->why);
}

/* A snapshot takes one of the store's spare readers, which backups need too. So a replica reads one page at a time. */
static int read_page(struct call *call, struct pl_host *host)
{
    struct pl_snapshot *snapshot = NULL;
    int rc;

    if (atomic_exchange(&host->reads_archive_page, true))
        return PL_EOVERLOAD;
    rc = pl_snapshot_open(host->replica->state, &snapshot);
    if (rc == 0)
        rc = pl_archive_call_read_page(&call->archive, snapshot);
    pl_snapshot_close(snapshot);
    atomic_store(&host->reads_archive_page, false);
    return rc;
}

static int take_steps(struct call *call, struct pl_host *host)
{
    long waited_ms = 0, pause_ms = 1;
    int rc;

    while ((rc = pl_driver_call(host->replica->driver, step, call)) > 0) {
        if (rc == PL_ARCHIVE_NEEDS_PAGE) {
            rc = read_page(call, host);
            if (rc != 0)
                return rc;
            continue;
        }
        if (waited_ms >= PATIENCE_MS)
            return pl_reason_set(&call->why, PL_ECLOSED, "group %u cannot commit a change now: try again",
                                 host->group);
        nanosleep(&(struct timespec){ .tv_nsec = pause_ms * (long)PL_MS_NS }, NULL);
        waited_ms += pause_ms;
        pause_ms += pause_ms < PAUSE_MS_MAX;
    }
    return rc;
}

static void work(struct pl_attachment_job *job)
{
    struct call *call = pl_container_of(job, struct call, job);
    const struct pl_archive_request *request = &call->archive.request;
    struct pl_host *host = pl_host_hold_group(
        call->node, request->addressee == PL_ARCHIVE_TO_META ? PL_META_GROUP : request->group);

    call->rc = host != NULL                                  ? take_steps(call, host)
               : request->addressee == PL_ARCHIVE_TO_REPLICA ? PL_ENOTFOUND
                                                             : PL_ENOTLEADER;
    pl_host_release(host);
    if (call->rc == 0) {
        pl_fields_put_sized(&call->answer, pl_buf_view(&call->archive.reply.groups));
        pl_archive_reply_write_json(&call->archive.request, &call->archive.reply, &call->answer);
        call->rc = pl_buf_status(&call->answer);
    }
    pl_attachment_post(&job->message);
}

static void free_call(struct call *call)
{
    atomic_fetch_sub(&call->node->archive_calls, 1);
    pl_archive_reply_deinit(&call->archive.reply);
    pl_buf_deinit(&call->answer);
    free(call);
}

static void deliver(struct pl_attachment_job *job)
{
    struct call *call = pl_container_of(job, struct call, job);

    call->done(call->state, call->rc, &call->why, pl_buf_view(&call->answer));
    free_call(call);
}

int pl_node_archive(struct pl_attachment *attachment, const struct pl_archive_request *request,
                    pl_node_archive_fn done, void *state)
{
    struct call *call = malloc(sizeof *call);
    int rc;

    if (call == NULL)
        return PL_ENOMEM;
    *call = (struct call){ .node = pl_attachment_node(attachment),
                           .job = { .body = work, .done = deliver },
                           .archive.request = *request,
                           .done = done,
                           .state = state };
    rc = atomic_fetch_add(&call->node->archive_calls, 1) < CALLS_MAX
             ? pl_attachment_start_job(attachment, &call->job)
             : PL_EOVERLOAD;
    if (rc != 0)
        free_call(call);
    return rc;
}
