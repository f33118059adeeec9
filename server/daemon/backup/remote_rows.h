/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_BACKUP_REMOTE_ROWS_H
#define PL_DAEMON_BACKUP_REMOTE_ROWS_H

#include "daemon/rpc/rpc_server.h"
#include "node/backup/snapshot_part.h"

/** What remote_backup.c and remote_part.c keep at the node that has the data. Each RPC is answered with one row. */
struct pl_row_source {
    struct pl_rpc_session session;
    struct pl_rpc_server *server;
    struct pl_node_backup
        *backup; /* the caller opens one of these two, with pl_row_source_send() and the source */
    struct pl_snapshot_part *part;
    uint64_t next_row; /* of `backup` */
    uint32_t number;   /* of the RPC whose row is being read; 0: none is */
    uint32_t idle_s;
};

/** NULL: there is none. */
struct pl_row_source *pl_row_source_find(struct pl_rpc_server *server, uint64_t id);
/** It closes itself after its last row or a failure, with the link, and after 10 idle minutes. PL_ENOMEM, PL_EOVERLOAD. */
int pl_row_source_open(struct pl_rpc_server *server, uint64_t id, struct pl_row_source **out);
void pl_row_source_close(struct pl_row_source *source);
/** A pl_node_backup_fn. PL_ENOTLEADER of a backup refuses the RPC, so that it is sent again. */
void pl_row_source_send(void *state, const struct pl_node_backup_row *row);

/** Answer with a row or its failure. It never refuses, because the RPC of a part would come back to this node. */
void pl_remote_row_reply(struct pl_rpc_server *server, uint32_t number, const struct pl_node_backup_row *row);

#endif
