/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PEERS_INTERNAL_H
#define PL_DAEMON_PEERS_INTERNAL_H

#include "daemon/peers/lookup.h"
#include "daemon/peers/peers.h"
#include "daemon/peers/slack.h"
#include "protocol/peer/handshaker.h"
#include "protocol/peer/peer_link.h"

#include <stdatomic.h>

/**
 * What the files of this folder share, and nobody else sees:
 *
 *     peers.c         the thread, and the way from and to others
 *     node.c          the table of other nodes: who may connect, which links count, who is dialled when
 *     contact.c       one connection: HELLO, then frames
 *     request_link.c  links for forwarded requests, until they are handed over
 *     seeds.c         host names at which further nodes may be found
 *     lookup.c        the addresses of a host
 *     slack.c         how much longer the timeouts are on a starved machine
 *
 * All but the mailbox and the atomics belongs to the peers thread.
 */

/** While so much was received and not given back, nothing more is read. */
#define PL_PEERS_LENT_BYTES_MAX ((size_t)64 << 20)

/** The uses whose links stay on this thread: one of each leads to every node. */
enum { PL_LINKS_KEPT = PL_LINK_REQUESTS };

enum { PL_BEATS_MAX = 16 }; /* of leaders on one node. Those of further ones are not repeated */

/** The last heartbeats between two nodes, one for each leader. */
struct pl_beats {
    struct pl_beat {
        struct pl_consensus_message message; /* no term: there was none, or it has ended */
        uint64_t at_ms;
    } each[PL_BEATS_MAX];
};

/** One connection. It frees itself when it is closed. */
struct pl_contact {
    struct pl_peer_link link;
    struct pl_peers *peers;
    struct pl_contact *next, **at; /* all of them */
    struct pl_peer_node *node;     /* whom it dials, or who has come; NULL: nobody knows yet */
    enum pl_link_use use;
    uint32_t origin; /* of a link for requests that was dialled here */
    uint16_t callee; /* likewise: the number of the node that was dialled */
    bool greeted;    /* the other side has said HELLO */
    bool settled;    /* both have, and each may send messages */
    bool quiet;      /* its end is nothing to log */
    bool refused;    /* one side has said why it ends */
    uint64_t began_ms, spoke_ms;
    struct pl_beats beats;      /* of leaders there */
    uint64_t message_ms;        /* when a message came last */
    uint64_t beat_ms;           /* when one was delivered last, or repeated */
    uint64_t retired_ms;        /* since when there is a better link; 0: this one counts */
    struct pl_hello hello;      /* the other side's */
    union pl_endpoint endpoint; /* that was dialled */
    char remote[64];            /* the address of the other side */
};

/** Another node, or an address at which there may be one. */
struct pl_peer_node {
    struct pl_peers *peers;
    bool used;
    bool is_probe; /* only finds out who answers at `endpoint`, which is an address of a seed */
    struct pl_peer_status status;
    struct pl_contact *links[PL_LINKS_KEPT]; /* those that count */
    struct pl_contact *dialled[PL_LINKS_KEPT];
    uint64_t begun_ms, heard_ms; /* 0: never */

    struct pl_lookup lookup;    /* of status.address */
    union pl_endpoint endpoint; /* where it last answered, or else a guess from where it has connected */
    bool is_guess;
    bool
        has_hung_up[PL_LINKS_KEPT]; /* it has closed the last connection that was dialled, before its HELLO */
    uint32_t attempts, pause_ms;
    uint64_t due_ms;
    uint64_t resolving_since_ms; /* 0: no dial waits for the lookup */

    struct pl_beats beats; /* of leaders here */
};

enum { PL_SEEDS_MAX = 2 * PL_PEERS_MAX, PL_ANSWERS_MAX = 4 * PL_PEERS_MAX };

struct pl_seed {
    struct pl_address name;
    struct pl_lookup lookup;
    uint64_t queried_ms;
    bool is_listed; /* see struct pl_peer_status */
};

/** The process that last answered at an endpoint. */
struct pl_answer {
    union pl_endpoint endpoint;
    uint64_t run, at_ms;
};

/** What another thread wants. */
struct pl_peers_order {
    struct pl_peers_order *next;
    enum { PL_ORDER_DIAL, PL_ORDER_DIAL_FOR_REQUESTS, PL_ORDER_FORGET, PL_ORDER_POST } what;
    struct pl_address address;
    uint16_t node;
    uint32_t origin;
    enum pl_frame_kind kind;
    uint16_t group;
    struct pl_buf payload;
};

struct pl_peers {
    struct pl_peers_options options;
    struct pl_address address;
    int fds[PL_ADDRESS_SOCKETS_MAX];
    uint32_t fd_count;
    uv_loop_t uv;
    uv_thread_t thread;
    uv_async_t wake;
    uv_timer_t tick;
    struct pl_handshaker handshaker;
    struct pl_peer_scratch *scratch;
    struct pl_tls_keys *keys; /* NULL: plain, and on this machine alone */
    struct pl_contact *contacts;
    struct pl_peer_node nodes[PL_PEERS_MAX];
    uint32_t node_count; /* later ones were never used */
    struct pl_seed seeds[PL_SEEDS_MAX];
    uint32_t seed_count;
    struct pl_answer answers[PL_ANSWERS_MAX];
    struct pl_buf frame;      /* scratch for one that is sent */
    struct pl_reason refused; /* what was logged last of somebody refused, and when */
    uint64_t refused_ms;
    bool is_accepting; /* the last turn has accepted a connection, so more may be waiting */
    bool is_crowded;   /* so many connections have not said HELLO that they could keep nodes out */
    bool stopping;
    struct pl_slack slack;

    atomic_uint slack_ms;
    atomic_bool has_reached_itself;
    atomic_size_t lent_bytes; /* of messages that were received and not given back */
    atomic_bool held;         /* because of them, links are */
    struct pl_peers_leader {
        atomic_uint member; /* 0: the place is free */
        atomic_ullong term, at_ms;
    } leaders[PL_BEATS_MAX];

    uv_mutex_t inbox_lock; /* held while messages are handed over */
    bool inbox_open;

    uv_mutex_t lock; /* of what follows: the mailbox */
    struct pl_group_message *messages, **messages_end;
    struct pl_peers_order *orders, **orders_end;
    bool stop_wanted;
    struct pl_peer_status shown[PL_PEERS_MAX];
    uint32_t shown_count;
};

/* --- peers.c --- */

/** Keep what a leader that has sent `message` would say if it had no entries to send, or that it does not lead. */
void pl_peers_note_beat(struct pl_beats *beats, const struct pl_consensus_message *message, uint64_t now_ms);

/** Bring the list of pl_peers_list() up to date. */
void pl_peers_show(struct pl_peers *peers);

/* --- contact.c --- */

/** True for the kinds of frames that pl_peers_post() sends. */
bool pl_contact_is_post(enum pl_frame_kind kind);

/** Dial `node` for a link of this use. `origin` is for PL_LINK_REQUESTS. Returns an errno if it fails at once. */
int pl_contact_dial(struct pl_peer_node *node, enum pl_link_use use, uint32_t origin,
                    const union pl_endpoint *to);
void pl_contact_accept(struct pl_peers *peers, int fd);
/** Close it because of what `why` says. */
void pl_contact_end(struct pl_contact *contact, const struct pl_reason *why);
/** The same, and the other side is told. */
void pl_contact_refuse(struct pl_contact *contact, const struct pl_reason *why);
/** Send a sign of life when it is due, and end a link that is silent. */
void pl_contact_tick(struct pl_contact *contact, uint64_t now_ms);
/** Send what peers->frame holds: a frame whose payload is complete, and whose header is not written yet. */
void pl_contact_send(struct pl_contact *contact, enum pl_frame_kind kind);
void pl_contact_send_to_group(struct pl_contact *contact, enum pl_frame_kind kind, uint16_t group);
/** Tell the node at the other end where another one is. */
void pl_contact_introduce(struct pl_contact *contact, const struct pl_peer_node *other);
/** Begin a frame in peers->frame: what is appended to it is the payload. */
struct pl_buf *pl_contact_begin(struct pl_peers *peers);

/* --- node.c --- */

void pl_peer_node_dial(struct pl_peers *peers, const struct pl_address *address, bool is_listed);
/** Does nothing if the endpoint is in the table already, or the table is full. */
void pl_peer_node_add_probe(struct pl_peers *peers, const union pl_endpoint *endpoint);
/** Ignores probes. NULL: not known. */
struct pl_peer_node *pl_peer_node_find_address(struct pl_peers *peers, const struct pl_address *address);
bool pl_peer_node_is_connected(const struct pl_peer_node *node);
void pl_peer_node_forget(struct pl_peers *peers, uint16_t number);
/** By its number in the cluster, and rather one that is connected; NULL: not known. */
struct pl_peer_node *pl_peer_node_find(struct pl_peers *peers, uint16_t number);
/** It is this node that answers at its own address. */
bool pl_peer_node_is_self(const struct pl_peers *peers, const struct pl_hello *hello);
/** Who listens at this host does so at all addresses of its machine. */
bool pl_peer_node_is_everywhere(const char *host);
/** The host leads to the machine itself, wherever one asks. */
bool pl_peer_node_is_loopback(const char *host);
void pl_peer_node_drop(struct pl_peer_node *node);
/** May this node be connected? 0, or a failure with the sentence that both sides log. */
int pl_peer_node_judge(struct pl_contact *contact, struct pl_reason *why);
/** Both have said HELLO: from now on the link counts, unless there is a better one. */
void pl_peer_node_settle(struct pl_contact *contact);
/** The connection has ended, or was never made. */
void pl_peer_node_lost(struct pl_contact *contact, const struct pl_reason *why);
void pl_peer_node_tick(struct pl_peer_node *node, uint64_t now_ms);
/** Dial the next of the node's endpoints that does not fail at once. Returns NULL, or why there is none. */
const char *pl_peer_node_connect(struct pl_peer_node *node, enum pl_link_use use, uint32_t origin);

/* --- seeds.c --- */

/** If the node's address is a host name, keep looking for nodes under that name. */
void pl_seeds_add(const struct pl_peer_node *node);
bool pl_seeds_has(const struct pl_peers *peers, const struct pl_address *name);
/** Remember who has said HELLO on a link that was dialled here. */
void pl_seeds_note_answer(const struct pl_contact *contact);
/** Does the endpoint lead to this node, or to a connected node whose address is not `except`? */
bool pl_seeds_is_taken(struct pl_peers *peers, const union pl_endpoint *endpoint,
                       const struct pl_address *except);
void pl_seeds_tick(struct pl_peers *peers, uint64_t now_ms);
void pl_seeds_clear(struct pl_peers *peers);

/* --- request_link.c --- */

/** Nothing when the node is not connected, an earlier dial is still awaited, or there is no memory. */
void pl_request_link_want(struct pl_peers *peers, uint16_t number, uint32_t origin);
/** As pl_peer_node_judge(). */
int pl_request_link_judge(const struct pl_contact *contact, struct pl_reason *why);
/** The contact's link is closed: if it was detached, its connection goes to whoever serves requests. */
void pl_request_link_hand_over(struct pl_contact *contact);

#endif
