/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_FORWARD_TOKEN_ROUTE_H
#define PL_DAEMON_FORWARD_TOKEN_ROUTE_H

#include "model/token_home.h"

/** The sender's side of model/token_home.h: what a request with a token sends next. It begins as zeroes. Times are the boot clock's. */
struct pl_token_route {
    enum {
        PL_TOKEN_TO_HASH, /* the request, to the partition of the token's hash */
        PL_TOKEN_ASKING,  /* a LOCATE_TOKEN that proposes `home`, to the same partition */
        PL_TOKEN_TO_HOME, /* the request with `home`, to that partition */
    } step;
    bool has_asked;
    struct pl_token_home home;
    uint64_t expires_ms; /* of PL_TOKEN_TO_HOME: the request must not be sent from then on */
};

/**
 * Call this before each sending, which goes to the partition that it returns. `hashed` is that of the token's hash. If there is no
 * better home, it is also the `proposal`.
 */
uint16_t pl_token_route_aim(struct pl_token_route *route, uint16_t hashed, uint16_t proposal,
                            uint64_t now_ms);

/** Take the reply to what was sent. True: it is not the request's reply, and the next step can be sent at once. */
bool pl_token_route_follow(struct pl_token_route *route, uint16_t hashed, const struct pl_reply *reply);

#endif
