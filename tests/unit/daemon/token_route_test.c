/* SPDX-License-Identifier: MIT */
#include "daemon/forward/token_route.h"

#include "test.h"

enum { HASHED = 3, PROPOSAL = 5, HOME = 6 };

static bool follow(struct pl_token_route *route, int rc, uint16_t home)
{
    return pl_token_route_follow(route, HASHED, &(struct pl_reply){ .rc = rc, .token_home = 1 + home });
}

static void a_sender_asks_again_when_its_pointer_is_old(void)
{
    struct pl_token_route route = { 0 };

    CHECK(pl_token_route_aim(&route, HASHED, PROPOSAL, 0) == HASHED && route.home.partition == PROPOSAL);
    CHECK(!follow(&route, PL_EFULL, HOME) && follow(&route, 0, HOME));
    CHECK(pl_token_route_aim(&route, HASHED, PROPOSAL, PL_TOKEN_SEND_MS - 1) == HOME);
    CHECK(pl_token_route_aim(&route, HASHED, HASHED, PL_TOKEN_SEND_MS) == HASHED);
    CHECK(route.step == PL_TOKEN_ASKING && follow(&route, 0, HOME) && !follow(&route, 0, HOME));
    CHECK(follow(&route, PL_EMOVED, HOME) && route.step == PL_TOKEN_ASKING);
}

static void a_declined_proposal_is_not_made_again(void)
{
    struct pl_token_route route = { 0 };

    CHECK(pl_token_route_aim(&route, HASHED, PROPOSAL, 0) == HASHED && follow(&route, 0, HASHED));
    CHECK(pl_token_route_aim(&route, HASHED, PROPOSAL, 0) == HASHED && route.step == PL_TOKEN_TO_HASH);
    CHECK(follow(&route, PL_EMOVED, HOME) && route.step == PL_TOKEN_ASKING);
}

int main(void)
{
    RUN(a_sender_asks_again_when_its_pointer_is_old);
    RUN(a_declined_proposal_is_not_made_again);
    return test_summary();
}
