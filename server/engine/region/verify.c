/* SPDX-License-Identifier: MIT */
#include "engine/region/verify.h"

#include "engine/region/lifecycle.h"
#include "model/json/json.h"

/*
 *     DIGESTS table {"source":..,"start":{"$binary":".."}}     a page of the scan, after the digest with this order
 *     DIGESTS table {"source":..,"keys":{"$binary":".."}}      one digest for each of these
 *     {"digests":{"$binary":".."},"more":true}
 */
enum {
    SCAN_PAGES = 8,
    SCAN_BYTES = 256 << 10, /* changes wait behind such a reply */
    SUSPECTS_MAX = 1024,
    SUSPECT_BYTES = 256 << 10,
    SHOWN_MAX = 100,
};

/* ---- the region that is asked ------------------------------------------------------------------------- */

struct scan {
    uint32_t partition, rows;
    size_t bytes;
};

static void answer_digests(struct pl_flow *flow, bool has_more)
{
    struct pl_buf digests = { 0 };
    struct pl_region_call *oldest = NULL;

    while (flow->calls != NULL) {
        struct pl_region_call *call = flow->calls;

        flow->calls = call->next;
        call->next = oldest;
        oldest = call;
    }
    flow->calls = oldest;
    for (const struct pl_region_call *call = oldest; call != NULL; call = call->next)
        pl_buf_append_bytes(&digests, call->result.rows);
    pl_message_put_binary(pl_flow_begin_reply(flow), "digests", pl_buf_view(&digests));
    pl_message_put_flag(&flow->out, "more", has_more);
    flow->out.failed |= digests.failed;
    pl_buf_deinit(&digests);
    pl_flow_reply(flow);
}

static void scanned(struct pl_flow *flow)
{
    struct scan *scan = flow->state;
    const struct pl_region_result *result = &flow->calls->result;

    if (flow->calls->rc != 0) {
        pl_flow_fail_with(flow, flow->calls, pl_str(""));
        return;
    }
    scan->partition += result->next.len == 0;
    scan->rows += result->row_count;
    scan->bytes += result->rows.len;
    if (scan->partition == flow->regions->options.partition_count || scan->bytes >= SCAN_BYTES ||
        scan->rows >= SCAN_PAGES * flow->regions->options.limits.page_rows) {
        answer_digests(flow, scan->partition < flow->regions->options.partition_count);
        return;
    }
    pl_flow_run(flow, (struct pl_region_request){ PL_REGION_SCAN, .partition = (uint16_t)scan->partition,
                                                  .start = result->next });
    pl_flow_then(flow, scanned);
}

static void looked_up(struct pl_flow *flow)
{
    for (const struct pl_region_call *call = flow->calls; call != NULL; call = call->next)
        if (call->rc != 0) {
            pl_flow_fail_with(flow, call, pl_str(""));
            return;
        }
    answer_digests(flow, false);
}

static uint16_t partition_of(const struct pl_flow *flow, struct pl_bytes order)
{
    return order.len == 0 ? 0
                          : pl_key_partition(pl_get_be64(order.data), flow->regions->options.partition_count);
}

static bool are_digests(struct pl_bytes rows, uint32_t most)
{
    struct pl_fields in = { .rest = rows };
    struct pl_region_digest digest;

    while (most > 0 && pl_region_digest_take(&in, &digest))
        most--;
    return !in.failed && in.rest.len == 0;
}

void pl_region_serve_digests(struct pl_flow *flow)
{
    struct scan *scan = pl_flow_state(flow, sizeof *scan);
    struct pl_bytes start;
    struct pl_fields keys;

    if (scan == NULL || pl_region_refuses_source(flow))
        return;
    start = pl_message_binary(&flow->request, "start");
    keys = (struct pl_fields){ .rest = pl_message_binary(&flow->request, "keys") };
    if (flow->request.is_malformed || (start.len > 0 && start.len < sizeof(uint64_t)) ||
        !are_digests(keys.rest, SUSPECTS_MAX)) {
        pl_flow_fail(flow, PL_EINVALID, "the cursor or the keys are malformed");
    } else if (flow->table->global->state < PL_GLOBAL_ACTIVE) {
        pl_flow_fail_state(flow);
    } else if (keys.rest.len > 0) {
        for (struct pl_region_digest digest; pl_region_digest_take(&keys, &digest);)
            pl_flow_run(flow, (struct pl_region_request){ PL_REGION_LOOKUP, .key = digest.key,
                                                          .partition = partition_of(flow, digest.order) });
        pl_flow_then(flow, looked_up);
    } else {
        scan->partition = partition_of(flow, start);
        pl_flow_run(flow, (struct pl_region_request){ PL_REGION_SCAN, .partition = (uint16_t)scan->partition,
                                                      .start = start });
        pl_flow_then(flow, scanned);
    }
}

/* ---- the region that compares ------------------------------------------------------------------------- */

struct side {
    const struct pl_incarnation *incarnation;
    struct pl_region_call *call;
    struct pl_fields digests;       /* of that call */
    struct pl_region_digest digest; /* the current one */
    bool has_digest;
    struct pl_fields before_wait;
};

struct comparison {
    struct side sides[PL_REGION_STATS_MAX];
    uint32_t count;
    uint64_t items;
    struct pl_bytes suspects; /* digests */
    struct pl_bytes next;     /* empty: this is the last page */
    bool has_waited;
};

static void ask_all(struct pl_flow *flow, const char *word, const char *name, struct pl_bytes bytes,
                    pl_flow_step *step)
{
    struct comparison *c = flow->state;

    for (struct side *side = c->sides; side < c->sides + c->count; side++) {
        pl_flow_begin_request(flow, word, side->incarnation->region);
        pl_message_put_number(&flow->out, "source", side->incarnation->id);
        if (name != NULL)
            pl_message_put_binary(&flow->out, name, bytes);
        side->call = pl_flow_send(flow, side->incarnation->region);
    }
    pl_flow_then(flow, step);
}

static void step_on(struct side *side)
{
    side->has_digest = pl_region_digest_take(&side->digests, &side->digest);
}

/* False: the flow has failed. Otherwise each side is at its first digest. */
static bool take_replies(struct pl_flow *flow)
{
    struct comparison *c = flow->state;

    for (struct side *side = c->sides; side < c->sides + c->count; side++) {
        struct pl_region_message *reply = &side->call->reply;

        if (side->call->rc != 0) {
            pl_flow_fail_with(flow, side->call, side->incarnation->region);
            return false;
        }
        side->digests = (struct pl_fields){ .rest = pl_message_binary(reply, "digests") };
        pl_message_require(reply, !pl_message_flag(reply, "more") || side->digests.rest.len > 0);
        if (reply->is_malformed || !are_digests(side->digests.rest, UINT32_MAX)) {
            pl_flow_fail(flow, PL_EREGION, "the digests from %.*s are malformed",
                         PL_SHOWN(side->incarnation->region));
            return false;
        }
        step_on(side);
    }
    return true;
}

/* Whether a region still has a tombstone does not matter. */
static bool is_equal(const struct pl_region_digest *a, const struct pl_region_digest *b)
{
    return a->hash == b->hash && (a->hash == 0 || pl_timestamp_compare(a->at, b->at) == 0);
}

static bool do_all_agree(const struct comparison *c)
{
    for (uint32_t i = 1; i < c->count; i++)
        if (!is_equal(&c->sides[0].digest, &c->sides[i].digest))
            return false;
    return true;
}

/* Each region is compared with the one that has the newest item. */
static void put_difference(struct pl_buf *out, const struct comparison *c)
{
    const struct side *newest = c->sides;
    struct pl_buf problem = { 0 };

    for (const struct side *side = c->sides; side < c->sides + c->count; side++)
        if (side->digest.hash != 0 &&
            (newest->digest.hash == 0 || pl_timestamp_compare(side->digest.at, newest->digest.at) > 0))
            newest = side;
    for (const struct side *side = c->sides; side < c->sides + c->count; side++) {
        if (is_equal(&side->digest, &newest->digest))
            continue;
        pl_buf_append_bytes(&problem, pl_str(problem.len > 0 ? ", " : ""));
        if (side->digest.hash == 0)
            pl_buf_append_format(&problem, "missing in %.*s", PL_SHOWN(side->incarnation->region));
        else
            pl_buf_append_format(
                &problem, "%s in %.*s than in %.*s",
                pl_timestamp_compare(side->digest.at, newest->digest.at) < 0 ? "older" : "other attributes",
                PL_SHOWN(side->incarnation->region), PL_SHOWN(newest->incarnation->region));
    }
    pl_message_open(out, NULL, '{');
    pl_message_put_name(out, pl_str("key"));
    pl_json_write_item(out, PL_JSON_PLAIN, newest->digest.key);
    pl_message_put_text(out, "problem", pl_buf_view(&problem));
    pl_buf_append_byte(out, '}');
    out->failed |= problem.failed;
    pl_buf_deinit(&problem);
}

/* Takes the next digest from before the wait of each side. */
static bool is_unchanged(struct comparison *c)
{
    bool is_same = true;

    for (struct side *side = c->sides; side < c->sides + c->count; side++) {
        struct pl_region_digest before;

        is_same = pl_region_digest_take(&side->before_wait, &before) && side->has_digest &&
                  pl_timestamp_compare(before.at, side->digest.at) == 0 && is_same;
    }
    return is_same;
}

static void step_all_on(struct comparison *c)
{
    for (uint32_t i = 0; i < c->count; i++)
        step_on(&c->sides[i]);
}

static void report(struct pl_flow *flow)
{
    struct comparison *c = flow->state;
    struct pl_buf *out = pl_flow_begin_reply(flow);
    uint64_t different = 0;

    pl_message_open(out, "regions", '[');
    for (uint32_t i = 0; i < c->count; i++)
        pl_message_put_text(out, NULL, c->sides[i].incarnation->region);
    pl_buf_append_byte(out, ']');
    pl_message_open(out, "differences", '[');
    for (; c->has_waited && c->sides[0].has_digest; step_all_on(c))
        if (is_unchanged(c) && !do_all_agree(c) && ++different <= SHOWN_MAX)
            put_difference(out, c);
    pl_buf_append_byte(out, ']');
    pl_message_put_number(out, "items", c->items);
    pl_message_put_number(out, "different", different);
    if (c->next.len > 0) {
        pl_message_open(out, "next", '"');
        pl_base64_write(out, c->next);
        pl_buf_append_byte(out, '"');
    }
    pl_flow_reply(flow);
}

static void looked_up_again(struct pl_flow *flow)
{
    if (take_replies(flow))
        report(flow);
}

static void waited(struct pl_flow *flow)
{
    struct comparison *c = flow->state;

    if (!take_replies(flow))
        return;
    for (struct side *side = c->sides; side < c->sides + c->count; side++)
        if (!pl_message_flag(&side->call->reply, "done")) {
            pl_flow_fail(flow, PL_EREGION,
                         "the regions cannot be compared while changes from %.*s have not arrived",
                         PL_SHOWN(side->incarnation->region));
            return;
        }
    c->has_waited = true;
    ask_all(flow, "DIGESTS", "keys", c->suspects, looked_up_again);
}

static void wait_for_suspects(struct pl_flow *flow)
{
    struct comparison *c = flow->state;
    bool differs = false;

    if (!take_replies(flow))
        return;
    for (struct side *side = c->sides; side < c->sides + c->count; side++)
        side->before_wait = (struct pl_fields){ .rest = pl_message_binary(&side->call->reply, "digests") };
    for (; c->sides[0].has_digest; step_all_on(c))
        differs = differs || !do_all_agree(c);
    if (differs)
        ask_all(flow, "FLUSH", NULL, pl_str(""), waited);
    else
        report(flow);
}

/* NULL: the page ends here, because all regions are at their end, or one has sent only this much. */
static const struct side *find_lowest(struct comparison *c)
{
    const struct side *lowest = NULL;

    for (struct side *side = c->sides; side < c->sides + c->count; side++)
        if (!side->has_digest && pl_message_flag(&side->call->reply, "more"))
            return NULL;
        else if (side->has_digest &&
                 (lowest == NULL || pl_bytes_compare(side->digest.order, lowest->digest.order) < 0))
            lowest = side;
    if (lowest == NULL)
        c->next = pl_str("");
    return lowest;
}

static void compare_scans(struct pl_flow *flow)
{
    struct comparison *c = flow->state;
    const struct side *lowest;
    uint32_t suspects = 0;

    if (!take_replies(flow))
        return;
    pl_buf_clear(&flow->out);
    while (suspects < SUSPECTS_MAX && flow->out.len < SUSPECT_BYTES && (lowest = find_lowest(c)) != NULL) {
        struct pl_region_digest digest = lowest->digest;
        uint32_t equal = 0;

        for (struct side *side = c->sides; side < c->sides + c->count; side++)
            if (side->has_digest && pl_bytes_equal(side->digest.order, digest.order)) {
                equal += is_equal(&side->digest, &digest);
                step_on(side);
            }
        if (equal < c->count)
            pl_region_digest_put(&flow->out, &digest);
        suspects += equal < c->count;
        c->items++;
        c->next = digest.order;
    }
    if (suspects == 0) {
        report(flow);
        return;
    }
    c->suspects = pl_arena_copy(&flow->arena, pl_buf_view(&flow->out));
    if (flow->out.failed || c->suspects.data == NULL)
        pl_flow_refuse(flow, PL_ENOMEM, NULL);
    else
        ask_all(flow, "DIGESTS", "keys", c->suspects, wait_for_suspects);
}

static void add_side(struct comparison *c, const struct pl_incarnation *incarnation)
{
    uint32_t at = c->count++;

    for (; at > 0 && pl_bytes_compare(c->sides[at - 1].incarnation->region, incarnation->region) > 0; at--)
        c->sides[at] = c->sides[at - 1];
    c->sides[at].incarnation = incarnation;
}

void pl_region_serve_verify(struct pl_flow *flow)
{
    struct comparison *c = pl_flow_state(flow, sizeof *c);
    const struct pl_global *global;
    struct pl_bytes start;
    char *bytes;

    if (c == NULL || pl_flow_lacks_global(flow))
        return;
    global = flow->table->global;
    bytes = pl_arena_alloc(&flow->arena, flow->words[0].len + 1);
    start = pl_bytes(bytes, 0);
    if (global->state != PL_GLOBAL_ACTIVE && global->state != PL_GLOBAL_LEAVING) {
        pl_flow_fail_state(flow);
    } else if (bytes == NULL) {
        pl_flow_refuse(flow, PL_ENOMEM, NULL);
    } else if (flow->words[0].len > 0 && !pl_base64_decode(flow->words[0], bytes, &start.len)) {
        pl_flow_fail(flow, PL_EINVALID, "expected the \"next\" of the last page after the table");
    } else {
        for (uint32_t i = 0; i < global->incarnation_count && c->count < PL_REGION_STATS_MAX; i++)
            if (!global->incarnations[i].is_removed)
                add_side(c, &global->incarnations[i]);
        ask_all(flow, "DIGESTS", "start", start, compare_scans);
    }
}
