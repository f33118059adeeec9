/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_RPC_LINK_POOL_H
#define PL_DAEMON_RPC_LINK_POOL_H

#include "node/replica/role.h"
#include "protocol/peer/peer_link.h"

/**
 * In a cluster any node answers. What it cannot do itself goes to the leader, from I/O thread to I/O thread:
 *
 *     client ─▸ connection.c ─┬▸ rpc_client.c ─▸ node_link.c ═══ rpc_server.c ─┬▸ request.c  ─▸ router
 *     client ─▸ endpoint.c ───┘  order, waiting    frames        at the leader └▸ api_call.c ─▸ router
 *
 * In a ring, most requests travel as RPCs instead of the client's bytes: remote_operation.h, remote_tail.h, remote_backup.h.
 *
 * This is what the loops of a node share for it: the node's role, the room for requests that wait for a leader, and the way by
 * which links to other nodes reach them.
 */
struct pl_link_pool;
struct pl_loop;

enum { PL_LINK_POOL_WAITING_MAX = 10000, PL_LINK_POOL_WAITING_BYTES_MAX = 64 << 20 }; /* a server's */

struct pl_link_pool_options {
    struct pl_role *role; /* outlives the loops */
    uint16_t self;        /* this node's number */
    uint32_t
        loop_count; /* that take the links of other nodes. One more may join after them, and only dials */
    uint32_t gateway_loop_count; /* that also join after them, and only dial */
    bool has_reserve; /* the last of `loop_count` mostly sleeps (daemon/loop/balance.h), so it gets none */
    /** Ask for a link to `node`, which comes by pl_link_pool_adopt() or not at all. Any thread; it must not wait. */
    void (*dial)(void *state, uint16_t node, uint32_t origin);
    void *state;
    /* Of requests that wait for a leader: how long each may, and how many there may be. */
    uint32_t wait_ms;
    uint32_t waiting_max;
    size_t waiting_bytes_max;
};

/** NULL: no memory. */
struct pl_link_pool *pl_link_pool_new(const struct pl_link_pool_options *options);
/** After the loops have ended, and the last pl_link_pool_adopt(). NULL is allowed. */
void pl_link_pool_free(struct pl_link_pool *link_pool);

/** Take a link to `node`: the one that `origin` has asked for, or with 0 one that the node has dialled. Any thread. */
void pl_link_pool_adopt(struct pl_link_pool *link_pool, uint16_t node, uint32_t origin,
                        struct pl_peer_socket socket);

/* --- for the loops, each on its own thread --- */

const struct pl_link_pool_options *pl_link_pool_options(const struct pl_link_pool *link_pool);

/** From now on links come to this loop, and wake it. Returns its `origin`. */
uint32_t pl_link_pool_join(struct pl_link_pool *link_pool, struct pl_loop *loop);
void pl_link_pool_leave(struct pl_link_pool *link_pool, uint32_t origin);

struct pl_link_pool_link {
    struct pl_peer_socket socket;
    uint16_t node;
    bool dialled; /* by this node */
};

/** The oldest link that has come for a loop, whose socket is the caller's now. False: there is none. */
bool pl_link_pool_take_link(struct pl_link_pool *link_pool, uint32_t origin, struct pl_link_pool_link *out);

/** Count a request that waits for a leader. Returns whether there is room for it; it is counted either way. */
bool pl_link_pool_begin_wait(struct pl_link_pool *link_pool, size_t bytes);
void pl_link_pool_end_wait(struct pl_link_pool *link_pool, size_t bytes);

#endif
