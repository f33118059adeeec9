/* SPDX-License-Identifier: MIT */
#include "engine/region/pull.h"

#include "engine/region/identity.h"
#include "engine/region/lifecycle.h"

enum {
    REPLY_PAGES = 8,
    REPLY_READS_MAX = 64,
    LONG_POLL = 90, /* in tenths of `hello_ms` */
};

struct served {
    struct pl_region_request read;
    uint64_t asked_after, acknowledges;
    uint64_t bytes_left, wait_until_ms;
    uint64_t slack_bytes; /* 0: the asker takes any page */
    uint32_t reads, rows;
    bool waits, attaches_rows;
};

static void page_read(struct pl_flow *flow);

static void read_page(struct pl_flow *flow)
{
    struct served *served = flow->state;
    const struct pl_regions_limits *limits = &flow->regions->options.limits;

    served->read.rows_max = limits->page_rows;
    served->read.bytes_max =
        (uint32_t)(served->bytes_left < PL_REGION_PAGE_BYTES ? served->bytes_left : PL_REGION_PAGE_BYTES);
    served->read.wait_ms = served->waits && served->read.after == served->asked_after ? limits->hello_ms : 0;
    pl_flow_forget(flow);
    pl_flow_run(flow, served->read);
    pl_flow_then(flow, page_read);
}

/* If this is lost, the receiver sees that in later replies, and acknowledges again. */
static void store_acknowledgement(struct pl_flow *flow, struct served *served)
{
    struct pl_region_request request = { PL_REGION_ACKNOWLEDGE,    flow->name,         served->read.partition,
                                         flow->table->global->own, served->read.other, served->read.arc,
                                         served->acknowledges };

    pl_region_call_free(pl_region_call_run(flow->regions, &request));
    served->acknowledges = 0;
}

static bool has_more(const struct pl_flow *flow, const struct pl_region_result *result)
{
    const struct served *served = flow->state;

    if (result->is_at_end)
        return served->waits && result->is_caught_up && result->to == served->asked_after &&
               pl_regions_now_ms(flow->regions) < served->wait_until_ms;
    return served->bytes_left > 0 && served->reads < REPLY_READS_MAX &&
           served->rows < REPLY_PAGES * flow->regions->options.limits.page_rows;
}

static void put_page(struct pl_flow *flow, const struct pl_region_result *result)
{
    const struct served *served = flow->state;
    struct pl_buf *out = &flow->out;

    pl_message_open(out, NULL, '{');
    if (served->attaches_rows) {
        pl_message_put_number(out, "attached", result->rows.len);
        pl_buf_append_bytes(&flow->attachment, result->rows);
    } else {
        pl_message_put_binary(out, "rows", result->rows);
    }
    pl_message_put_number(out, "to", result->to);
    if (result->mark.len > 0)
        pl_message_put_binary(out, "mark", result->mark);
    pl_message_put_number(out, "clock_floor_us", result->clock_floor_us);
    pl_message_put_flag(out, "caught_up", result->is_caught_up);
    pl_buf_append_byte(out, '}');
}

static bool refuses_page(struct pl_flow *flow)
{
    const struct pl_regions *regions = flow->regions;
    const struct served *served = flow->state;

    if (flow->calls->rc != 0) {
        pl_flow_fail_with(flow, flow->calls, pl_str(""));
    } else if (flow->calls->result.is_ahead) {
        pl_region_detach(flow->regions, flow->table, flow->region, served->read.other, served->read.arc);
        pl_flow_fail(flow, PL_EREGION, "%.*s has lost changes that it had sent",
                     PL_SHOWN(regions->options.name));
    } else if (regions->links[pl_regions_index(regions, flow->region)].is_paused) {
        pl_flow_fail(flow, PL_EREGION, "%.*s has paused the link", PL_SHOWN(regions->options.name));
    } else {
        return false;
    }
    return true;
}

/*
 * The reply ends before this page. Returns its size, or 0 if it may be sent. The mark and the clock floor stay, because the reply's
 * last page must cover all reads before it.
 */
static uint64_t withhold(const struct served *served, struct pl_region_result *result)
{
    uint64_t bytes = result->rows.len;

    if (served->slack_bytes == 0 || bytes <= served->bytes_left + served->slack_bytes)
        return 0;
    *result = (struct pl_region_result){ .to = served->read.after,
                                         .is_at_end = true,
                                         .acknowledged = result->acknowledged,
                                         .clock_floor_us = result->clock_floor_us,
                                         .mark = result->mark };
    return bytes;
}

static void page_read(struct pl_flow *flow)
{
    struct served *served = flow->state;
    struct pl_region_result *result = &flow->calls->result;
    uint64_t withheld_bytes;
    bool goes_on;

    if (refuses_page(flow))
        return;
    if (served->acknowledges > result->acknowledged)
        store_acknowledgement(flow, served);
    withheld_bytes = withhold(served, result);
    served->read.after = result->to;
    served->reads += !result->is_at_end;
    served->rows += result->row_count;
    served->bytes_left -= result->rows.len < served->bytes_left ? result->rows.len : served->bytes_left;
    goes_on = has_more(flow, result);
    if (result->row_count > 0 || !goes_on)
        put_page(flow, result);
    if (goes_on) {
        read_page(flow);
        return;
    }
    pl_buf_append_byte(&flow->out, ']');
    pl_message_put_number(&flow->out, "acknowledged", result->acknowledged);
    if (served->slack_bytes != 0)
        pl_message_put_number(&flow->out, "withheld", withheld_bytes);
    pl_flow_reply(flow);
}

static bool read_pull(struct pl_flow *flow, struct served *served)
{
    struct pl_region_message *request = &flow->request;
    struct pl_region_request *read = &served->read;
    uint32_t partitions = flow->regions->options.partition_count;

    *read = (struct pl_region_request){
        PL_REGION_PULL,
        .other = pl_message_number(request, "incarnation", UINT64_MAX),
        .arc = { (uint32_t)pl_message_number(request, "arc", UINT16_MAX),
                 (uint32_t)pl_message_number(request, "arcs", UINT16_MAX) },
        .after = pl_message_number(request, "after", UINT64_MAX - 1),
        .mark = pl_message_binary(request, "mark"),
    };
    served->asked_after = read->after;
    served->acknowledges = pl_message_number(request, "acknowledges", read->after);
    served->bytes_left = pl_message_number(request, "bytes", PL_REGION_PULL_BYTES_MAX);
    served->slack_bytes = pl_message_number(request, "slack", PL_REGION_PULL_BYTES_MAX);
    served->waits = pl_message_flag(request, "waits");
    served->attaches_rows = pl_message_flag(request, "attach");
    served->wait_until_ms = pl_regions_after(flow->regions, LONG_POLL);
    if (request->is_malformed || served->bytes_left == 0 || __builtin_popcount(read->arc.count) != 1 ||
        read->arc.count < partitions || read->arc.index >= read->arc.count)
        return false;
    read->partition = pl_arc_partition(read->arc, partitions);
    return true;
}

bool pl_region_refuses_puller(struct pl_flow *flow, uint64_t incarnation)
{
    const struct pl_incarnation *asker = pl_global_find(flow->table->global, incarnation);

    if (asker != NULL && !asker->is_removed && pl_bytes_equal(asker->region, flow->region))
        return false;
    pl_flow_fail(flow, PL_EREGION, "%.*s in %.*s does not count %.*s among its regions", PL_SHOWN(flow->name),
                 PL_SHOWN(flow->regions->options.name), PL_SHOWN(flow->region));
    return true;
}

void pl_region_serve_pull(struct pl_flow *flow)
{
    struct served *served = pl_flow_state(flow, sizeof *served);

    if (served == NULL || pl_region_refuses_source(flow))
        return;
    if (!read_pull(flow, served)) {
        pl_flow_fail(flow, PL_EINVALID, "the pull is malformed");
        return;
    }
    if (pl_region_refuses_puller(flow, served->read.other))
        return;
    /* A copy of that region may be further than the original, which would then miss purged tombstones. */
    if (!pl_region_identity_is_known(flow))
        served->acknowledges = 0;
    pl_message_open(pl_flow_begin_reply(flow), "pages", '[');
    read_page(flow);
}
