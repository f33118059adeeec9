/* SPDX-License-Identifier: MIT */
#include "daemon/forward/ring_lookup.h"

#include "daemon/forward/leg.h"
#include "engine/execute/claim_fill.h"
#include "engine/execute/lookup.h"

enum { PAUSE_MS_MAX = 50 };

/* In the operation's arena. */
struct lookup {
    struct pl_leg leg;
    struct pl_asked_walk asked; /* as it was at first */
    uint64_t began_ms;
    uint32_t next_pause_ms;
};

/* Clients take PL_ENOTLEADER as advice to ask another node, which would not help. */
static void end(struct lookup *lookup)
{
    struct pl_operation *op = lookup->leg.op;

    pl_leg_deinit(&lookup->leg);
    op->asked.walk = lookup->asked;
    if (op->reply.rc == PL_ENOTLEADER)
        op->reply.rc = PL_ECLOSED;
    lookup->leg.loop->scatters--;
}

/* The first repetition has no pause, because a single write between the two steps is the usual cause. */
static bool begin_again(struct lookup *lookup)
{
    struct pl_leg *leg = &lookup->leg;
    struct pl_operation *op = leg->op;
    uint32_t pause_ms = lookup->next_pause_ms;

    if (uv_now(&leg->loop->uv) - lookup->began_ms >= PL_CLAIM_FILL_WAIT_MS) {
        if (op->reply.rc == PL_ECONFLICT)
            op->reply.rc = pl_lookup_give_up(op);
        return false;
    }
    op->reply = (struct pl_reply){ 0 };
    op->asked.walk.claims = PL_CLAIMS_FIND_OWNER;
    leg->pause_ms = pause_ms;
    lookup->next_pause_ms = 2 * pause_ms < PAUSE_MS_MAX ? 2 * pause_ms + 1 : PAUSE_MS_MAX;
    return true;
}

static void step_done(struct pl_leg *leg)
{
    struct pl_operation *op = leg->op;
    bool goes_on = false;

    leg->pause_ms = 0;
    if (op->reply.rc == 0 && op->reply.has_item && op->asked.walk.claims == PL_CLAIMS_FIND_OWNER) {
        op->reply.rc = pl_lookup_follow(op);
        goes_on = op->reply.rc == 0;
    } else if (op->reply.rc == PL_ECONFLICT || pl_claim_fill_has_refused(&op->reply)) {
        goes_on = begin_again(leg->owner);
    }
    if (goes_on) {
        pl_rpc_client_hurry(&leg->loop->meta->rpc_client);
        if (pl_leg_send(leg))
            return;
    }
    end(leg->owner);
    op->done(op);
}

bool pl_ring_lookup_run(struct pl_loop *loop, struct pl_operation *op, const struct pl_link *client,
                        bool needs_plan)
{
    struct lookup *lookup = pl_arena_alloc(&op->arena, sizeof *lookup);

    if (lookup == NULL) {
        op->reply.rc = PL_ENOMEM;
        return true;
    }
    *lookup = (struct lookup){ .leg = { loop, op, client, needs_plan, .done = step_done, .owner = lookup },
                               .asked = op->asked.walk,
                               .began_ms = uv_now(&loop->uv) };
    op->asked.walk.claims = PL_CLAIMS_FIND_OWNER;
    loop->scatters++;
    if (pl_leg_send(&lookup->leg))
        return false;
    end(lookup);
    return true;
}
