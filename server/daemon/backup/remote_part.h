/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_BACKUP_REMOTE_PART_H
#define PL_DAEMON_BACKUP_REMOTE_PART_H

#include "daemon/loop/loop.h"
#include "daemon/rpc/rpc_server.h"
#include "node/backup/snapshot_part.h"

/**
 * Runs the steps of a snapshot's part (node/backup/snapshot_part.h) at another node, or at this one. Each part has a link of its
 * own, which stays with that node through elections and moves. The part ends with its last row, a failure or the link.
 *
 *     request   head: step u8 ▸ group u16 ▸ is check u8 ▸ has lag u8     body: table
 *     reply     last u8 ▸ the step's answer
 *
 * The functions are like those of node/backup/snapshot_part.h, and belong to the loop's thread.
 */
struct pl_remote_part;

/** PL_ENOMEM. Other failures come with a row. PL_ENOTLEADER there: the node does not lead the group, or does not answer. */
int pl_remote_part_open(struct pl_loop *loop, uint16_t node, const struct pl_part_options *options,
                        pl_node_backup_fn done, void *state, struct pl_remote_part **out);
void pl_remote_part_run(struct pl_remote_part *part, enum pl_part_step step, bool has_lag);
/** A step may be under way, and `done` is not called for it. NULL is allowed. */
void pl_remote_part_close(struct pl_remote_part *part);

/** At the other node: answer an RPC, now or later. */
void pl_remote_part_serve(struct pl_rpc_server *server, uint32_t number, const struct pl_rpc_request *asked);

#endif
