/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_ARCHIVE_ROUTE_H
#define PL_DAEMON_ARCHIVE_ROUTE_H

#include "daemon/loop/loop.h"
#include "daemon/rpc/rpc_server.h"
#include "node/archive/call.h"

/**
 * Takes a request of the verb ARCHIVE to the leader of its group. Only the meta group knows for sure which groups exist, so it is asked
 * first. In a cluster the request is an RPC even if this node leads, so that one path handles every change of the leader.
 *
 *     request   head: "ARCHIVE"     body: what follows the verb
 *     reply     as a row of daemon/backup/remote_rows.h, with the answer of node/archive/call.h
 *
 * The RPC has the protocol PL_RPC_SNAPSHOT. An older release refuses it with an error message, whereas it would close the link for an
 * unknown protocol or verb. Loop's thread only.
 */
#define PL_ARCHIVE_RPC_HEAD "ARCHIVE"

struct pl_archive_route_options {
    struct pl_loop *loop;
    struct pl_attachment *attachment; /* for a database that is no cluster */
    const struct pl_link *client;
    struct pl_bytes text;    /* what follows the verb; lent until `done` */
    pl_node_archive_fn done; /* its answer is only the JSON */
    void *state;
};

/** 0: `done` is called once. PL_EINVALID, with a sentence: the request is malformed. PL_ENOMEM, PL_EOVERLOAD. */
int pl_archive_route(const struct pl_archive_route_options *options, struct pl_reason *why);

/** Answer an RPC whose head begins with PL_ARCHIVE_RPC_HEAD, now or later. */
void pl_archive_route_serve(struct pl_rpc_server *server, uint32_t number,
                            const struct pl_rpc_request *asked);

#endif
