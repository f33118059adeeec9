/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_HTTP_EXCHANGE_H
#define PL_DAEMON_HTTP_EXCHANGE_H

#include "daemon/http/api_call.h"
#include "daemon/http/http_shared.h"
#include "protocol/http/encoding.h"
#include "protocol/http/http.h"

/**
 * One HTTP request and its reply, from the end of its head until the last byte is given to the link. A loop
 * keeps finished ones with their memory for the next requests. So a request normally needs no allocation.
 */
struct pl_exchange {
    struct pl_client *client;
    void (*answered)(struct pl_exchange *exchange); /* `reply` and `answer` are set. It takes the exchange */
    struct pl_exchange *next;                       /* among the spares */

    struct pl_http_head head; /* good only until it is served: see pl_endpoint_serve() */
    struct pl_buf head_text;  /* a copy, when the head must wait for its body */
    struct pl_buf body;       /* as it came */
    struct pl_buf unpacked;   /* when it came packed */
    struct pl_http_chunks chunks;
    enum pl_encoding accepts;
    bool keep_alive;
    bool head_only; /* a reply to HEAD: all but its body */

    struct pl_http_reply reply;
    struct pl_bytes answer; /* the reply's body */
    struct pl_buf more;     /* lines of the reply's head */
    char content_type[32];
    char request_id[PL_HTTP_REQUEST_ID_LEN];
    struct pl_api_call call;
    uint64_t began_ns; /* of a call that is being measured (request_metrics.h); 0: none is */
    uint32_t call_index;
    struct pl_key_set *keys;           /* a reference, so that the call's key outlives a reload */
    struct pl_dynamo_listing *listing; /* while the call's answer is filtered; else NULL */
    struct pl_forward forward;         /* set when it is forwarded */
    struct pl_line_call *line_call;    /* while a line of the console or POST /call/NAME runs; else NULL */
    /* While an operation of the call is at another node. POST /call/NAME keeps its line in the first. */
    struct pl_buf rpc_request, rpc_reply;
    struct pl_tables *rpc_tables; /* a reference to those with which it was parsed */
};

/** An empty exchange, or NULL: no memory. */
struct pl_exchange *pl_exchange_take(struct pl_http_shared *shared);

/** Release what it holds, and the exchange itself. */
void pl_exchange_release(struct pl_http_shared *shared, struct pl_exchange *exchange);

void pl_exchange_free(struct pl_exchange *exchange);

/** Make `head` good until the answer. PL_ENOMEM. */
[[nodiscard]] int pl_exchange_keep_head(struct pl_exchange *exchange);

/** Check the request's signature, and leave its key in `call.dynamo.access`. False: `refusal` says why, and a wrong key is logged. */
bool pl_exchange_verify(struct pl_exchange *exchange, struct pl_sigv4_refusal *refusal);

#endif
