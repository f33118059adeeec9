/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_RPC_PORT_H
#define PL_DAEMON_RPC_PORT_H

#include "daemon/rpc/rpc_client.h"
#include "node/node.h"

/**
 * A loop's way to one group: to the replica on this node, and to the group's leader. Outside a ring there is only that of
 * group 0. The others are opened when they are first needed, and closed when their group is dissolved. Loop's thread only.
 */
struct pl_port {
    struct pl_loop *loop;
    uint16_t group;
    uint16_t node;                    /* see pl_port_to_node(); 0: its link follows the leader */
    struct pl_role *role;             /* NULL outside a cluster */
    struct pl_attachment *attachment; /* NULL until pl_port_attach() */
    struct pl_router *router;         /* the attachment's */
    struct pl_rpc_client rpc_client;
    uint32_t
        users; /* whoever keeps a pointer beyond a turn counts here, unless it has a request in `rpc_client` */
    struct pl_port *next;
    bool is_closing;
};

/** NULL: no memory. */
struct pl_port *pl_port_of(struct pl_loop *loop, uint16_t group);

/** A new port whose link stays with `node`, whoever leads. The caller is its one user, and it closes without one. NULL: no memory. */
struct pl_port *pl_port_to_node(struct pl_loop *loop, uint16_t node);

/** Make sure that it has an attachment. The node need not hold a replica. PL_ENOMEM, PL_EIO. */
int pl_port_attach(struct pl_port *port);

/* For the loop, which calls these beside those of its own attachment and RPC client. They leave out group 0. */

void pl_ports_deliver(struct pl_loop *loop);
void pl_ports_flush(struct pl_loop *loop);
/** Also closes the ports that are not needed any more. */
void pl_ports_end_turn(struct pl_loop *loop);
void pl_ports_release_snapshots(struct pl_loop *loop);
void pl_ports_close_links(struct pl_loop *loop);

/** A socket that was dialled, for any group. Takes it. */
void pl_ports_adopt(struct pl_loop *loop, uint16_t node, struct pl_peer_socket socket);

#endif
