/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PEERS_PEERS_H
#define PL_DAEMON_PEERS_PEERS_H

#include "base/clock.h"
#include "base/logger.h"
#include "protocol/net/address.h"
#include "protocol/net/secret.h"
#include "protocol/peer/frame.h"
#include "protocol/peer/hello.h"
#include "protocol/peer/peer_link.h"
#include "storage/raft/group.h"

/**
 * The links of this node to the others of its cluster, on a thread of their own.
 *
 *     shard's thread ── pl_peers_send() ─▸ peers thread ═══ TLS ═══ another's peers thread ── received() ─▸ shard's inbox
 *
 * The engine has no sockets: whoever starts both lends it these functions. Consensus allows that messages are lost, and so
 * they are when a node is not connected, when too many wait for it, and when there is no memory. All functions may
 * be called from any thread, unless they say otherwise, and none of them waits for another node.
 */
struct pl_peers;

enum { PL_PEERS_MAX = 143 }; /* other nodes that are known at a time: a full ring, and some that come or go */

/** Called on the peers thread, which serves all links: they must return soon. All but `received` may be NULL. */
struct pl_peers_events {
    /**
     * A message for the shard. Give it back with pl_peers_take_back() when the shard has received it. While more than 64 MiB are
     * not given back, nothing more is read.
     */
    void (*received)(void *state, struct pl_group_message *message);
    /**
     * A node has answered at its address, or has come by itself. Its addresses are worth remembering: after a restart,
     * pl_peers_dial() finds it there. `hello` is good until this returns.
     */
    void (*met)(void *state, const struct pl_hello *hello);
    /** May this node of the cluster connect? 0, or a failure with the sentence that both sides log. */
    int (*admit)(void *state, const struct pl_hello *hello, struct pl_reason *why);
    /** May `node` connect although `other` has the same name, because one of them replaces the other? */
    bool (*may_share_name)(void *state, uint16_t node, uint16_t other);
    /** May add to the HELLO that is about to be sent to the node dialled at `address`. */
    void (*calling)(void *state, const struct pl_address *address, struct pl_hello *hello);
    /** A node of another cluster is being refused. */
    void (*met_foreign)(void *state, const struct pl_hello *hello);
    /** A node from before base/oldest_peer.h is being refused, for this reason. */
    void (*met_outdated)(void *state, const struct pl_reason *why);
    /** What another node has posted. The frame is good until this returns. */
    void (*posted)(void *state, uint16_t from, const struct pl_frame *frame);
    /**
     * A connection for forwarded requests, which is the callee's now, and must end before pl_peers_stop(). `origin` is that of
     * pl_peers_dial_for_requests(); 0: the other node has dialled.
     */
    void (*linked)(void *state, uint16_t node, uint32_t origin, struct pl_peer_socket socket);
    void *state;
};

struct pl_peers_options {
    struct pl_hello self;             /* `wall_ms` and, when empty, `run` and `peer_address` are filled in */
    struct pl_address listen;         /* port 0: the system chooses one */
    const struct pl_secrets *secrets; /* copied; NULL: none, and all nodes are on this machine */
    uint32_t heartbeat_ms;            /* of consensus; 0: 50 */
    struct pl_clock clock;
    struct pl_random random;
    const struct pl_logger *logger;
    struct pl_peers_events events;
};

/**
 * Listen, and start the thread. PL_ECONFIG, with a sentence: `listen` is beyond this machine, and there is no secret. Else as
 * pl_address_listen(), except that an unknown host is PL_EIO.
 */
int pl_peers_start(const struct pl_peers_options *options, struct pl_peers **out, struct pl_reason *why);

/**
 * Whether `received`, `posted` and `linked` may be called: at first not, and not any more when this returns after false. What comes
 * meanwhile is lost. So the links can be there before the shard is, and after it.
 */
void pl_peers_open_inbox(struct pl_peers *peers, bool open);

/**
 * Close all links and end the thread. The inbox is closed before, and all messages are given back. No other thread may use
 * `peers` any more.
 */
void pl_peers_stop(struct pl_peers *peers);

/** Where it listens, with the port that was chosen. */
const struct pl_address *pl_peers_address(const struct pl_peers *peers);

/**
 * Keep links to whoever answers at `address`, from now on: what does not answer, or breaks, is dialled again after a pause, which
 * grows up to 2 s. An address that is known already, or this node's own, changes nothing; one more than PL_PEERS_MAX is only
 * logged. Nodes tell each other whom they are connected with, so one address of a cluster is enough. PL_ENOMEM.
 *
 * A host name may stand for several nodes, this one included. All of its IP addresses are dialled, also those that
 * it gets later.
 */
int pl_peers_dial(struct pl_peers *peers, const struct pl_address *address);

/** Make one more connection to a node that is connected, for `linked`. Nobody is told when that fails: ask again. */
void pl_peers_dial_for_requests(struct pl_peers *peers, uint16_t node, uint32_t origin);

/** Close the links to a node, and dial it no more. It is heard again when it comes by itself. PL_ENOMEM. */
int pl_peers_forget(struct pl_peers *peers, uint16_t node);

/** Send messages, as pl_shard_take_messages() gives them, each to its `node`. Takes them. */
void pl_peers_send(struct pl_peers *peers, struct pl_group_message *first);

/**
 * Send `payload`, a copy of it, by the link that is not the consensus's: a copy's request or answer, a status, ring
 * metadata, tables, charges, a roll call or an RPC between groups. `group` is the one that it is for, or 0. It may be lost, as messages are. PL_ENOMEM.
 */
int pl_peers_post(struct pl_peers *peers, uint16_t node, enum pl_frame_kind kind, uint16_t group,
                  struct pl_bytes payload);

/** Give back a message that was received. */
void pl_peers_take_back(struct pl_peers *peers, struct pl_group_message *message);

/**
 * The beat. A script may hold the shard's thread for long, and the others must not take that for death. While this was called
 * within the last 5 s with the term in which the shard leads (pl_group_lead_term()), its last heartbeats are repeated for it. They
 * have their old clock value, so that they confirm no read. 0: it does not lead, or hands over. Call it before each turn of
 * the shard, on its thread. `member` is its id in its group.
 */
void pl_peers_beat(struct pl_peers *peers, uint16_t member, uint64_t lead_term);

/** What is known of another node. */
struct pl_peer_status {
    struct pl_address address; /* where it is dialled; no host: it only comes by itself */
    struct pl_hello hello;     /* the last one; `directory` is zeroes: it has never answered */
    bool connected;            /* by the link for consensus */
    uint64_t silent_ms;        /* since anything came from it; UINT64_MAX: nothing ever */
    struct pl_reason trouble;  /* why there is no link; empty: none is known */
    bool is_listed;            /* pl_peers_dial() has named it. Only kept while the inbox is closed */
    bool is_dual_stack;        /* it is listed by a name with both IPv4 and IPv6 addresses */
    bool was_refused; /* the last connection ended with a refusal by either side, so the node was running */
    bool was_cut;     /* a link has ended without a refusal, and no attempt to dial has failed since */
};

/**
 * Append the address where clients reach a node, HOST:PORT. If it listens for them everywhere, the host is the one at which it is
 * reached from here. Nothing: it is not known.
 */
void pl_peers_client_address(struct pl_peers *peers, uint16_t node, struct pl_buf *out);
/** The same, from its status; empty: it is not known. */
void pl_peer_client_address(const struct pl_peer_status *status, char text[PL_ADDRESS_TEXT_MAX]);

/** Write up to PL_PEERS_MAX of them to `out`, and return how many. */
uint32_t pl_peers_list(struct pl_peers *peers, struct pl_peer_status *out);

/** What this node should add to its timeouts for other nodes, because it lacks CPU time: see slack.h. */
uint32_t pl_peers_slack_ms(struct pl_peers *peers);

/** True once an address that was dialled has led to this node itself. The list leaves such addresses out. */
bool pl_peers_has_reached_itself(struct pl_peers *peers);

#endif
