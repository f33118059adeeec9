/* SPDX-License-Identifier: MIT */
#include "daemon/backup/remote_part.h"

#include "base/fields.h"
#include "daemon/backup/remote_rows.h"
#include "daemon/rpc/port.h"

#include <stdlib.h>

enum { HEAD_BYTES = 5, SESSION_ID = 1 };

/* --- at the node that has the client --- */

struct pl_remote_part {
    struct pl_port *port;
    struct pl_forward forward;
    bool is_busy;
    char head[HEAD_BYTES];
    struct pl_buf table;
    struct pl_node_backup_row row;
    pl_node_backup_fn done; /* NULL: it is closed */
    void *state;
};

int pl_remote_part_open(struct pl_loop *loop, uint16_t node, const struct pl_part_options *options,
                        pl_node_backup_fn done, void *state, struct pl_remote_part **out)
{
    struct pl_remote_part *part = malloc(sizeof *part);

    if (part == NULL)
        return PL_ENOMEM;
    *part = (struct pl_remote_part){ .port = pl_port_to_node(loop, node), .done = done, .state = state };
    pl_put_le16(part->head + 1, options->group);
    part->head[3] = (char)options->is_check;
    pl_buf_append_bytes(&part->table, options->table);
    if (part->port == NULL || pl_buf_status(&part->table) != 0) {
        pl_remote_part_close(part);
        return PL_ENOMEM;
    }
    *out = part;
    return 0;
}

static int read_row(const struct pl_forward *forward, struct pl_node_backup_row *row)
{
    if (forward->status != PL_RPC_DONE)
        return pl_rpc_read_failure(pl_buf_view(&row->json), &row->why);
    if (row->json.len == 0)
        return pl_reason_set(&row->why, PL_EIO,
                             "its answer cannot be read: check that all nodes run the same build");
    row->last = row->json.data[0] != 0;
    pl_buf_consume(&row->json, 1);
    return 0;
}

static void answered(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct pl_remote_part *part = pl_container_of(forward, struct pl_remote_part, forward);
    struct pl_node_backup_row *row = &part->row;

    part->is_busy = false;
    if (part->done == NULL) {
        pl_remote_part_close(part);
        return;
    }
    row->rc = rc != 0 ? pl_reason_set(&row->why, rc, "%s", pl_reason_text(why, rc)) : read_row(forward, row);
    part->done(part->state, row);
}

void pl_remote_part_run(struct pl_remote_part *part, enum pl_part_step step, bool has_lag)
{
    part->head[0] = (char)step;
    part->head[4] = (char)has_lag;
    part->is_busy = true;
    part->forward = (struct pl_forward){
        .request = { .protocol = PL_RPC_SNAPSHOT,
                     .head = pl_bytes(part->head, HEAD_BYTES),
                     .body = pl_buf_view(&part->table) },
        .kind = PL_FORWARD_READ,
        .reply = &part->row.json,
        .done = answered,
    };
    pl_rpc_client_add(&part->port->rpc_client, NULL, &part->forward);
    pl_rpc_client_hurry(&part->port->rpc_client);
}

void pl_remote_part_close(struct pl_remote_part *part)
{
    if (part == NULL)
        return;
    if (part->is_busy) {
        part->done = NULL;
        part->forward.abandoned = true;
        return;
    }
    if (part->port != NULL) {
        part->port->users--;
        part->port->loop->touched = true;
    }
    pl_buf_deinit(&part->table);
    pl_buf_deinit(&part->row.json);
    free(part);
}

/* --- at the node that has the replica --- */

static int begin_step(struct pl_rpc_server *server, uint32_t number, enum pl_part_step step, bool has_lag,
                      const struct pl_part_options *options, struct pl_reason *why)
{
    struct pl_row_source *source = pl_row_source_find(server, SESSION_ID);
    int rc = 0;

    if (source == NULL && step == PL_PART_PROBE) {
        rc = pl_row_source_open(server, SESSION_ID, &source);
        if (rc == 0)
            rc = pl_snapshot_part_open(pl_rpc_server_loop(server)->attachment, options, pl_row_source_send,
                                       source, &source->part);
    }
    if (source == NULL || source->number != 0)
        return rc != 0 ? rc : pl_reason_set(why, PL_ECLOSED, "the link to its node was lost");
    if (rc == 0)
        rc = pl_snapshot_part_run(source->part, step, has_lag);
    source->number = number;
    source->idle_s = 0;
    if (rc != 0)
        pl_row_source_close(source);
    return rc;
}

void pl_remote_part_serve(struct pl_rpc_server *server, uint32_t number, const struct pl_rpc_request *asked)
{
    struct pl_fields in = { .rest = asked->head };
    enum pl_part_step step = (enum pl_part_step)pl_fields_take(&in, 1, PL_PART_KEEP);
    struct pl_part_options options = { .group = pl_fields_take_u16(&in), .table = asked->body };
    struct pl_node_backup_row failure = { 0 };
    bool has_lag;

    options.is_check = pl_fields_take_bool(&in);
    has_lag = pl_fields_take_bool(&in);
    failure.rc =
        in.failed || in.rest.len > 0 || number == 0
            ? pl_reason_set(&failure.why, PL_EINVALID,
                            "its node cannot read the request: check that all nodes run the same build")
            : begin_step(server, number, step, has_lag, &options, &failure.why);
    if (failure.rc != 0)
        pl_remote_row_reply(server, number, &failure);
}
