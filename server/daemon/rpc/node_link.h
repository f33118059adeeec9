/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_RPC_NODE_LINK_H
#define PL_DAEMON_RPC_NODE_LINK_H

#include "daemon/rpc/link_pool.h"
#include "daemon/rpc/retry_queue.h"

struct pl_port;

/**
 * One loop's link to the leader of one term. There is one at a time, so nothing reaches a new leader while anything is open at
 * the old one.
 *
 *     none ─▸ dial ┄▸ adopt: opening ── the leader judges ─▸ ready ─▸ closing ─▸ none
 *
 * When this node has become the leader itself, the link leads to its own loop: requests that waited have no other way to go.
 * In a ring that is the way of all its writes, so the bytes do not pass the kernel (pl_peer_link_pair()).
 * In a ring a second link leads to a replica in this node's zone, for eventual reads.
 *
 * Replies are always read, whatever clients do, and go into their forwards. Zeroes with a `loop` and a `port` are a link that is not there.
 */
struct pl_node_link {
    struct pl_loop *loop;
    struct pl_port *port;
    bool is_dialling;
    bool is_nearby; /* it is that second link, whose `leader` has PL_RPC_ANY_TERM */
    enum { PL_NODE_LINK_NONE, PL_NODE_LINK_OPENING, PL_NODE_LINK_READY, PL_NODE_LINK_CLOSING } state;
    struct pl_leader leader; /* who is dialled, or at the other end */
    struct pl_peer_link link;
    struct pl_buf frames; /* of this turn */
    uint64_t due_ms;      /* of the next dial, or the next OPEN */
    uint64_t deposed_ms;  /* since when `leader` is not known to lead; 0: it is */
    uint64_t replaced_ms; /* since when another is, or since `leader` last asked for more time */
    uint64_t busy_ms;     /* since when requests are open */
    uint64_t probed_ms;   /* when the replaced leader was asked for a sign of life; 0: it was not */

    struct pl_node_link_slot *slots; /* open requests by their numbers, from 1 */
    uint32_t slot_count, free_slot, open;
    uint64_t commit_term, commit_entry; /* the newest that a write's reply has named, until it is reported */
};

/** Close a link that is outdated or silent, and if one is `wanted`, make it. Returns whether requests may be sent now. */
bool pl_node_link_update(struct pl_node_link *link, bool wanted);

/** Of the second link: is its replica known to serve a read with this watermark? With several groups it may be on this node. */
bool pl_node_link_nearby_serves(const struct pl_node_link *link, uint64_t watermark);

/** True if it has dialled `node`, and waits for the socket. */
bool pl_node_link_awaits(const struct pl_node_link *link, uint16_t node);

/** A socket that was dialled. Takes it. */
void pl_node_link_adopt(struct pl_node_link *link, uint16_t node, struct pl_peer_socket socket);

/** Gather a request, which is then sent or has failed. */
void pl_node_link_send(struct pl_node_link *link, struct pl_forward *forward);

/** At the end of a turn: send what was gathered, and tell the shard what replies have said to be committed. */
void pl_node_link_flush(struct pl_node_link *link);

/** Tell the replica here what the replies have shown to be committed, so that it need not wait for the leader's next message. */
void pl_node_link_report_commit(struct pl_node_link *link);

/** Open requests are lost. Its memory is given back when the state is PL_NODE_LINK_NONE again. */
void pl_node_link_close(struct pl_node_link *link);

/** Ask the leader to interrupt the waiting calls whose clients have left. They are answered as usual. */
void pl_node_link_withdraw(struct pl_node_link *link);

#endif
