/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PROXY_ORIGIN_REPLY_H
#define PL_DAEMON_PROXY_ORIGIN_REPLY_H

#include "daemon/proxy/origin.h"
#include "protocol/http/http_response.h"

/** Checks whether an HTTP response comes from the cache's origin, and can be passed on. */
enum pl_origin_verdict {
    PL_ORIGIN_USABLE, /* it may be an error of the API */
    PL_ORIGIN_UNREADABLE,
    PL_ORIGIN_MISCONFIGURED,
    PL_ORIGIN_OTHER_DATABASE,
    PL_ORIGIN_KEY_REFUSED,
};

/** A call and its complete response. All is lent. */
struct pl_origin_exchange {
    struct pl_proxy *proxy;
    uint32_t url; /* its index in --origin */
    const struct pl_origin_call *call;
    const struct pl_http_response *response;
    struct pl_arena *scratch; /* is reset */
};

/** `reply` has the response's status and text, and gets its `error`. Any verdict but PL_ORIGIN_USABLE has a message. */
enum pl_origin_verdict pl_origin_check_reply(const struct pl_origin_exchange *x,
                                             struct pl_origin_answer *reply, struct pl_reason *why);

/** Only the check of the database's identity, which needs no `call` and no `scratch`. False, with a message: it is another. */
bool pl_origin_check_database(const struct pl_origin_exchange *x, struct pl_reason *why);

#endif
