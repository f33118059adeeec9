/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_RPC_RETRY_QUEUE_H
#define PL_DAEMON_RPC_RETRY_QUEUE_H

#include "node/replica/role.h"
#include "protocol/net/link.h"
#include "protocol/peer/rpc_frames.h"

/**
 * A request that is forwarded to the leader, and the queue in which it keeps its order.
 *
 *     waiting ─▸ sent ─┬▸ answered ─▸ (this node has applied a change of tables) ─▸ done
 *        ▴ │           ├▸ lost with its link, and must not be done twice ─▸ failed: PL_EUNSURE
 *        └─│───────────┘  refused, or lost and may be repeated
 *          └▸ nobody leads in time ─▸ failed: PL_ENOTLEADER
 *
 * After a refusal or a loss its queue sends nothing until all that is open is back. Only then is it known what may be repeated:
 * nothing that a later write has overtaken. Such a request fails with PL_ECLOSED, or with PL_EUNSURE if it may have written.
 * Each leg has its own queue. These are the decisions alone; rpc_client.h has the clock, node_link.h the socket.
 */
struct pl_forward;

/** Requests that take effect, and are done, in the order in which they were added. Zeroes are an empty one. */
struct pl_retry_queue {
    struct pl_forward *first, *last;
    struct pl_forward *unsent; /* none before it waits */
    uint32_t open;             /* sent, and not back */
    bool interrupted;          /* one came back without a reply */
    uint64_t resume_ms;        /* the RPC client's, as is the next */
    struct pl_retry_queue *next;
};

enum pl_forward_kind {
    PL_FORWARD_READ,
    PL_FORWARD_IDEMPOTENT, /* a write that is done once, however often it is sent */
    PL_FORWARD_WRITE,
};

/** Of a request that consists of `op`. */
enum pl_forward_kind pl_forward_kind_of(const struct pl_operation *op);

enum pl_forward_state { PL_FORWARD_WAITING, PL_FORWARD_SENT, PL_FORWARD_ANSWERED, PL_FORWARD_FAILED };

struct pl_forward {
    /* The owner sets these. Views are lent until `done`. */
    struct pl_rpc_request request;
    enum pl_forward_kind kind;
    const struct pl_link *client; /* once it is closing, the request is not sent any more. May be NULL */
    bool abandoned;               /* the same for a request without a client; it may be set at any time */
    bool is_eventual;             /* a read that any replica may answer */
    bool is_routed;               /* by scatter.h: its reply does not wait until this node has applied it */
    bool
        may_wait; /* a call with WAIT that is alone in its queue. `client` is the link of a struct pl_client */
    const atomic_bool
        *is_unwanted; /* of a replay or a wait: once it is true, the leader is asked to end it. May be NULL */
    bool is_withdrawn;     /* the leader has been told that this client has left */
    bool raises_watermark; /* its reply does so even if it has written nothing */
    struct pl_role
        *restored_role; /* not NULL: its success sets the first watermark of that role since the start */
    struct pl_role_keys keys; /* its reply raises the watermarks of only these, if they are known */
    struct pl_buf *reply;     /* gets the reply's bytes, in place of what it held */
    /* By the boot clock; 0: never. From then on it fails with PL_EMOVED instead of being sent. */
    uint64_t expires_ms;
    /** 0: `reply` and `status` are the leader's. `why` may be NULL. The forward is the owner's again. */
    void (*done)(struct pl_forward *forward, int rc, const struct pl_reason *why);

    /* The rest begins as zeroes. */
    uint16_t status;
    enum pl_forward_state state;
    enum pl_outcome outcome;     /* so far: a write that was lost with its link may have been written */
    int rc;                      /* when it has failed */
    const struct pl_reason *why; /* lent until `done`; may be NULL */
    uint64_t entry;              /* of the log: it covers what was written */
    uint64_t since_ms;           /* it waits, for a leader or for that entry */
    bool retried;
    bool counted; /* among those that wait for a leader */
    struct pl_retry_queue *queue;
    struct pl_retry_queue alone; /* for one that keeps order with no other */
    struct pl_forward *next;
};

/** Why a request is not repeated, with PL_ECLOSED. */
extern const struct pl_reason pl_forward_overtaken;

void pl_retry_queue_add(struct pl_retry_queue *queue, struct pl_forward *forward, uint64_t now_ms);

/** The next one to be sent, or NULL. The caller tells pl_forward_sent() or pl_forward_fail(). */
struct pl_forward *pl_retry_queue_take_unsent(struct pl_retry_queue *queue);

/** If all of an interrupted queue is back: decide what is sent again, and return true. */
bool pl_retry_queue_resume(struct pl_retry_queue *queue);

/** Take the first, which is answered or has failed. */
struct pl_forward *pl_retry_queue_take(struct pl_retry_queue *queue);

void pl_forward_sent(struct pl_forward *forward);
/** What becomes of one that was sent: the leader replies, or refuses, or nobody knows. */
void pl_forward_replied(struct pl_forward *forward, const struct pl_rpc_reply *reply, uint64_t now_ms);
void pl_forward_refused(struct pl_forward *forward, uint64_t now_ms);
void pl_forward_lost(struct pl_forward *forward, uint64_t now_ms);

/** Give up one that is not open. If it may have been written, it fails with PL_EUNSURE instead. */
void pl_forward_fail(struct pl_forward *forward, int rc, const struct pl_reason *why);

#endif
