/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_RPC_RPC_CLIENT_H
#define PL_DAEMON_RPC_RPC_CLIENT_H

#include "daemon/rpc/node_link.h"

/**
 * The requests that one loop forwards to one group (link_pool.h). At the end of each turn it sends what may be sent, and finishes what is
 * over. Requests wait while nobody leads. A write's reply raises the node's watermark, so that its client's later reads see it.
 */
struct pl_rpc_client {
    struct pl_loop *loop;
    struct pl_role *role; /* in its group */
    bool is_expected;     /* requests may come soon, so the link is made now */
    bool awaits_entry;    /* a reply is held back until this node has applied its entry */
    bool is_ticking;
    bool is_closed; /* and its memory may be freed */
    struct pl_node_link link, nearby;
    bool has_nearby_reads;         /* since the last turn */
    bool nearby_ready;             /* like `ready` */
    bool ready;                    /* the link was, at the end of the last turn */
    uint64_t served_ms;            /* when a request last found that so, or nobody before it */
    struct pl_retry_queue *queues; /* those that are not empty, oldest first */
    struct pl_retry_queue **queues_end;
    uint32_t
        away; /* routed requests that are sent. There may be thousands, so they are not in that list until they are back */
    uv_timer_t timer;          /* this and the next bring turns while there are queues */
    struct pl_watcher watcher; /* of the role */
    struct pl_watch watch;
};

/** On the loop's thread, as all below. */
void pl_rpc_client_open(struct pl_rpc_client *rpc_client, struct pl_port *port);

/** When the loop has no clients any more. Call it in each turn until it returns true. */
bool pl_rpc_client_close(struct pl_rpc_client *rpc_client);

/** Writes and consistent reads: only the leader can do them. */
bool pl_rpc_client_needs_leader(const struct pl_operation *op);

/** Is `op` one that a node in this role need not try? `role` is NULL outside a cluster. */
static inline bool pl_rpc_client_takes(const struct pl_role *role, const struct pl_operation *op)
{
    return role != NULL && pl_role_lead_term(role) == 0 &&
           (pl_rpc_client_needs_leader(op) || !pl_role_serves_reads(role));
}

/**
 * Nothing of the request was done here. It follows the others of `queue`; NULL: it waits for none. `done` is called exactly
 * once, at the end of this turn or of a later one.
 */
void pl_rpc_client_add(struct pl_rpc_client *rpc_client, struct pl_retry_queue *queue,
                       struct pl_forward *forward);

/** For node_link.c: a request that was sent is answered, refused or lost. */
void pl_rpc_client_take_back(struct pl_rpc_client *rpc_client, struct pl_forward *forward);

static inline bool pl_rpc_client_is_busy(const struct pl_rpc_client *rpc_client)
{
    return rpc_client->queues != NULL || rpc_client->away > 0;
}

/** Call this after adding a request late in a turn, so that it does not wait for a timer. */
void pl_rpc_client_hurry(struct pl_rpc_client *rpc_client);

/** Takes a socket that was dialled. False: it waits for none from this node. */
bool pl_rpc_client_adopt(struct pl_rpc_client *rpc_client, uint16_t node, struct pl_peer_socket socket);

/** Open requests are lost. */
void pl_rpc_client_close_links(struct pl_rpc_client *rpc_client);

void pl_rpc_client_end_turn(struct pl_rpc_client *rpc_client);

#endif
