/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_REQUEST_H
#define PL_DAEMON_LINE_REQUEST_H

#include "daemon/loop/loop.h"
#include "daemon/rpc/port.h"
#include "daemon/rpc/rpc_server.h"
#include "model/call_wait.h"
#include "protocol/line/line.h"

/**
 * One request of the line protocol, from its line to its reply. A client has sent it, or a node. A loop keeps finished ones with
 * their memory for the next requests. So a request normally needs no allocation.
 */
struct pl_request {
    struct pl_operation op;
    struct pl_loop *loop;
    struct pl_forward forward;          /* set when it is forwarded */
    struct pl_buf reply;                /* the leader's, or one that was written ahead of its turn */
    struct pl_rpc_waiting_call waiting; /* see pl_request_hold() */
    size_t large_bytes;                 /* of a spare: its part of the loop's `large_spare_bytes` */

    /* What follows is zeroes in an empty request. The owner sets these: */
    struct pl_line line;               /* views into the input, into op.arena, or into `text` */
    struct pl_bytes modules;           /* of a RELOAD that another node has forwarded; lent while it begins */
    const struct pl_link *link;        /* once it is closing, nobody waits for the reply */
    struct pl_buf *rows;               /* they are appended within pl_request_run(), or just before `done` */
    struct pl_auth *authenticated;     /* whose key must allow the request; NULL: nothing is checked */
    const struct pl_loop_guest *guest; /* whose tables it uses; NULL: those of the loop's node */
    const unsigned *eval;    /* replaces the loop's setting, which is for the line port; may be NULL */
    bool is_from_node;       /* which has checked what its client may do */
    bool lacks_admin;        /* that node has marked it (protocol/access/forwarded_key.h) */
    bool is_public;          /* it must be a public call (model/caller.h) */
    bool is_attempt;         /* of a waiting call (waiting_call.h) */
    bool may_redirect;       /* see `asked.call.allows_redirect` */
    uint32_t wait_left_ms;   /* of an attempt: it replaces the time in the line's WAIT clause */
    uint64_t deadline_ms;    /* that another node has sent beside the line; 0: none */
    bool wants_working_time; /* see waiting_call.h */
    bool is_broadcast;       /* another node has sent it to all (broadcast.h) */
    bool deferrable;         /* a GET may wait for the end of the turn */
    bool may_be_cold;        /* it may wait for the disk elsewhere (node/router/cold_queue.h) */
    struct pl_operation_sequence *sequence; /* see struct pl_operation */
    bool behind_forwarded; /* what needs the leader is refused, even if this node has just begun to lead */
    /** With several groups: may it be scattered now? If not, the owner calls pl_request_leave() later. May be NULL. */
    bool (*may_leave)(struct pl_request *request);
    void (*done)(struct pl_request *request);
    void *owner;

    /* The owner's own. */
    struct pl_request *next; /* in a connection's queue, or among the spares */
    struct pl_request **at; /* what points to it, while it has a tag and is among its connection's `tagged` */
    uint64_t began_ns;      /* see request_metrics.h */
    uint32_t number;        /* of the frame that has brought it */
    size_t frame_bytes;     /* of the operation in that frame */
    uint8_t trailer;        /* what that frame asks for after the reply (daemon/rpc_operation.c) */
    size_t held_bytes;      /* of its reply while that waits for its turn */
    size_t weight_bytes;    /* its part of the connection's `forwarded_bytes` */
    bool expects_item;      /* it is among the connection's `items_expected` */
    bool in_order;          /* no tag: its reply waits for the replies before it */
    bool complete;          /* its reply is known and waits for its turn */
    bool written;           /* that reply is the bytes of `reply` */

    struct pl_request_order {
        uint64_t key; /* the hash of its partition key, or of its whole key */
        bool has_key, is_eventual;
    } order; /* see order.h */

    bool is_scattered; /* see scatter.h. Its rows wait in `answer` */
    bool is_rpc;       /* it is refused before any router has seen it, and travels as an operation */
    bool waits;        /* it is a call with WAIT (waiting_call.h) */
    bool is_untimed;   /* such a call whose working time is not known */
    bool is_given_up;  /* such a call has ended because its client has left */
    bool kept;         /* the line is a copy */
    struct pl_waiting_call *waiting_call; /* of a call with WAIT, while it is under way */
    atomic_bool is_cancelled;             /* of its attempt: it must end its wait */
    struct pl_request *next_counting;     /* in the loop's list of COUNTs */
    struct pl_buf
        text; /* COUNT: the line, which is read again for each page. EVAL, an attempt: as it is forwarded */
    /* COUNT: the key where the next page starts. A RELOAD that is refused: the modules. An RPC: the operation. TABLES,
 * CLIENTS: the reply. Other verbs: the reply's JSON. */
    struct pl_buf answer;
    struct {
        uint64_t count, scanned, table_halves, index_halves;
    } pages; /* COUNT: the sums of the pages so far */
};

/** In a cache (backend.h), this takes every request once it is parsed and allowed. Its `owner` is its connection. */
struct pl_line_backend {
    /** As pl_request_run(). It may set `written`, with the reply in `reply`. */
    bool (*run)(struct pl_request *request);
    /** End a running call with WAIT soon, but not within this function. */
    void (*withdraw)(struct pl_request *request);
};

/** An empty request, or NULL: no memory. */
struct pl_request *pl_request_take(struct pl_loop *loop);

/** Release what the request holds, and the request itself. */
void pl_request_release(struct pl_request *request);

/** Frees the loop's spare requests. */
void pl_request_free_spares(struct pl_loop *loop);

/** Is the verb one that pl_request_run() takes? The others concern the connection, which answers them. */
static inline bool pl_request_takes(const struct pl_verb *verb)
{
    return verb->kind == PL_VERB_OPERATION || verb->kind == PL_VERB_ADMIN;
}

static inline struct pl_attachment *pl_request_attachment(const struct pl_request *request)
{
    return request->guest == NULL ? request->loop->attachment : request->guest->attachment;
}

static inline struct pl_router *pl_request_router(const struct pl_request *request)
{
    return request->guest == NULL ? request->loop->router : pl_attachment_router(request->guest->attachment);
}

/** True: it has its reply. False: `done` will be called exactly once, later, and the line is kept until then. */
bool pl_request_run(struct pl_request *request);

/** For the functions that return whether a request has its reply: it has, and that is `rc`. */
static inline bool pl_request_end(struct pl_request *request, int rc)
{
    request->op.reply.rc = rc;
    return true;
}

/** Scatter a request that `may_leave` has held back. `done` is called exactly once: now, or later. */
void pl_request_leave(struct pl_request *request);

/** Append the line of a parsed attempt from its verb on, with `wait_left_ms` as the time of its WAIT clause, and no deadline. */
void pl_request_write_attempt(const struct pl_request *attempt, struct pl_buf *out);

/** The end of a parsed line that is its DEADLINE clause. It may be empty. */
static inline struct pl_bytes pl_request_deadline_clause(const struct pl_request *request)
{
    const struct pl_line *line = &request->line;

    return pl_bytes(line->rest.data + line->rest.len - line->deadline_len, line->deadline_len);
}

/** Give an attempt the error with which another server has answered its line, if `lines` end with one. */
void pl_request_take_error(struct pl_request *attempt, struct pl_bytes lines);

/** Read the next page of a COUNT. */
void pl_request_count_on(struct pl_request *request);

/** Append what follows its rows. Call it before the router rests: an item may be a view of the database. */
void pl_request_write_reply(const struct pl_request *request, struct pl_buf *out);

/* --- in a cluster --- */

/** As pl_rpc_server_hold(), for a request whose `owner` is that server. */
static inline void pl_request_hold(struct pl_request *request, size_t bytes)
{
    pl_rpc_server_hold(request->owner, bytes);
    if (pl_call_wait_ms(&request->op) == 0 && request->op.name != PL_OP_REPLAY_DEAD_LETTERS)
        return;
    request->waiting.call = &request->op;
    request->waiting.number = request->number;
    request->waiting.held_bytes = (uint32_t)bytes;
    pl_rpc_server_add_waiting(request->owner, &request->waiting);
}

static inline void pl_request_end_hold(struct pl_request *request, size_t bytes)
{
    pl_rpc_server_release(request->owner, bytes);
    if (request->waiting.call != NULL)
        pl_rpc_server_remove_waiting(request->owner, &request->waiting);
    request->waiting.call = NULL;
    atomic_store_explicit(&request->waiting.is_withdrawn, false, memory_order_relaxed);
}

/** May the leader answer such a request in this node's place? */
bool pl_request_may_travel(const struct pl_request *request);

/** Must one that has its reply be forwarded instead? */
static inline bool pl_request_is_refused(const struct pl_request *request)
{
    return request->op.reply.rc == PL_ENOTLEADER && request->loop->role != NULL &&
           pl_request_may_travel(request);
}

/** Of one that has its reply. One that is refused has left no rows, and its line is kept. */
enum pl_outcome pl_request_outcome(const struct pl_request *request);

/** Send one that is refused to the leader. `queue` and `done` are as in pl_rpc_client_add(). */
void pl_request_forward(struct pl_request *request, struct pl_retry_queue *queue,
                        void (*done)(struct pl_forward *forward, int rc, const struct pl_reason *why));

/**
 * Its forward is answered: leave the client's reply in `reply`. An attempt also gets the leader's error in `op.reply`.
 * PL_ENOMEM, or PL_EUNSURE for a write.
 */
int pl_request_complete_forward(struct pl_request *request);

#endif
