/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_RPC_RPC_SERVER_H
#define PL_DAEMON_RPC_RPC_SERVER_H

#include "base/list.h"
#include "protocol/peer/peer_link.h"
#include "protocol/peer/rpc_frames.h"

/**
 * The leader's end of a link for forwarded requests (link_pool.h). These rules hold for it:
 *
 *   - Requests begin in the order in which they come, and each is answered when it is done.
 *   - They run only while this node leads in the term that the link was opened for. Else they are refused, and never
 *     forwarded again. Only a link for PL_RPC_ANY_TERM may end at a follower, which serves eventual reads on it.
 *     The handler of a named request decides that for itself (named.h).
 *   - Access keys were checked where the client is connected.
 *   - Nothing is read while too many requests are under way, or too many replies are unsent.
 *   - A loop that stops answers what it has begun, and says that it has not done the rest.
 */
struct pl_rpc_server;
struct pl_loop;
struct pl_port;

/** What a loop does with the requests of its links. */
struct pl_rpc_handlers {
    size_t state_bytes; /* see pl_rpc_server_state() */
    /** Answer the request in `frame`, now or later. The frame is lent for the call. A failure closes the link, and logs `why`. */
    int (*serve)(struct pl_rpc_server *server, const struct pl_frame *frame, struct pl_reason *why);
    /** Free what the state holds. No request is under way. */
    void (*deinit)(struct pl_rpc_server *server);
};

/** Take over `socket`, which leads to `node`. The connection frees itself when it is closed. Returns its link, or NULL without memory. */
struct pl_peer_link *pl_rpc_server_open(struct pl_loop *loop, uint16_t node, struct pl_peer_socket socket);

/* For all connections of a loop. */

/** Read on where there is room again. */
void pl_rpc_servers_resume(struct pl_loop *loop);
/** Send the turn's replies. Returns true when one of them has room again: the loop must not sleep. */
bool pl_rpc_servers_flush(struct pl_loop *loop);
/** About once a second. `cut_all` closes them; unsent replies are lost. */
void pl_rpc_servers_tick(struct pl_loop *loop, bool cut_all);

/* --- for the files that serve RPCs --- */

struct pl_loop *pl_rpc_server_loop(const struct pl_rpc_server *server);
/** Of the group that the link is for. It has an attachment. */
struct pl_port *pl_rpc_server_port(const struct pl_rpc_server *server);
/** Memory for the handlers. It starts as zeroes, and lives as long as the server. */
void *pl_rpc_server_state(struct pl_rpc_server *server);
const struct pl_link *pl_rpc_server_link(const struct pl_rpc_server *server);
/** The term that the link was opened for, or PL_RPC_ANY_TERM. */
uint64_t pl_rpc_server_term(const struct pl_rpc_server *server);

/**
 * The sequence for a cold operation (node/router/cold_queue.h). GETs keep their order, and so do writes, because a client may have
 * pipelined them. NULL for other reads, and with several groups, where the sender keeps the order.
 */
struct pl_operation_sequence *pl_rpc_server_sequence(struct pl_rpc_server *c, enum pl_operation_name name);

struct pl_rpc_waiting_call;

/**
 * Call this before a cold operation runs again. It refuses a write whose link was given up or whose term has ended meanwhile, because
 * that must not run after those of the next link. `waiting` is as for pl_rpc_server_add_waiting(), or NULL.
 */
void pl_rpc_server_check_cold(const struct pl_rpc_server *c, struct pl_operation *op,
                              const struct pl_rpc_waiting_call *waiting);

/** Between the next two calls, append the reply's bytes here. */
struct pl_buf *pl_rpc_server_out(struct pl_rpc_server *server);
size_t pl_rpc_server_begin_reply(struct pl_rpc_server *server);
/** A reply that is too long for a frame becomes a failure. */
void pl_rpc_server_end_reply(struct pl_rpc_server *server, size_t begun, uint32_t number,
                             struct pl_rpc_reply reply);
/** The same, but a reply that is too long is only taken back. It then returns false, and the caller answers with the message below. */
bool pl_rpc_server_try_reply(struct pl_rpc_server *server, size_t begun, uint32_t number,
                             struct pl_rpc_reply reply);
extern const struct pl_reason pl_rpc_reply_too_long;

/** Answer a request of which nothing was done. PL_ENOTLEADER refuses it, so that it is sent again. `why` may be NULL. */
void pl_rpc_server_fail(struct pl_rpc_server *server, uint32_t number, int rc, const struct pl_reason *why);

/** False while too many requests are under way, or too many replies are unsent. */
bool pl_rpc_server_has_room(const struct pl_rpc_server *server);

/** Count a request that is answered later. It keeps the server from being freed. */
void pl_rpc_server_hold(struct pl_rpc_server *server, size_t bytes);
void pl_rpc_server_release(struct pl_rpc_server *server, size_t bytes);

/** A held request that may wait for long (model/call_wait.h), or a replay. It does not keep the link from reading others. */
struct pl_rpc_waiting_call {
    struct pl_operation *call; /* NULL: it was not added */
    uint32_t number, held_bytes;
    struct pl_list link;
    atomic_bool is_withdrawn;
};

/** Until it is removed, the call is withdrawn if its sender asks for that, the link ends, or the loop stops. */
void pl_rpc_server_add_waiting(struct pl_rpc_server *server, struct pl_rpc_waiting_call *waiting);
void pl_rpc_server_remove_waiting(struct pl_rpc_server *server, struct pl_rpc_waiting_call *waiting);

/** What an RPC leaves at the server for long: a poll that waits, or an open backup. It keeps the server from being freed too. */
struct pl_rpc_session {
    uint64_t id; /* for pl_rpc_server_find(); 0: none */
    /** Called about once a second, and with `must_end` in each turn once the link or the term is over. It may remove itself. */
    void (*look)(struct pl_rpc_session *session, bool must_end);
    struct pl_rpc_session *next, **at;
};

/** PL_EOVERLOAD: the link has too many. */
int pl_rpc_server_add(struct pl_rpc_server *server, struct pl_rpc_session *session);
void pl_rpc_server_remove(struct pl_rpc_server *server, struct pl_rpc_session *session);
/** NULL: there is none. */
struct pl_rpc_session *pl_rpc_server_find(struct pl_rpc_server *server, uint64_t id);

#endif
