/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_BACKUP_REMOTE_BACKUP_H
#define PL_DAEMON_BACKUP_REMOTE_BACKUP_H

#include "daemon/loop/loop.h"
#include "daemon/rpc/rpc_server.h"
#include "node/backup/backup.h"

/**
 * Reads a backup at the leader, for a BACKUP on a node without a replica. Each RPC asks for one row. The leader keeps the
 * snapshot until the last row, a cancellation, or the end of the link.
 *
 *     request   head: id of the backup u64 ▸ number of the row u64, or all ones to cancel     body: table
 *     reply     last u8 ▸ the row
 *
 * The functions are like those of node/backup/backup.h, and belong to the loop's thread.
 */
struct pl_remote_backup;

/** PL_ENOMEM. Other failures come with a row. */
int pl_remote_backup_open(struct pl_loop *loop, struct pl_bytes table, pl_node_backup_fn done, void *state,
                          struct pl_remote_backup **out);
void pl_remote_backup_read(struct pl_remote_backup *backup);
/** No read may be under way. NULL is allowed. */
void pl_remote_backup_close(struct pl_remote_backup *backup);

/** At the leader: answer an RPC, now or later. */
void pl_remote_backup_serve(struct pl_rpc_server *server, uint32_t number,
                            const struct pl_rpc_request *asked);

#endif
