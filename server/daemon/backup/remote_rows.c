/* SPDX-License-Identifier: MIT */
#include "daemon/backup/remote_rows.h"

#include <stdlib.h>

/* A node that asks for nothing for so long is taken to hang, and its snapshot is released. */
enum { IDLE_S = 600 };

struct pl_row_source *pl_row_source_find(struct pl_rpc_server *server, uint64_t id)
{
    struct pl_rpc_session *session = pl_rpc_server_find(server, id);

    return session == NULL ? NULL : pl_container_of(session, struct pl_row_source, session);
}

static void look(struct pl_rpc_session *session, bool must_end)
{
    struct pl_row_source *source = pl_container_of(session, struct pl_row_source, session);

    if (source->number == 0 && (must_end || ++source->idle_s > IDLE_S))
        pl_row_source_close(source);
}

int pl_row_source_open(struct pl_rpc_server *server, uint64_t id, struct pl_row_source **out)
{
    struct pl_row_source *source = malloc(sizeof *source);
    int rc;

    if (source == NULL)
        return PL_ENOMEM;
    *source = (struct pl_row_source){ .session = { .id = id, .look = look }, .server = server };
    rc = pl_rpc_server_add(server, &source->session);
    if (rc == 0)
        *out = source;
    else
        free(source);
    return rc;
}

void pl_row_source_close(struct pl_row_source *source)
{
    pl_node_backup_close(source->backup);
    pl_snapshot_part_close(source->part);
    pl_rpc_server_remove(source->server, &source->session);
    free(source);
}

void pl_row_source_send(void *state, const struct pl_node_backup_row *row)
{
    struct pl_row_source *source = state;

    if (row->rc != 0 && source->backup != NULL)
        pl_rpc_server_fail(source->server, source->number, row->rc, &row->why);
    else
        pl_remote_row_reply(source->server, source->number, row);
    source->number = 0;
    if (row->rc != 0 || row->last)
        pl_row_source_close(source);
}

void pl_remote_row_reply(struct pl_rpc_server *server, uint32_t number, const struct pl_node_backup_row *row)
{
    size_t begun = pl_rpc_server_begin_reply(server);
    struct pl_buf *out = pl_rpc_server_out(server);

    if (row->rc != 0) {
        pl_rpc_write_failure(out, row->rc, &row->why);
    } else {
        pl_buf_append_byte(out, row->last);
        pl_buf_append_bytes(out, pl_buf_view(&row->json));
    }
    pl_rpc_server_end_reply(server, begun, number,
                            (struct pl_rpc_reply){ .outcome = PL_OUTCOME_UNCHANGED,
                                                   .status = row->rc != 0 ? PL_RPC_FAILED : PL_RPC_DONE });
}
