/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_HTTP_API_CALL_H
#define PL_DAEMON_HTTP_API_CALL_H

#include "daemon/local/faults.h"
#include "daemon/loop/loop.h"
#include "daemon/rpc/port.h"
#include "protocol/dynamo/dynamo.h"

struct pl_http_head;

/** One call of DynamoDB's API whose signature is good, from its target and body to its answer. A client has sent it, or a node. */
struct pl_api_call {
    /* The owner sets these. Views are lent until `done`; outside a cluster `head` and `host` only while the call begins. */
    struct pl_loop *loop;
    const struct pl_loop_guest *guest; /* where the call runs; NULL: at the loop's own node */
    struct pl_rpc_request asked;
    const struct pl_http_head
        *http_head;               /* the client's, while the call begins; NULL: a node has sent the call */
    const struct pl_link *client; /* as in struct pl_forward */
    struct pl_clock clock;
    bool deferrable; /* a GetItem may wait for the end of the turn */
    /** `dynamo` has status and body, unless `outcome` is PL_OUTCOME_REFUSED: then the call is the leader's to answer. */
    void (*done)(struct pl_api_call *call);
    /** Run `dynamo.op` at another node, and then call pl_api_call_resume(). NULL: such a call is refused whole. */
    void (*send)(struct pl_api_call *call);
    /** `dynamo.op` was set aside, and is about to run: see pl_rpc_server_check_cold(). May be NULL. */
    void (*check_cold)(struct pl_api_call *call);

    /* Set by a cache, and cleared by the owner in `done`. */
    const char *cache_result; /* "hit" or "miss"; NULL: it was passed through, or refused */
    struct pl_bytes
        cached_body; /* if not empty, the answer instead of `dynamo.body`; good only during `done` */

    struct pl_fault fault; /* that a test has asked for. The owner carries out a delay, and clears it */

    bool was_sent; /* one of its operations */
    enum pl_outcome outcome;
    struct pl_operation_sequence sequence; /* tells the router that a connection has only this one */
    struct pl_dynamo_request dynamo;       /* fresh, or reset */
};

/** `done` is called exactly once: now, or when the call's operations are back. */
void pl_api_call_run(struct pl_api_call *call);

/** For `is_signed_for` of a struct pl_dynamo_context, whose `sender` is the call's `http_head`. */
bool pl_api_call_is_signed_for(const void *http_head, struct pl_bytes region);

/** The operation that was sent has its reply. */
void pl_api_call_resume(struct pl_api_call *call);

/** As pl_faults_inject(), unless the call has a fault already. Only for a loop with `options.local`. */
bool pl_api_call_inject_fault(struct pl_api_call *call);

/** Log a refusal or an administrative action. Only for a call whose verdict is decided. */
void pl_api_call_audit(const struct pl_api_call *call);

/** Of one that was refused. */
enum pl_forward_kind pl_api_call_kind(const struct pl_api_call *call);

/** The keys that a refused call will write at the leader, as pl_request_keys(). */
struct pl_role_keys pl_api_call_keys(struct pl_api_call *call);

#endif
