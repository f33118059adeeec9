/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_ARCHIVE_CALL_H
#define PL_NODE_ARCHIVE_CALL_H

#include "engine/archive/request.h"
#include "node/replica/attachment.h"

/**
 * Called on the attachment's thread. `answer` is lent during the call:
 *
 *     length u32 ▸ the groups, as in struct pl_archive_reply ▸ the reply's JSON
 *
 * PL_ENOTLEADER: this node does not lead the group. PL_ECLOSED: it took too long. Others are as in pl_shard_step_archive().
 */
typedef void (*pl_node_archive_fn)(void *state, int rc, const struct pl_reason *why, struct pl_bytes answer);

/**
 * Answer a request of the archiver with this node's replica of `request->group`, on a worker (engine/shard/archive/archive.h). `request` is
 * copied. 0: `done` is called once; without threads, before this returns. PL_ENOMEM, PL_EOVERLOAD.
 */
int pl_node_archive(struct pl_attachment *attachment, const struct pl_archive_request *request,
                    pl_node_archive_fn done, void *state);

#endif
