/* SPDX-License-Identifier: MIT */
#include "daemon/backup/remote_backup.h"

#include "daemon/backup/remote_rows.h"
#include "daemon/rpc/port.h"

#include <stdlib.h>

enum { HEAD_BYTES = 16 };

#define CANCEL UINT64_MAX

/* --- at the node that has the client --- */

struct pl_remote_backup {
    struct pl_loop *loop;
    struct pl_forward forward;
    char head[HEAD_BYTES];
    struct pl_buf table;
    uint64_t next_row;
    struct pl_node_backup_row row;
    pl_node_backup_fn done;
    void *state;
};

static void free_backup(struct pl_remote_backup *backup)
{
    pl_buf_deinit(&backup->table);
    pl_buf_deinit(&backup->row.json);
    free(backup);
}

int pl_remote_backup_open(struct pl_loop *loop, struct pl_bytes table, pl_node_backup_fn done, void *state,
                          struct pl_remote_backup **out)
{
    struct pl_remote_backup *backup = malloc(sizeof *backup);

    if (backup == NULL)
        return PL_ENOMEM;
    *backup = (struct pl_remote_backup){ .loop = loop, .done = done, .state = state };
    pl_put_le64(backup->head, ++loop->remote_backups);
    pl_buf_append_bytes(&backup->table, table);
    if (pl_buf_status(&backup->table) != 0) {
        free_backup(backup);
        return PL_ENOMEM;
    }
    *out = backup;
    return 0;
}

static int read_row(const struct pl_forward *forward, struct pl_node_backup_row *row)
{
    struct pl_buf *json = &row->json;

    if (forward->status != PL_RPC_DONE)
        return pl_rpc_read_failure(pl_buf_view(json), &row->why);
    if (json->len < 2 || memchr(json->data + 1, '\n', json->len - 1) != NULL)
        return pl_reason_set(&row->why, PL_EIO,
                             "the leader's backup cannot be read: check that all nodes run the same build");
    row->last = json->data[0] != 0;
    pl_buf_consume(json, 1);
    return 0;
}

static void answered(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct pl_remote_backup *backup = pl_container_of(forward, struct pl_remote_backup, forward);
    struct pl_node_backup_row *row = &backup->row;

    row->rc = rc != 0 ? pl_reason_set(&row->why, rc, "%s", pl_reason_text(why, rc)) : read_row(forward, row);
    backup->done(backup->state, row);
}

static void ask(struct pl_remote_backup *backup, uint64_t row,
                void (*done)(struct pl_forward *, int, const struct pl_reason *))
{
    pl_put_le64(backup->head + 8, row);
    backup->forward = (struct pl_forward){
        .request = { .protocol = PL_RPC_BACKUP,
                     .head = pl_bytes(backup->head, HEAD_BYTES),
                     .body = pl_buf_view(&backup->table) },
        .kind = PL_FORWARD_READ,
        .reply = &backup->row.json,
        .done = done,
    };
    pl_rpc_client_add(&backup->loop->meta->rpc_client, NULL, &backup->forward);
    pl_rpc_client_hurry(&backup->loop->meta->rpc_client);
}

void pl_remote_backup_read(struct pl_remote_backup *backup)
{
    ask(backup, backup->next_row++, answered);
}

static void cancelled(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    (void)rc;
    (void)why;
    free_backup(pl_container_of(forward, struct pl_remote_backup, forward));
}

/* A loop that stops closes its links, which cancels the backup too. */
void pl_remote_backup_close(struct pl_remote_backup *backup)
{
    if (backup == NULL)
        return;
    if (backup->next_row == 0 || backup->row.last || backup->loop->stopping)
        free_backup(backup);
    else
        ask(backup, CANCEL, cancelled);
}

/* --- at the leader --- */

static int begin_row(struct pl_rpc_server *server, uint32_t number, const struct pl_rpc_request *asked,
                     struct pl_reason *why)
{
    uint64_t id = pl_get_le64(asked->head.data), row = pl_get_le64(asked->head.data + 8);
    struct pl_row_source *source = pl_row_source_find(server, id);
    int rc = 0;

    if (source == NULL && row == 0) {
        rc = pl_row_source_open(server, id, &source);
        if (rc == 0)
            rc = pl_node_backup_open(pl_rpc_server_loop(server)->attachment, asked->body, pl_row_source_send,
                                     source, &source->backup);
        if (rc == PL_EOVERLOAD)
            pl_reason_set(why, rc, PL_TOO_MANY_BACKUPS);
    }
    if (rc == 0 && (source == NULL || source->number != 0 || row != source->next_row)) {
        rc = PL_ECLOSED;
        pl_reason_set(why, rc, "the leader has changed, or the link to it was lost: start the backup again");
    }
    if (rc == 0)
        rc = pl_node_backup_read(source->backup);
    if (rc == 0) {
        source->number = number;
        source->next_row++;
        source->idle_s = 0;
    } else if (source != NULL && source->number == 0) {
        pl_row_source_close(source);
    }
    return rc;
}

/* A cancellation asks for a row that is not the next, which closes the source. */
void pl_remote_backup_serve(struct pl_rpc_server *server, uint32_t number, const struct pl_rpc_request *asked)
{
    struct pl_reason why = { { 0 } };
    int rc =
        number != 0 && asked->head.len == HEAD_BYTES && pl_get_le64(asked->head.data) != 0
            ? begin_row(server, number, asked, &why)
            : pl_reason_set(&why, PL_EINVALID,
                            "the leader cannot read this BACKUP: check that all nodes run the same build");

    if (rc != 0)
        pl_rpc_server_fail(server, number, rc, &why);
}
