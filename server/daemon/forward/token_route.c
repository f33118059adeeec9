/* SPDX-License-Identifier: MIT */
#include "daemon/forward/token_route.h"

uint16_t pl_token_route_aim(struct pl_token_route *route, uint16_t hashed, uint16_t proposal, uint64_t now_ms)
{
    if (route->step == PL_TOKEN_TO_HOME && now_ms < route->expires_ms)
        return route->home.partition;
    if (route->step != PL_TOKEN_TO_HASH || (proposal != hashed && !route->has_asked))
        *route = (struct pl_token_route){ .step = PL_TOKEN_ASKING,
                                          .has_asked = true,
                                          .home.partition = proposal,
                                          .expires_ms = now_ms + PL_TOKEN_SEND_MS };
    return hashed;
}

bool pl_token_route_follow(struct pl_token_route *route, uint16_t hashed, const struct pl_reply *reply)
{
    if (reply->token_home == 0 || reply->rc != (route->step == PL_TOKEN_ASKING ? 0 : PL_EMOVED))
        return false;
    if (route->step != PL_TOKEN_ASKING) {
        route->step = PL_TOKEN_ASKING;
        return true;
    }
    route->home.partition = (uint16_t)(reply->token_home - 1);
    route->home.stamp_ms = reply->stamp_ms;
    route->step = route->home.partition == hashed ? PL_TOKEN_TO_HASH : PL_TOKEN_TO_HOME;
    return true;
}
