/* SPDX-License-Identifier: MIT */
#include "daemon/archive/route.h"

#include "daemon/archive/replicas.h"
#include "daemon/backup/remote_rows.h"
#include "daemon/rpc/port.h"

#include <stdlib.h>

/* --- at the node that has the client --- */

struct route {
    struct pl_archive_route_options options;
    struct pl_archive_request request;
    bool has_groups;
    struct pl_buf groups; /* those that OFF has not reached yet */
    struct pl_forward forward;
    struct pl_buf reply;
};

static void answered(void *state, int rc, const struct pl_reason *why, struct pl_bytes answer);

static void free_route(struct route *route)
{
    pl_buf_deinit(&route->groups);
    pl_buf_deinit(&route->reply);
    free(route);
}

static void end(struct route *route, int rc, const struct pl_reason *why, struct pl_bytes json)
{
    route->options.done(route->options.state, rc, why, json);
    free_route(route);
}

static void forwarded(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct route *route = pl_container_of(forward, struct route, forward);
    struct pl_bytes row = pl_buf_view(&route->reply);
    struct pl_reason failure = { 0 };

    if (rc != 0)
        answered(route, rc, why, pl_str(""));
    else if (forward->status != PL_RPC_DONE)
        answered(route, pl_rpc_read_failure(row, &failure), &failure, pl_str(""));
    else
        answered(route, 0, NULL, row.len == 0 ? row : pl_bytes(row.data + 1, row.len - 1));
}

static int ask(struct route *route, uint16_t group, struct pl_bytes text)
{
    struct pl_archive_request request;
    struct pl_port *port;

    if (route->options.loop->role == NULL) {
        int rc = pl_archive_request_parse(text, &request, NULL);

        return rc != 0 ? rc : pl_node_archive(route->options.attachment, &request, answered, route);
    }
    port = pl_port_of(route->options.loop, group);
    if (port == NULL)
        return PL_ENOMEM;
    route->forward = (struct pl_forward){
        .request = { .protocol = PL_RPC_SNAPSHOT, .head = pl_str(PL_ARCHIVE_RPC_HEAD), .body = text },
        .kind = PL_FORWARD_READ,
        .client = route->options.client,
        .reply = &route->reply,
        .done = forwarded,
    };
    pl_rpc_client_add(&port->rpc_client, NULL, &route->forward);
    pl_rpc_client_hurry(&port->rpc_client);
    return 0;
}

static void go_on(struct route *route, uint16_t group)
{
    int rc = ask(route, group, route->options.text);

    if (rc != 0)
        end(route, rc, NULL, pl_str(""));
}

static bool is_listed(struct pl_bytes groups, uint16_t group)
{
    for (size_t at = 0; at + 2 <= groups.len; at += 2)
        if (pl_get_le16(groups.data + at) == group)
            return true;
    return false;
}

static void end_with_state(struct route *route, enum pl_archive_state state)
{
    struct pl_buf json = { 0 };

    pl_archive_reply_write_json(&route->request, &(struct pl_archive_reply){ .state = state }, &json);
    end(route, pl_buf_status(&json), NULL, pl_buf_view(&json));
    pl_buf_deinit(&json);
}

static void replicas_answered(void *route, int rc, const struct pl_reason *why, struct pl_bytes answer)
{
    struct pl_fields in = { .rest = answer };

    (void)pl_fields_take_sized(&in);
    if (rc == PL_ENOTFOUND)
        end_with_state(route, PL_ARCHIVE_IS_TRIMMED);
    else
        end(route, rc, why, in.rest);
}

static void take_leaders_reply(struct route *route, struct pl_bytes json)
{
    struct pl_buf trimmed = { 0 };
    int rc;

    if (route->request.action == PL_ARCHIVE_LOG && route->options.loop->role != NULL)
        pl_archive_reply_write_json(&route->request,
                                    &(struct pl_archive_reply){ .state = PL_ARCHIVE_IS_TRIMMED }, &trimmed);
    if (trimmed.len == 0 || !pl_bytes_equal(json, pl_buf_view(&trimmed)))
        end(route, pl_buf_status(&trimmed), NULL, json);
    else if ((rc = pl_archive_ask_replicas(route->options.loop, route->options.text, replicas_answered,
                                           route)) != 0)
        end(route, rc, NULL, pl_str(""));
    pl_buf_deinit(&trimmed);
}

/* The list begins with the group that has just answered. */
static void turn_off_next(struct route *route, struct pl_bytes json)
{
    if (pl_buf_status(&route->groups) != 0 || route->groups.len < 4) {
        end(route, pl_buf_status(&route->groups), NULL, json);
        return;
    }
    pl_buf_consume(&route->groups, 2);
    go_on(route, pl_get_le16(route->groups.data));
}

static void answered(void *state, int rc, const struct pl_reason *why, struct pl_bytes answer)
{
    struct route *route = state;
    struct pl_fields in = { .rest = answer };
    struct pl_bytes groups = pl_fields_take_sized(&in);
    bool is_first = !route->has_groups;

    route->has_groups = true;
    if (rc != 0 || in.failed) {
        end(route, rc != 0 ? rc : PL_EIO, why, pl_str(""));
    } else if (route->request.is_for_all) {
        if (is_first)
            pl_buf_append_bytes(&route->groups, groups);
        turn_off_next(route, in.rest);
    } else if (!is_first || route->request.group == PL_META_GROUP) {
        take_leaders_reply(route, in.rest);
    } else if (is_listed(groups, route->request.group)) {
        go_on(route, route->request.group);
    } else {
        end_with_state(route, PL_ARCHIVE_IS_GONE);
    }
}

int pl_archive_route(const struct pl_archive_route_options *options, struct pl_reason *why)
{
    struct route *route = malloc(sizeof *route);
    int rc;

    if (route == NULL)
        return PL_ENOMEM;
    *route = (struct route){ .options = *options };
    rc = pl_archive_request_parse(options->text, &route->request, why);
    if (rc == 0)
        rc =
            ask(route, PL_META_GROUP, route->request.group == PL_META_GROUP ? options->text : pl_str("INFO"));
    if (rc != 0)
        free_route(route);
    return rc;
}

/* --- at the node that is asked --- */

struct served {
    struct pl_rpc_server *server;
    uint32_t number;
};

static void reply(struct pl_rpc_server *server, uint32_t number, int rc, const struct pl_reason *why,
                  struct pl_bytes answer)
{
    struct pl_node_backup_row row = { .rc = rc, .last = true };

    if (rc == PL_ENOTLEADER) {
        pl_rpc_server_fail(server, number, rc, NULL);
        return;
    }
    pl_buf_append_bytes(&row.json, answer);
    if (rc == 0)
        row.rc = pl_buf_status(&row.json);
    else
        pl_reason_set(&row.why, rc, "%s", pl_reason_text(why, rc));
    pl_remote_row_reply(server, number, &row);
    pl_buf_deinit(&row.json);
}

static void served(void *state, int rc, const struct pl_reason *why, struct pl_bytes answer)
{
    struct served *call = state;

    pl_rpc_server_release(call->server, 0);
    reply(call->server, call->number, rc, why, answer);
    free(call);
}

void pl_archive_route_serve(struct pl_rpc_server *server, uint32_t number, const struct pl_rpc_request *asked)
{
    struct served *call = malloc(sizeof *call);
    struct pl_archive_request request;
    struct pl_reason why = { 0 };
    int rc = call == NULL ? PL_ENOMEM : pl_archive_request_parse(asked->body, &request, &why);

    pl_rpc_server_hold(server, 0);
    if (rc == 0) {
        *call = (struct served){ server, number };
        if (pl_bytes_equal(asked->head, pl_str(PL_ARCHIVE_RPC_HEAD_META)))
            request.addressee = PL_ARCHIVE_TO_META;
        else if (pl_bytes_equal(asked->head, pl_str(PL_ARCHIVE_RPC_HEAD_REPLICA)))
            request.addressee = PL_ARCHIVE_TO_REPLICA;
        else
            request.group = pl_rpc_server_port(server)->group;
        rc = pl_node_archive(pl_rpc_server_loop(server)->attachment, &request, served, call);
    }
    if (rc == 0)
        return;
    pl_rpc_server_release(server, 0);
    reply(server, number, rc, &why, pl_str(""));
    free(call);
}
