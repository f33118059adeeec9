/* SPDX-License-Identifier: MIT */
#include "daemon/forward/ring_search.h"

#include "daemon/forward/leg.h"
#include "daemon/forward/remote_operation.h"
#include "model/text/request.h"

/* With more runs than this, the last lane takes the rest in turn. So one search cannot fill a node's queue. */
enum { LANES_MAX = 16 };

/*
 * The partitions from `leg.first` to before `leg.end`, or those in `leg.marks`. They are one run or one group's at first, and need several
 * requests if one of them moves.
 */
struct lane {
    struct pl_leg leg;
    struct pl_operation op; /* its arena keeps the hits of all its runs */
};

/* In the operation's arena. */
struct ring_search {
    struct pl_loop *loop;
    struct pl_operation *op;
    const struct pl_link *client;
    bool needs_plan;
    struct lane *lanes[LANES_MAX];
    uint32_t lane_count, pending;
    struct pl_hit hits[PL_HITS_MAX]; /* the best so far, sorted */
    uint32_t hit_count;

    /* Of a text search. */
    struct pl_asked_text text; /* what the lanes ask */
    struct pl_text_page *page; /* of this round */
    uint32_t reply_count;
};

static uint32_t partition_count(const struct ring_search *search)
{
    return pl_node_partition_count(search->loop->options.node);
}

/* ---- replies ---------------------------------------------------------------------------------------- */

static bool has_statistics(const struct ring_search *search)
{
    return search->text.page != NULL || search->text.after.data != NULL;
}

static int add_page(struct ring_search *search, const struct pl_reply *reply)
{
    const struct pl_text_page *part = reply->text_page;
    struct pl_text_page *sum = search->page;

    if (search->reply_count++ == 0) {
        search->page = pl_text_page_copy(part, &search->op->arena);
        return search->page == NULL ? PL_ENOMEM : 0;
    }
    if (part->request_hash != sum->request_hash || part->word_count != sum->word_count)
        return pl_operation_refuse(search->op, PL_EOVERLOAD, PL_TEXT_INDEX_HAS_CHANGED);
    sum->has_more |= part->has_more || search->hit_count + reply->count > pl_hits_wanted(search->op);
    if (has_statistics(search))
        return 0;
    sum->statistics.item_count += part->statistics.item_count;
    sum->statistics.total_length += part->statistics.total_length;
    for (uint32_t i = 0; i < sum->word_count; i++)
        sum->statistics.matches[i] += part->statistics.matches[i];
    return 0;
}

static void add_hit(struct ring_search *search, const struct pl_hit *hit)
{
    uint32_t wanted = pl_hits_wanted(search->op), position = search->hit_count;

    while (position > 0 && pl_hit_compare(hit, &search->hits[position - 1]) < 0)
        position--;
    if (position >= wanted || position == PL_HITS_MAX)
        return;
    search->hit_count += search->hit_count < wanted && search->hit_count < PL_HITS_MAX;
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
    if (op->asked.text != NULL)
        op->reply.rc = add_page(search, &part->reply);
    op->reply.scanned += part->reply.scanned;
    for (struct pl_bytes rest = part->reply.text; pl_hits_take(&rest, &hit);)
        add_hit(search, &hit);
}

/* ---- lanes ------------------------------------------------------------------------------------------ */

static void leg_done(struct pl_leg *leg);

static void send_lane(struct ring_search *search, struct pl_leg *leg, uint32_t first)
{
    leg->first = first;
    if (pl_leg_send(leg))
        search->pending++;
    else
        take_reply(search, leg->op);
}

/* The new lane takes over what `before` has not named. Without `before` it wants all partitions. NULL: no memory. */
static uint8_t *split_marks(struct ring_search *search, struct pl_leg *before)
{
    uint8_t *marks = pl_arena_alloc(&search->op->arena, partition_count(search));

    for (uint32_t i = 0; marks != NULL && i < partition_count(search); i++) {
        marks[i] = before == NULL || before->marks[i] == PL_LEG_WANTED ? PL_LEG_WANTED : PL_LEG_UNWANTED;
        if (before != NULL && before->marks[i] == PL_LEG_WANTED)
            before->marks[i] = PL_LEG_UNWANTED;
    }
    return marks;
}

/* NULL: no memory. */
static struct pl_leg *add_lane(struct ring_search *search, struct pl_leg *before)
{
    bool is_text = search->op->asked.text != NULL;
    struct lane *lane = pl_arena_alloc(&search->op->arena, sizeof *lane);
    uint8_t *marks = is_text ? split_marks(search, before) : NULL;

    if (lane == NULL || (is_text && marks == NULL))
        return NULL;
    pl_operation_init(&lane->op, PL_OP_SEARCH);
    lane->op.asked = search->op->asked;
    lane->op.asked.text = is_text ? &search->text : NULL;
    lane->leg = (struct pl_leg){ .loop = search->loop,
                                 .op = &lane->op,
                                 .client = search->client,
                                 .needs_plan = search->needs_plan,
                                 .marks = marks,
                                 .done = leg_done,
                                 .owner = search };
    search->lanes[search->lane_count++] = lane;
    return &lane->leg;
}

static void send_round(struct ring_search *search)
{
    struct pl_leg *leg = NULL;
    uint32_t first = 0;

    do {
        leg = add_lane(search, leg);
        if (leg == NULL) {
            search->op->reply.rc = PL_ENOMEM;
            return;
        }
        send_lane(search, leg, first);
        first = search->lane_count < LANES_MAX ? leg->next : 0;
        leg->end = leg->marks == NULL ? first : 0;
        if (first != 0)
            leg->next = 0; /* the next lane goes on there */
    } while (first != 0 && search->op->reply.rc == 0);
}

static void free_lanes(struct ring_search *search)
{
    while (search->lane_count > 0) {
        struct lane *lane = search->lanes[--search->lane_count];

        pl_leg_deinit(&lane->leg);
        pl_operation_deinit(&lane->op);
    }
}

/* Clients take PL_ENOTLEADER as advice to ask another node, which would not help. */
static void end(struct ring_search *search)
{
    struct pl_operation *op = search->op;

    if (op->reply.rc == 0)
        op->reply.rc = pl_hits_set_reply(op, search->hits, search->hit_count);
    if (op->reply.rc == 0)
        op->reply.text_page = search->page;
    if (op->reply.rc == PL_ENOTLEADER)
        op->reply.rc = PL_ECLOSED;
    free_lanes(search);
    search->loop->scatters--;
}

/* A single reply was for all partitions, and so has the hits already. */
static void ask_for_hits_if_counted(struct ring_search *search)
{
    if (search->op->reply.rc != 0 || search->reply_count <= 1 || has_statistics(search))
        return;
    free_lanes(search);
    search->text.page = search->page;
    search->reply_count = search->hit_count = 0;
    pl_rpc_client_hurry(&search->loop->meta->rpc_client);
    send_round(search);
}

static void leg_done(struct pl_leg *leg)
{
    struct ring_search *search = leg->owner;

    take_reply(search, leg->op);
    for (uint32_t i = 0; leg->marks != NULL && i < partition_count(search); i++)
        if (leg->marks[i] == PL_LEG_NAMED)
            leg->marks[i] = PL_LEG_UNWANTED;
    if (search->op->reply.rc == 0 && leg->next != 0) {
        pl_rpc_client_hurry(&search->loop->meta->rpc_client);
        send_lane(search, leg, leg->next);
    }
    if (--search->pending == 0)
        ask_for_hits_if_counted(search);
    if (search->pending > 0)
        return;
    end(search);
    search->op->done(search->op);
}

bool pl_ring_search_run(struct pl_loop *loop, struct pl_operation *op, const struct pl_link *client,
                        bool needs_plan)
{
    struct ring_search *search = pl_arena_zalloc(&op->arena, 1, sizeof *search);

    op->reply = (struct pl_reply){ .rc = search == NULL ? PL_ENOMEM : 0 };
    if (search == NULL)
        return true;
    search->loop = loop;
    search->op = op;
    search->client = client;
    search->needs_plan = needs_plan;
    if (op->asked.text != NULL)
        search->text = *op->asked.text;
    loop->scatters++;
    send_round(search);
    if (search->pending > 0)
        return false;
    end(search);
    return true;
}
