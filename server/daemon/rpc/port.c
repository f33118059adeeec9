/* SPDX-License-Identifier: MIT */
#include "daemon/rpc/port.h"

#include "daemon/loop/loop.h"

#include <stdlib.h>

struct pl_port *pl_port_of(struct pl_loop *loop, uint16_t group)
{
    struct pl_port *port = loop->meta->next;
    struct pl_role *role;

    if (group == PL_META_GROUP)
        return loop->meta;
    while (port != NULL && (port->group != group || port->node != 0 || port->is_closing))
        port = port->next;
    if (port != NULL)
        return port;
    role = pl_node_role_in(loop->options.node, group);
    port = role == NULL ? NULL : malloc(sizeof *port);
    if (port == NULL)
        return NULL;
    *port = (struct pl_port){ .loop = loop, .group = group, .role = role, .next = loop->meta->next };
    pl_rpc_client_open(&port->rpc_client, port);
    loop->meta->next = port;
    return port;
}

struct pl_port *pl_port_to_node(struct pl_loop *loop, uint16_t node)
{
    struct pl_port *port = malloc(sizeof *port);

    if (port == NULL)
        return NULL;
    *port = (struct pl_port){
        .loop = loop, .node = node, .role = loop->role, .users = 1, .next = loop->meta->next
    };
    pl_rpc_client_open(&port->rpc_client, port);
    loop->meta->next = port;
    return port;
}

static void wake(void *state)
{
    uv_async_send(&((struct pl_loop *)state)->wake);
}

int pl_port_attach(struct pl_port *port)
{
    int rc = port->attachment != NULL ? 0
                                      : pl_node_attach_to(port->loop->options.node, port->group, wake,
                                                          port->loop, &port->attachment);

    if (rc == 0)
        port->router = pl_attachment_router(port->attachment);
    return rc;
}

void pl_ports_deliver(struct pl_loop *loop)
{
    for (struct pl_port *port = loop->meta->next; port != NULL; port = port->next)
        if (port->attachment != NULL)
            pl_attachment_deliver(port->attachment);
}

void pl_ports_flush(struct pl_loop *loop)
{
    for (struct pl_port *port = loop->meta->next; port != NULL; port = port->next)
        if (port->attachment != NULL)
            pl_attachment_flush(port->attachment);
}

static bool needs_links(const struct pl_port *port)
{
    const struct pl_loop *loop = port->loop;

    if (pl_rpc_client_is_busy(&port->rpc_client))
        return true;
    if (port->node != 0)
        return port->users > 0;
    if (loop->stopping && loop->clients == NULL && loop->scatters == 0)
        return false;
    return !atomic_load(&port->role->is_dissolved);
}

static void close_unneeded(struct pl_loop *loop)
{
    for (struct pl_port **at = &loop->meta->next, *port; (port = *at) != NULL;) {
        /* Links go first: the other end of each is a user of this port, or of another node's, which waits likewise. */
        if (!port->is_closing && !needs_links(port)) {
            pl_rpc_client_close_links(&port->rpc_client);
            port->is_closing = port->users == 0;
        }
        if (!port->is_closing || !pl_rpc_client_close(&port->rpc_client) || !port->rpc_client.is_closed) {
            at = &port->next;
            continue;
        }
        *at = port->next;
        pl_attachment_close(port->attachment);
        free(port);
    }
}

void pl_ports_end_turn(struct pl_loop *loop)
{
    for (struct pl_port *port = loop->meta->next; port != NULL; port = port->next)
        if (!port->is_closing)
            pl_rpc_client_end_turn(&port->rpc_client);
    close_unneeded(loop);
}

void pl_ports_release_snapshots(struct pl_loop *loop)
{
    for (struct pl_port *port = loop->meta->next; port != NULL; port = port->next)
        if (port->router != NULL)
            pl_router_release_snapshot(port->router);
}

void pl_ports_close_links(struct pl_loop *loop)
{
    for (struct pl_port *port = loop->meta->next; port != NULL; port = port->next)
        pl_rpc_client_close_links(&port->rpc_client);
}

void pl_ports_adopt(struct pl_loop *loop, uint16_t node, struct pl_peer_socket socket)
{
    for (struct pl_port *port = loop->meta; port != NULL; port = port->next)
        if (!port->is_closing && pl_rpc_client_adopt(&port->rpc_client, node, socket))
            return;
    pl_peer_socket_close(socket);
}
