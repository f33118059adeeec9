/* SPDX-License-Identifier: MIT */
#include "daemon/forward/ring_search.h"

#include "daemon/forward/leg.h"
#include "model/vector/hits.h"

/* With more runs than this, the last lane takes the rest in turn. So one search cannot fill a node's queue. */
enum { LANES_MAX = 16 };

/* The partitions from `leg.first` to before `leg.end`. They are one run at first, and become several if one of them moves. */
struct lane {
    struct pl_leg leg;
    struct pl_operation op; /* its arena keeps the hits of all its runs */
};

/* In the operation's arena. */
struct ring_search {
    struct pl_loop *loop;
    struct pl_operation *op;
    struct lane *lanes[LANES_MAX];
    uint32_t lane_count, pending;
    struct pl_hit hits[PL_HITS_INTERNAL_MAX]; /* the best so far, sorted */
    uint32_t hit_count;
};

static void add_hit(struct ring_search *search, const struct pl_hit *hit)
{
    uint32_t wanted = pl_hits_wanted(search->op), position = search->hit_count;

    while (position > 0 && pl_hit_compare(hit, &search->hits[position - 1]) < 0)
        position--;
    if (position >= wanted || position == PL_HITS_INTERNAL_MAX)
        return;
    search->hit_count += search->hit_count < wanted && search->hit_count < PL_HITS_INTERNAL_MAX;
    memmove(search->hits + position + 1, search->hits + position,
            (search->hit_count - 1 - position) * sizeof *hit);
    search->hits[position] = *hit;
}

/* The first failure is the one that is reported. */
static void take_reply(struct ring_search *search, const struct pl_operation *part)
{
    struct pl_operation *op = search->op;
    struct pl_hit hit;

    if (op->reply.rc != 0)
        return;
    if (op->plan.table == NULL && part->plan.table != NULL) {
        op->plan.table = pl_table_ref(part->plan.table);
        op->plan.index = part->plan.index;
    }
    if (part->reply.rc != 0) {
        pl_operation_fail(op, part->reply.rc, part->reply.why);
        return;
    }
    op->reply.scanned += part->reply.scanned;
    for (struct pl_bytes rest = part->reply.text; pl_hits_take(&rest, &hit);)
        add_hit(search, &hit);
}

/* Clients take PL_ENOTLEADER as advice to ask another node, which would not help. */
static void end(struct ring_search *search)
{
    struct pl_operation *op = search->op;

    if (op->reply.rc == 0)
        op->reply.rc = pl_hits_set_reply(op, search->hits, search->hit_count);
    if (op->reply.rc == PL_ENOTLEADER)
        op->reply.rc = PL_ECLOSED;
    for (uint32_t i = 0; i < search->lane_count; i++) {
        pl_leg_deinit(&search->lanes[i]->leg);
        pl_operation_deinit(&search->lanes[i]->op);
    }
    search->loop->scatters--;
}

static void send_lane(struct ring_search *search, struct pl_leg *leg, uint32_t first)
{
    leg->first = first;
    if (pl_leg_send(leg))
        search->pending++;
    else
        take_reply(search, leg->op);
}

static void leg_done(struct pl_leg *leg)
{
    struct ring_search *search = leg->owner;

    take_reply(search, leg->op);
    if (search->op->reply.rc == 0 && leg->next != 0) {
        pl_rpc_client_hurry(&search->loop->meta->rpc_client);
        send_lane(search, leg, leg->next);
    }
    if (--search->pending > 0)
        return;
    end(search);
    search->op->done(search->op);
}

/* NULL: no memory. */
static struct pl_leg *add_lane(struct ring_search *search, const struct pl_link *client, bool needs_plan)
{
    struct lane *lane = pl_arena_alloc(&search->op->arena, sizeof *lane);

    if (lane == NULL)
        return NULL;
    pl_operation_init(&lane->op, PL_OP_SEARCH);
    lane->op.asked = search->op->asked;
    lane->leg = (struct pl_leg){ .loop = search->loop,
                                 .op = &lane->op,
                                 .client = client,
                                 .needs_plan = needs_plan,
                                 .done = leg_done,
                                 .owner = search };
    search->lanes[search->lane_count++] = lane;
    return &lane->leg;
}

bool pl_ring_search_run(struct pl_loop *loop, struct pl_operation *op, const struct pl_link *client,
                        bool needs_plan)
{
    struct ring_search *search = pl_arena_zalloc(&op->arena, 1, sizeof *search);
    uint32_t first = 0;

    op->reply = (struct pl_reply){ .rc = search == NULL ? PL_ENOMEM : 0 };
    if (search == NULL)
        return true;
    search->loop = loop;
    search->op = op;
    loop->scatters++;
    do {
        struct pl_leg *leg = add_lane(search, client, needs_plan);

        if (leg == NULL) {
            op->reply.rc = PL_ENOMEM;
            break;
        }
        send_lane(search, leg, first);
        first = search->lane_count < LANES_MAX ? leg->next : 0;
        leg->end = first;
        if (first != 0)
            leg->next = 0; /* the next lane goes on there */
    } while (first != 0 && op->reply.rc == 0);
    if (search->pending > 0)
        return false;
    end(search);
    return true;
}
