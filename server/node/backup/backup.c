/* SPDX-License-Identifier: MIT */
#include "node/backup/backup.h"

#include "engine/shard/backup/backup.h"
#include "model/base64.h"
#include "node/backup/backup_pace.h"
#include "node/backup/offline_backup.h"
#include "node/internal.h"

#include <stdlib.h>

struct pl_node_backup {
    struct pl_node *node;
    struct pl_host *host; /* held, so that its files stay under the snapshot; NULL: the node has no replica */
    struct pl_attachment *attachment;
    struct pl_attachment_job job;
    bool is_whole, allows_follower;
    struct pl_buf table, block;
    struct pl_backup *source;
    struct pl_offline_backup *offline; /* in place of `source` */
    struct pl_backup_pace pace;
    struct pl_node_backup_row row;
    pl_node_backup_fn done;
    void *state;
};

/* ---- places ----------------------------------------------------------------------------------------- */

/* One word counts all snapshots, and in its upper half those of the whole database. */
enum { SNAPSHOTS_MAX = 8, WHOLE = 1 << 16 };

bool pl_node_backup_enter(atomic_uint *count, bool is_whole)
{
    unsigned before = atomic_fetch_add(count, is_whole ? WHOLE + 1 : 1);

    return before % WHOLE < SNAPSHOTS_MAX || (is_whole && before == SNAPSHOTS_MAX);
}

void pl_node_backup_leave(atomic_uint *count, bool is_whole)
{
    atomic_fetch_sub(count, is_whole ? WHOLE + 1 : 1);
}

/* ---- the moment ------------------------------------------------------------------------------------- */

/* On the shard's thread. */
static int open_source(struct pl_shard *shard, void *state)
{
    struct pl_node_backup *backup = state;
    struct pl_node_backup_row *row = &backup->row;

    return pl_backup_open(shard, pl_buf_view(&backup->table), &row->json, &backup->source, &row->why);
}

/* A directory at rest is read as it is. */
static bool has_all_writes(const struct pl_node_backup *backup)
{
    return backup->node->options.no_background_work || backup->allows_follower ||
           pl_replica_confirm_lead(backup->host->replica) == 0;
}

static int open_offline(struct pl_node_backup *backup)
{
    return pl_offline_backup_open(backup->node, pl_buf_view(&backup->table), &backup->row.json,
                                  &backup->offline, &backup->row.why);
}

static int read_manifest(struct pl_node_backup *backup)
{
    struct pl_node_backup_row *row = &backup->row;

    if (backup->node->options.no_background_work &&
        (backup->node->options.companion_count > 0 || atomic_load(&backup->node->routing.is_spread)))
        return open_offline(backup);
    if (backup->host == NULL && backup->node->options.no_background_work)
        return pl_reason_set(&row->why, PL_EINVALID,
                             "this node holds no replica: use another node's directory");
    row->rc = PL_ENOTLEADER;
    if (backup->host != NULL && has_all_writes(backup))
        row->rc = pl_driver_call(backup->host->replica->driver, open_source, backup);
    if (row->rc == PL_EMOVED && backup->node->options.no_background_work)
        return open_offline(backup);
    if (row->rc != PL_ENOTLEADER)
        return row->rc;
    if (backup->node->options.no_background_work)
        return pl_reason_set(
            &row->why, PL_EINVALID,
            "this node had not finished copying its cluster's data: use another node's directory");
    pl_node_tell_leader(backup->node, &row->why);
    return row->rc;
}

/* ---- rows ------------------------------------------------------------------------------------------- */

static int read_block(struct pl_node_backup *backup)
{
    struct pl_buf *json = &backup->row.json;
    int rc = pl_backup_pace_begin(&backup->pace, backup->host->replica, &backup->row.why);

    if (rc == 0)
        rc = pl_backup_read(backup->source, &backup->block, &backup->row.last);
    if (rc != 0)
        return rc;
    pl_buf_clear(json);
    pl_buf_append_byte(json, '"');
    pl_base64_write(json, pl_buf_view(&backup->block));
    pl_buf_append_byte(json, '"');
    pl_backup_pace_end(&backup->pace);
    return pl_buf_status(json);
}

static void read_row(struct pl_attachment_job *job)
{
    struct pl_node_backup *backup = pl_container_of(job, struct pl_node_backup, job);

    if (backup->offline != NULL)
        backup->row.rc = pl_offline_backup_read(backup->offline, &backup->row.json, &backup->row.last);
    else
        backup->row.rc = backup->source == NULL ? read_manifest(backup) : read_block(backup);
    pl_attachment_post(&job->message);
}

static void deliver_row(struct pl_attachment_job *job)
{
    struct pl_node_backup *backup = pl_container_of(job, struct pl_node_backup, job);

    backup->done(backup->state, &backup->row);
}

int pl_node_backup_open(struct pl_attachment *attachment, struct pl_bytes table, pl_node_backup_fn done,
                        void *state, struct pl_node_backup **out)
{
    struct pl_node_backup *backup = malloc(sizeof *backup);
    int rc;

    if (backup == NULL)
        return PL_ENOMEM;
    *backup = (struct pl_node_backup){ .node = pl_attachment_node(attachment),
                                       .host = pl_host_hold(pl_attachment_node(attachment)),
                                       .attachment = attachment,
                                       .is_whole = table.len == 0,
                                       .job = { .body = read_row, .done = deliver_row },
                                       .done = done,
                                       .state = state };
    pl_buf_append_bytes(&backup->table, table);
    rc = pl_node_backup_enter(&backup->node->backups, backup->is_whole) ? pl_buf_status(&backup->table)
                                                                        : PL_EOVERLOAD;
    if (rc != 0) {
        pl_node_backup_close(backup);
        return rc;
    }
    *out = backup;
    return 0;
}

void pl_node_backup_allow_follower(struct pl_node_backup *backup)
{
    backup->allows_follower = true;
}

int pl_node_backup_read(struct pl_node_backup *backup)
{
    return pl_attachment_start_job(backup->attachment, &backup->job);
}

void pl_node_backup_close(struct pl_node_backup *backup)
{
    if (backup == NULL)
        return;
    pl_backup_close(backup->source);
    pl_offline_backup_close(backup->offline);
    pl_host_release(backup->host);
    pl_node_backup_leave(&backup->node->backups, backup->is_whole);
    pl_buf_deinit(&backup->table);
    pl_buf_deinit(&backup->block);
    pl_buf_deinit(&backup->row.json);
    free(backup);
}
