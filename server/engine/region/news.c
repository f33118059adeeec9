/* SPDX-License-Identifier: MIT */
#include "engine/region/news.h"

#include "engine/region/lifecycle.h"
#include "engine/region/pull.h"

#include <sys/param.h>

enum { WAIT_DOUBLINGS_MAX = 3 };

/* The first read that finds news ends the flow. So these are not the flow's own calls, for all of which it would wait. */
struct arc_poll {
    struct pl_flow *flow;
    struct pl_region_call *read; /* NULL: the arc is not asked for */
    struct pl_region_request request;
    uint32_t doublings;
};

struct news {
    uint64_t poller;
    uint32_t count;
    struct arc_poll *arcs;
};

/* A failure is news too, which the pull then reports. */
static bool has_news(const struct arc_poll *arc)
{
    const struct pl_region_call *read = arc->read;

    return read != NULL && !read->is_pending &&
           (read->rc != 0 || read->result.to != arc->request.after || !read->result.is_caught_up);
}

static void answer(struct pl_flow *flow)
{
    struct news *news = flow->state;

    pl_message_open(pl_flow_begin_reply(flow), "arcs", '[');
    for (uint32_t i = 0; i < news->count; i++) {
        if (has_news(&news->arcs[i]))
            pl_message_put_number(&flow->out, NULL, i);
        pl_region_call_free(news->arcs[i].read);
    }
    pl_buf_append_byte(&flow->out, ']');
    pl_flow_then(flow, pl_flow_reply);
}

static void arc_read(struct pl_region_call *call);

/*
 * A read outlives its flow, so only a poll that has lasted waits longer. One at another node never does, because a stop would
 * wait for it. False: the read has failed at once.
 */
static bool read_arc(struct arc_poll *arc)
{
    struct pl_regions *regions = arc->flow->regions;
    bool is_here = regions->options.driver.leads(regions->options.driver.state, arc->request.partition);

    arc->request.wait_ms = regions->options.limits.hello_ms
                           << (is_here ? MIN(arc->doublings, WAIT_DOUBLINGS_MAX) : 0);
    arc->doublings++;
    pl_region_call_free(arc->read);
    arc->read = pl_region_call_run(regions, &arc->request);
    arc->flow->lacks_memory |= arc->read == NULL;
    if (arc->read == NULL || !arc->read->is_pending)
        return false;
    arc->read->owner = arc;
    arc->read->done = arc_read;
    return true;
}

static void arc_read(struct pl_region_call *call)
{
    struct arc_poll *arc = call->owner;

    if (has_news(arc) || pl_flow_is_late(arc->flow) || !read_arc(arc))
        answer(arc->flow);
}

static bool is_earlier_poll(const struct pl_flow *other, const struct pl_flow *flow)
{
    return other != flow && other->state != NULL && pl_bytes_equal(other->region, flow->region) &&
           ((const struct news *)other->state)->poller == ((const struct news *)flow->state)->poller;
}

static void end_earlier_poll(struct pl_flow *flow)
{
    struct pl_flow *other = pl_flow_next_alike(flow, NULL);

    while (other != NULL && !is_earlier_poll(other, flow))
        other = pl_flow_next_alike(flow, other);
    if (other != NULL)
        answer(other);
}

/* False: it is malformed. `flow->lacks_memory` may be set too. */
static bool read_request(struct pl_flow *flow, uint64_t asker, struct news *news)
{
    uint32_t partitions = flow->regions->options.partition_count;
    uint32_t count = (uint32_t)pl_message_number(&flow->request, "arcs", UINT16_MAX);
    struct pl_bytes list = pl_message_list(&flow->request, "after");
    bool asks_for_any = false;

    news->poller = pl_message_number(&flow->request, "poller", UINT64_MAX);
    if (flow->request.is_malformed || __builtin_popcount(count) != 1 || count < partitions ||
        list.len < count)
        return false;
    news->arcs = pl_arena_zalloc(&flow->arena, count, sizeof *news->arcs);
    flow->lacks_memory |= news->arcs == NULL;
    for (uint64_t after; news->arcs != NULL && news->count < count && pl_message_take_number(&list, &after);
         news->count++) {
        struct pl_arc arc = { news->count, count };

        if (after == 0)
            continue;
        asks_for_any = true;
        news->arcs[arc.index] =
            (struct arc_poll){ flow, .request = { PL_REGION_PULL, flow->name,
                                                  pl_arc_partition(arc, partitions), flow->table->global->own,
                                                  asker, arc, after - 1, .rows_max = 1 } };
    }
    return asks_for_any && news->count == count;
}

void pl_region_serve_news(struct pl_flow *flow)
{
    uint64_t asker = pl_message_number(&flow->request, "incarnation", UINT64_MAX);
    struct news *news = pl_flow_state(flow, sizeof *news);

    if (news == NULL || pl_region_refuses_source(flow) || pl_region_refuses_puller(flow, asker))
        return;
    if (!read_request(flow, asker, news)) {
        if (flow->lacks_memory)
            pl_flow_refuse(flow, PL_ENOMEM, NULL);
        else
            pl_flow_fail(flow, PL_EINVALID, "the poll is malformed");
        return;
    }
    end_earlier_poll(flow);
    pl_flow_extend(flow, PL_REGION_NEWS_POLL);
    for (uint32_t i = 0; i < news->count; i++)
        if (news->arcs[i].flow != NULL && !read_arc(&news->arcs[i])) {
            answer(flow);
            return;
        }
}
