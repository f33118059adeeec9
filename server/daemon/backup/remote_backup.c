/* SPDX-License-Identifier: MIT */
#include "daemon/backup/remote_backup.h"

#include "daemon/rpc/port.h"

#include <stdlib.h>

enum {
    HEAD_BYTES = 16,
    IDLE_S = 600, /* a node that asks for no row for so long is taken to hang, and its snapshot is released */
};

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

struct source {
    struct pl_rpc_session session;
    struct pl_rpc_server *server;
    struct pl_node_backup *backup;
    uint64_t next_row;
    uint32_t number; /* of the RPC whose row is being read; 0: none is */
    uint32_t idle_s;
};

static void close_source(struct source *source)
{
    pl_node_backup_close(source->backup);
    pl_rpc_server_remove(source->server, &source->session);
    free(source);
}

static void look(struct pl_rpc_session *session, bool must_end)
{
    struct source *source = pl_container_of(session, struct source, session);

    if (source->number == 0 && (must_end || ++source->idle_s > IDLE_S))
        close_source(source);
}

static void reply_with(struct pl_rpc_server *server, uint32_t number, bool last, struct pl_bytes json)
{
    size_t begun = pl_rpc_server_begin_reply(server);

    pl_buf_append_byte(pl_rpc_server_out(server), last);
    pl_buf_append_bytes(pl_rpc_server_out(server), json);
    pl_rpc_server_end_reply(server, begun, number, (struct pl_rpc_reply){ .outcome = PL_OUTCOME_UNCHANGED });
}

static void send_row(void *state, const struct pl_node_backup_row *row)
{
    struct source *source = state;

    if (row->rc != 0)
        pl_rpc_server_fail(source->server, source->number, row->rc, &row->why);
    else
        reply_with(source->server, source->number, row->last, pl_buf_view(&row->json));
    source->number = 0;
    if (row->rc != 0 || row->last)
        close_source(source);
}

static int open_source(struct pl_rpc_server *server, uint64_t id, struct pl_bytes table, struct source **out)
{
    struct source *source = malloc(sizeof *source);
    int rc = source == NULL ? PL_ENOMEM : 0;

    if (rc == 0) {
        *source = (struct source){ .session = { .id = id, .look = look }, .server = server };
        rc = pl_rpc_server_add(server, &source->session);
    }
    if (rc != 0) {
        free(source);
        return rc;
    }
    *out = source;
    return pl_node_backup_open(pl_rpc_server_loop(server)->attachment, table, send_row, source,
                               &source->backup);
}

static int begin_row(struct pl_rpc_server *server, uint32_t number, const struct pl_rpc_request *asked,
                     struct pl_reason *why)
{
    uint64_t id = pl_get_le64(asked->head.data), row = pl_get_le64(asked->head.data + 8);
    struct pl_rpc_session *session = pl_rpc_server_find(server, id);
    struct source *source = session == NULL ? NULL : pl_container_of(session, struct source, session);
    int rc = source == NULL && row == 0 ? open_source(server, id, asked->body, &source) : 0;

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
        close_source(source);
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
