/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_FORWARD_REMOTE_TAIL_H
#define PL_DAEMON_FORWARD_REMOTE_TAIL_H

#include "daemon/loop/loop.h"
#include "daemon/rpc/rpc_server.h"
#include "node/stream_reader.h"

/**
 * Reads a stream at the leaders of a ring, for a TAIL on a node that has no replica with all partitions. Each partition is in
 * one long poll at a time, together with the others of its group, and the next poll is sent only when the reply was read. Each
 * poll carries the position, so a leader keeps nothing between two, and a new leader or a new owner goes on.
 *
 *     request   head: may wait u8 ▸ table ▸ 0 ▸ partitions     body: position
 *     reply     for each record: length u32 ▸ JSON; then 0 u32 ▸ more u8 ▸ ended u8 ▸ partitions ▸ position
 *
 * `partitions` has a byte for each, which is 1 for those that are asked for, and in the reply for those that the group owns
 * and has read. The others are asked for again, by the routing table.
 *
 * The functions are like those of node/stream_reader.h, and belong to the loop's thread.
 */
struct pl_remote_tail;

/** How long a running TAIL waits for a leader: long enough for other nodes to restart or reconnect. */
enum { PL_TAIL_WAIT_MS_MAX = 10000 };
#define PL_TAIL_CUT_OFF                                                                                      \
    "this node is cut off from its cluster: continue from the last position at another node"

/**
 * `options->ready` is required. `is_running`: it continues a TAIL that has read from a replica. PL_ENOMEM. Other failures come
 * from the first read that is not pending.
 */
int pl_remote_tail_open(struct pl_loop *loop, const struct pl_stream_reader_options *options, bool is_running,
                        struct pl_remote_tail **out);
/** Polls that are under way end by themselves. */
void pl_remote_tail_close(struct pl_remote_tail *tail);

/**
 * Call it after `ready`, and at least once a second. `progress->pending` is true if no poll was answered, and until all
 * partitions have begun. With `is_last`, `progress->more` stays true until all records up to that moment are given. While a
 * partition cannot be read the others go on, and after PL_TAIL_WAIT_MS_MAX it fails. After a failure it can only be closed.
 */
int pl_remote_tail_read_json(struct pl_remote_tail *tail, bool is_last,
                             int (*give)(void *state, struct pl_bytes json), void *state,
                             struct pl_stream_reader_progress *progress);

void pl_remote_tail_position(const struct pl_remote_tail *tail, struct pl_buf *out);

/** At the leader: answer a poll once there are records, and after about a second at the latest. */
void pl_remote_tail_serve(struct pl_rpc_server *server, uint32_t number, const struct pl_rpc_request *asked);

#endif
