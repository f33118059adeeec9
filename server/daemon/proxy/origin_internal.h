/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PROXY_ORIGIN_INTERNAL_H
#define PL_DAEMON_PROXY_ORIGIN_INTERNAL_H

#include "daemon/proxy/credentials.h"
#include "daemon/proxy/origin.h"
#include "protocol/http/http_response.h"
#include "protocol/net/tls.h"

/** The state behind origin.h, for origin.c and origin_slots.c. */

struct connection {
    struct pl_origin *origin;
    struct connection *next, **link_to;
    enum { RESOLVING, CONNECTING, OPEN, CLOSING } phase;
    uint32_t url;
    uv_getaddrinfo_t lookup;
    struct addrinfo *found, *untried;
    uv_connect_t connect;
    struct pl_link link;
    bool has_link;
    struct pl_tls *tls;
    uint64_t deadline_ms; /* for connecting; once it has answered, for staying idle */
    uint64_t sent_ms;     /* of its call; before the first one, when it was opened */
    bool has_answered;
    bool has_identified; /* it has answered a fill, from the origin's database */
    enum purpose { FOR_CALLS, FOR_CHECK, FOR_SURVEY } purpose; /* a survey takes no slot */
    uint32_t check_ticks;
    bool needs_flush;            /* its call was written in this turn */
    struct pl_origin_call *call; /* NULL: it is free */
    struct pl_http_response response;
};

struct pl_origin {
    struct pl_proxy_thread *thread;
    const struct pl_origin_urls *urls;
    uv_timer_t timer;
    struct connection *connections;
    uint32_t connection_count;
    uint32_t url;      /* that new connections go to */
    uint32_t failures; /* of URLs, since the last reply */
    uint64_t pause_until_ms;
    uint64_t heard_ms[PL_ADDRESS_LIST_MAX];         /* the last sign of life of each URL */
    uint64_t shunned_until_ms[PL_ADDRESS_LIST_MAX]; /* after a failure, it is not used as a leader's */
    bool needs_flush;                               /* some connection does */
    uint64_t identified_ms
        [PL_ADDRESS_LIST_MAX]; /* when it ended a connection with a first reply to a fill; or 0 */
    unsigned replacements;     /* the proxy's, as far as this thread has followed it */
    struct pl_origin_call
        greeting;          /* the fill that other calls wait for. Without `call`: none is under way */
    uint64_t last_silence; /* the proxy's, as far as this thread has followed it */
    struct pl_origin_call *waiting, **waiting_end;
    uint32_t waiting_count;
    struct pl_sigv4_signer signer;
    uint64_t key_version;
    struct pl_arena scratch;
    bool is_closing;
};

/* The limit of connections: each thread may have one, and the others go to the threads that need them. */

uint64_t pl_origin_fair_share(const struct pl_origin *origin);
bool pl_origin_take_slot(struct pl_origin *origin);
void pl_origin_return_slot(struct pl_origin *origin);
/** It has more than its share, and another thread lacks one. */
bool pl_origin_owes_slot(const struct pl_origin *origin);

#endif
