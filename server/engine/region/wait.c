/* SPDX-License-Identifier: MIT */
#include "engine/region/wait.h"

#include "engine/region/confirm.h"
#include "engine/region/lifecycle.h"
#include "engine/region/settings.h"

/*
 *     POSITIONS table {"incarnation":..,"source":..}
 *     {"active":true,"complete":[..],"runs":[..],"sequences":[..],"ends":[..],"ttl":"Until"}
 *
 * For each arc of the channels from the region that asks, these are `complete`, and the mark that it refers to (0: unknown).
 * "ends" has the `complete` at which the region that asks has all expiries from here (0: there are none). It may be absent.
 * So may "ttl", which a table without a module has.
 */

enum { SECONDS_MAX = 15 };

/* The "ends" of an incarnation's first reply. Later ones move on with its clients' writes, and might never be reached. */
struct pl_region_ends {
    struct pl_region_ends *next;
    uint64_t other;
    struct pl_bytes list;
};

/* The state of a WAIT or a FLUSH. */
struct waiter {
    uint64_t until_ms; /* when the client wants an answer */
    bool is_flush;
};

/* ---- the region that is asked ------------------------------------------------------------------------- */

static void put_numbers(struct pl_buf *out, const char *name, const uint64_t *numbers, uint32_t count)
{
    pl_message_open(out, name, '[');
    for (uint32_t i = 0; i < count; i++)
        pl_message_put_number(out, NULL, numbers[i]);
    pl_buf_append_byte(out, ']');
}

static void put_ends(struct pl_flow *flow, uint32_t arc_count)
{
    pl_message_open(&flow->out, "ends", '[');
    for (struct pl_arc arc = { 0, arc_count }; arc.index < arc.count; arc.index++) {
        const struct pl_region_result *own =
            &flow->partitions[pl_arc_partition(arc, flow->regions->options.partition_count)]->result;

        pl_message_put_number(&flow->out, NULL, own->tombstones > 0 ? own->last_sequence + 1 : 0);
    }
    pl_buf_append_byte(&flow->out, ']');
}

/* A region that leaves relies on "active", so that must be as new as the positions. */
static void answer_positions(struct pl_flow *flow)
{
    const struct pl_global *global = flow->table->global;
    const struct pl_incarnation *other =
        pl_global_find(global, pl_message_number(&flow->request, "incarnation", UINT64_MAX));
    uint32_t count = other != NULL && !other->is_removed ? pl_regions_arc_count(flow->regions, other) : 0;
    uint64_t *complete = pl_arena_zalloc(&flow->arena, 3 * (size_t)count + 1, sizeof *complete);
    struct pl_buf *out = pl_flow_begin_reply(flow);

    for (uint32_t p = 0; p < flow->regions->options.partition_count && complete != NULL && count > 0; p++) {
        struct pl_fields in = { .rest = flow->partitions[p]->result.rows };

        if (flow->partitions[p]->result.table_version != flow->table->version) {
            pl_flow_retry(flow);
            return;
        }
        for (struct pl_region_channel channel; pl_region_channel_take(&in, &channel);) {
            struct pl_region_channel_mark seen =
                pl_region_marks_find(flow->partitions[p]->result.marks, channel.other, channel.arc_index);

            if (channel.other != other->id || channel.arc_index >= count)
                continue;
            complete[channel.arc_index] = channel.complete;
            complete[count + channel.arc_index] = seen.position >= channel.position ? seen.mark.run : 0;
            complete[2 * count + channel.arc_index] = seen.mark.sequence;
        }
    }
    out->failed |= complete == NULL;
    pl_message_put_flag(out, "active", global->state == PL_GLOBAL_ACTIVE);
    if (complete != NULL) {
        put_numbers(out, "complete", complete, count);
        put_numbers(out, "runs", complete + count, count);
        put_numbers(out, "sequences", complete + 2 * (size_t)count, count);
    }
    if (global->state >= PL_GLOBAL_ACTIVE && pl_region_settings_had_ttl(flow))
        put_ends(flow, count);
    if (!pl_table_is_defined_by_module(flow->table) && flow->table->ttl_attribute.len > 0)
        pl_message_put_text(out, "ttl", flow->table->ttl_attribute);
    pl_flow_reply(flow);
}

void pl_region_serve_positions(struct pl_flow *flow)
{
    if (!pl_region_refuses_source(flow))
        pl_flow_survey(flow, false, answer_positions);
}

/* ---- the region that asks ----------------------------------------------------------------------------- */

/* A mark that is not the survey's is from a later write here, or from another copy of this region. A pull of one row shows which. */
static void check_marks_of(struct pl_flow *flow, const struct pl_incarnation *other)
{
    struct pl_region_message *reply = &pl_flow_call_to(flow, other->region)->reply;
    struct pl_bytes list = pl_message_list(reply, "complete"), runs = pl_message_list(reply, "runs");
    struct pl_bytes sequences = pl_message_list(reply, "sequences");
    struct pl_arc arc = { 0, pl_regions_arc_count(flow->regions, other) };
    struct pl_region_mark seen;

    for (uint64_t complete;
         arc.index < arc.count && pl_message_take_number(&list, &complete) &&
         pl_message_take_number(&runs, &seen.run) && pl_message_take_number(&sequences, &seen.sequence);
         arc.index++) {
        uint16_t partition = pl_arc_partition(arc, flow->regions->options.partition_count);
        const struct pl_region_result *own = &flow->partitions[partition]->result;
        struct pl_region_mark mark = pl_region_marks_find(own->marks, 0, 0).mark;
        char memory[PL_REGION_MARK_BYTES];

        if (complete <= own->last_sequence)
            return;
        if (seen.run != 0 && (seen.run != mark.run || seen.sequence > mark.sequence))
            pl_flow_run(flow, (struct pl_region_request){ PL_REGION_PULL, .partition = partition,
                                                          .other = other->id, .arc = arc,
                                                          .after = complete - 1, .rows_max = 1,
                                                          .mark = pl_region_mark_encode(seen, memory) });
    }
}

static const struct pl_region_ends *find_ends(const struct pl_flow *flow, const struct pl_incarnation *other)
{
    const struct pl_region_ends *ends = flow->ends;

    while (ends != NULL && ends->other != other->id)
        ends = ends->next;
    return ends;
}

/* A lack of memory ends the flow at its next step. */
static void note_ends(struct pl_flow *flow, const struct pl_incarnation *other)
{
    struct pl_bytes list = pl_message_list(&pl_flow_call_to(flow, other->region)->reply, "ends");
    struct pl_region_ends *ends;

    if (list.len == 0 || find_ends(flow, other) != NULL)
        return;
    ends = pl_arena_alloc(&flow->arena, sizeof *ends);
    list = pl_arena_copy(&flow->arena, list);
    if (ends == NULL || list.data == NULL) {
        flow->lacks_memory = true;
        return;
    }
    *ends = (struct pl_region_ends){ flow->ends, other->id, list };
    flow->ends = ends;
}

static void check_marks(struct pl_flow *flow)
{
    const struct pl_global *global = flow->table->global;

    for (const struct pl_incarnation *other = NULL; (other = pl_region_next_other(global, other)) != NULL;) {
        note_ends(flow, other);
        check_marks_of(flow, other);
    }
    pl_flow_then(flow, flow->after_positions);
}

void pl_region_ask_positions(struct pl_flow *flow, pl_flow_step *step)
{
    const struct pl_global *global = flow->table->global;

    pl_flow_forget(flow);
    for (const struct pl_incarnation *other = NULL; (other = pl_region_next_other(global, other)) != NULL;) {
        pl_flow_begin_request(flow, "POSITIONS", other->region);
        pl_message_put_number(&flow->out, "incarnation", global->own);
        pl_message_put_number(&flow->out, "source", other->id);
        pl_flow_send(flow, other->region);
    }
    flow->after_positions = step;
    pl_flow_then(flow, check_marks);
}

/* An old copy is about to be detached. After an election the caller only has to look at its partitions again. */
static bool are_marks_reached(const struct pl_flow *flow, struct pl_reason *why)
{
    for (const struct pl_region_call *call = flow->calls; call != NULL; call = call->next)
        if (call->op.name == PL_OP_REGION_READ && (call->rc != 0 || call->result.is_ahead)) {
            pl_reason_set(why, 0, "%s",
                          call->rc != 0 ? pl_region_call_error(call)
                                        : "a region has its position from another copy of this region");
            return false;
        }
    return true;
}

/* Two incarnations may have one name, but only one of them can have answered. */
static bool is_ambiguous(const struct pl_global *global, const struct pl_incarnation *other)
{
    for (const struct pl_incarnation *twin = NULL; (twin = pl_region_next_other(global, twin)) != NULL;)
        if (twin != other && pl_bytes_equal(twin->region, other->region))
            return true;
    return false;
}

bool pl_region_has_all(struct pl_flow *flow, const struct pl_incarnation *other, bool *is_active,
                       struct pl_reason *why)
{
    struct pl_region_call *call = pl_flow_call_to(flow, other->region);
    struct pl_bytes list = pl_message_list(&call->reply, "complete");
    struct pl_arc arc = { 0, pl_regions_arc_count(flow->regions, other) };

    *is_active = pl_message_flag(&call->reply, "active");
    if (call->rc != 0)
        pl_flow_explain(call, other->region, why);
    for (uint64_t complete; pl_message_take_number(&list, &complete) && arc.index < arc.count; arc.index++) {
        uint16_t partition = pl_arc_partition(arc, flow->regions->options.partition_count);

        if (complete <= flow->partitions[partition]->result.last_sequence)
            return false;
    }
    return arc.index == arc.count && !is_ambiguous(flow->table->global, other) &&
           are_marks_reached(flow, why);
}

static uint64_t complete_of(const struct pl_flow *flow, const struct pl_incarnation *other, struct pl_arc arc)
{
    uint16_t partition = pl_arc_partition(arc, flow->regions->options.partition_count);
    struct pl_fields in = { .rest = flow->partitions[partition]->result.rows };

    for (struct pl_region_channel channel; pl_region_channel_take(&in, &channel);)
        if (channel.other == other->id && channel.arc_index == arc.index)
            return channel.complete;
    return 0;
}

bool pl_region_may_lack_expired(struct pl_flow *flow, const struct pl_incarnation *other,
                                struct pl_reason *why)
{
    const struct pl_region_ends *ends = find_ends(flow, other);
    struct pl_bytes list = ends != NULL ? ends->list : pl_str("");
    struct pl_bytes ttl = pl_message_text(&pl_flow_call_to(flow, other->region)->reply, "ttl");
    struct pl_arc arc = { 0, pl_regions_arc_count(flow->regions, other) };

    if (ttl.len > 0 && !pl_table_is_defined_by_module(flow->table) &&
        !pl_bytes_equal(ttl, flow->table->ttl_attribute)) {
        pl_reason_set(why, 0, "%.*s still has another ttl", PL_SHOWN(other->region));
        return true;
    }
    for (uint64_t end; arc.index < arc.count && pl_message_take_number(&list, &end); arc.index++)
        if (complete_of(flow, other, arc) < end) {
            pl_reason_set(why, 0, "%.*s has deleted or expired items, and not all of that has reached %.*s",
                          PL_SHOWN(other->region), PL_SHOWN(flow->regions->options.name));
            return true;
        }
    for (uint32_t p = 0; p < flow->regions->options.partition_count; p++)
        if (flow->partitions[p]->result.has_kept != 0) {
            pl_reason_set(why, 0,
                          "a region has expired items early. They are sent again from %.*s within about a "
                          "minute, once the clocks agree",
                          PL_SHOWN(flow->regions->options.name));
            return true;
        }
    return false;
}

static bool is_late(const struct pl_flow *flow)
{
    return pl_regions_now_ms(flow->regions) >= ((const struct waiter *)flow->state)->until_ms ||
           pl_regions_after(flow->regions, 10) >= flow->deadline_ms;
}

/* False: the flow has failed. */
static bool read_seconds(struct pl_flow *flow)
{
    uint64_t seconds = flow->words[0].len > 0 ? 0 : SECONDS_MAX;
    struct waiter *waiter = pl_flow_state(flow, sizeof *waiter);

    if (waiter == NULL)
        return false;
    for (size_t i = 0; i < flow->words[0].len; i++) {
        char digit = flow->words[0].data[i];

        if (digit < '0' || digit > '9') {
            pl_flow_fail(flow, PL_EINVALID, "expected a number of seconds after the table");
            return false;
        }
        seconds = seconds < SECONDS_MAX ? seconds * 10 + (uint64_t)(digit - '0') : seconds;
    }
    if (waiter->until_ms == 0)
        waiter->until_ms = pl_regions_now_ms(flow->regions) + seconds * 1000;
    return true;
}

static void put_region(struct pl_buf *out, struct pl_bytes region, bool is_done, const char *problem)
{
    pl_message_open(out, NULL, '{');
    pl_message_put_text(out, "region", region);
    pl_message_put_flag(out, "done", is_done);
    if (problem[0] != '\0')
        pl_message_put_text(out, "problem", pl_str(problem));
    pl_buf_append_byte(out, '}');
}

/* A removed region may still take writes, so it counts while it is named. Another region's VERIFY concerns only the members. */
static bool put_absent(struct pl_flow *flow)
{
    const struct pl_global *global = flow->table->global;
    bool has_any = false;
    struct pl_reason why;

    for (uint32_t i = 0; i < flow->table->region_count && flow->region.len == 0; i++) {
        struct pl_bytes region = flow->table->regions[i];
        bool is_listed = false;

        for (uint32_t k = 0; k < global->incarnation_count; k++)
            is_listed = is_listed || pl_bytes_equal(global->incarnations[k].region, region);
        if (pl_region_find_live(global, region) != NULL)
            continue;
        if (pl_regions_index(flow->regions, region) == PL_REGION_UNKNOWN)
            pl_regions_refuse_name(flow->regions, region, &why);
        else if (is_listed)
            pl_reason_set(&why, 0,
                          "%.*s was removed, and gets no writes: rejoin there, or delete it from regions",
                          PL_SHOWN(region));
        else
            pl_reason_set(&why, 0, "%.*s has not joined yet", PL_SHOWN(region));
        put_region(&flow->out, region, false, why.text);
        has_any = true;
    }
    return has_any;
}

static void ask_again(struct pl_flow *flow);

static void answer_wait(struct pl_flow *flow)
{
    const struct pl_global *global = flow->table->global;
    struct pl_buf *out = pl_flow_begin_reply(flow);
    bool is_flush = ((const struct waiter *)flow->state)->is_flush, is_done = true, is_list_unsure;

    pl_message_open(out, "regions", '[');
    is_list_unsure = put_absent(flow);
    for (const struct pl_incarnation *other = NULL; (other = pl_region_next_other(global, other)) != NULL;) {
        struct pl_reason why = { "" };
        bool is_active, has_all = pl_region_has_all(flow, other, &is_active, &why);
        bool is_ready = is_active || other->state == PL_GLOBAL_LEAVING;

        if (has_all && !is_flush)
            has_all = !pl_region_may_lack_expired(flow, other, &why);
        is_list_unsure = is_list_unsure || why.text[0] != '\0';
        if (!is_ready && why.text[0] == '\0')
            pl_reason_set(&why, 0, "%.*s is not active", PL_SHOWN(other->region));
        put_region(out, other->region, has_all && is_ready, why.text);
        is_done = is_done && has_all && is_ready;
    }
    pl_buf_append_byte(out, ']');
    pl_message_put_flag(out, "done", is_done && !is_list_unsure);
    if ((is_done && !is_list_unsure) || is_late(flow))
        pl_flow_reply(flow);
    else
        pl_flow_sleep(flow, is_list_unsure ? pl_flow_begin : ask_again);
}

static void ask_again(struct pl_flow *flow)
{
    pl_region_ask_positions(flow, answer_wait);
}

static void answer_not_ready(struct pl_flow *flow)
{
    const struct pl_global *global = flow->table->global;
    struct pl_bytes own = flow->regions->options.name;
    struct pl_buf *out = pl_flow_begin_reply(flow);
    struct pl_reason why;

    if (pl_region_is_fenced(flow->regions, flow->table))
        pl_reason_set(&why, 0, PL_REGION_FENCED);
    else
        pl_reason_set(&why, 0, "%.*s in %.*s is %s", PL_SHOWN(flow->name), PL_SHOWN(own),
                      pl_global_state_name(global != NULL ? global->state : PL_GLOBAL_JOINING));
    pl_message_open(out, "regions", '[');
    put_region(out, own, false, why.text);
    pl_buf_append_byte(out, ']');
    pl_message_put_flag(out, "done", false);
    pl_flow_reply(flow);
}

/* A lock may belong to a transaction that was acknowledged, but whose writes are not listed yet. */
void pl_region_serve_wait(struct pl_flow *flow)
{
    const struct pl_global *global = flow->table != NULL ? flow->table->global : NULL;
    bool will_be_global =
        global == NULL && flow->table != NULL && pl_region_is_wanted(flow->regions, flow->table);

    if (!read_seconds(flow) || (!will_be_global && pl_flow_lacks_global(flow)))
        return;
    if (global != NULL && global->state == PL_GLOBAL_DETACHED)
        pl_flow_fail_state(flow);
    else if (global != NULL && global->state >= PL_GLOBAL_ACTIVE &&
             !pl_region_is_fenced(flow->regions, flow->table))
        pl_flow_survey(flow, true, ask_again);
    else if (is_late(flow))
        answer_not_ready(flow);
    else
        pl_flow_sleep(flow, pl_flow_begin);
}

void pl_region_serve_flush(struct pl_flow *flow)
{
    struct waiter *waiter = pl_flow_state(flow, sizeof *waiter);

    if (waiter == NULL)
        return;
    waiter->is_flush = true;
    pl_region_serve_wait(flow);
}
