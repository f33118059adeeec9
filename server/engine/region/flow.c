/* SPDX-License-Identifier: MIT */
#include "engine/region/flow.h"

#include "engine/region/attachment.h"
#include "engine/region/view.h"
#include "model/matched_words.h"

#include <stdlib.h>

/* In tenths of `hello_ms`. */
enum { REQUEST_TIMEOUT = 140 };

struct pl_flow *pl_flow_new(struct pl_regions *regions, struct pl_bytes table, pl_flow_step *begin)
{
    struct pl_flow *flow = calloc(1, sizeof *flow + table.len);

    if (flow == NULL)
        return NULL;
    flow->regions = regions;
    flow->name = pl_bytes(memcpy(flow + 1, table.data, table.len), table.len);
    flow->region = pl_str("");
    flow->begin = begin;
    flow->deadline_ms = pl_regions_after(regions, PL_FLOW_DEADLINE);
    flow->link = &regions->flows;
    flow->next = regions->flows;
    if (flow->next != NULL)
        flow->next->link = &flow->next;
    regions->flows = flow;
    return flow;
}

void *pl_flow_state(struct pl_flow *flow, size_t size)
{
    void *state = flow->state != NULL ? flow->state : pl_arena_zalloc(&flow->arena, 1, size);

    if (state == NULL)
        pl_flow_refuse(flow, PL_ENOMEM, NULL);
    else
        flow->state = state;
    return state;
}

struct pl_flow *pl_flow_next_alike(const struct pl_flow *flow, const struct pl_flow *previous)
{
    struct pl_flow *next = previous != NULL ? previous->next : flow->regions->flows;

    while (next != NULL && (next->begin != flow->begin || !pl_bytes_equal(next->name, flow->name)))
        next = next->next;
    return next;
}

/* ---- ends --------------------------------------------------------------------------------------------- */

void pl_flow_forget(struct pl_flow *flow)
{
    while (flow->calls != NULL) {
        struct pl_region_call *call = flow->calls;

        flow->calls = call->next;
        pl_region_call_free(call);
    }
}

static void forget_survey(struct pl_flow *flow)
{
    for (uint32_t p = 0; flow->partitions != NULL && p < flow->regions->options.partition_count; p++)
        pl_region_call_free(flow->partitions[p]);
    free(flow->partitions);
    flow->partitions = NULL;
}

/* `text` ends with a zero if it is an error message. Errors that come with an election are no problem of the table. */
static void end_duty(struct pl_flow *flow, int rc, struct pl_bytes text)
{
    flow->duty->is_running = false;
    flow->duty->succeeded_ms = rc == 0 ? flow->duty->begun_ms : 0;
    flow->watch->flows--;
    if (rc != PL_ENOTLEADER && rc != PL_EMOVED && rc != PL_ECLOSED && rc != PL_EUNSURE && rc != PL_ENOTABLE)
        pl_regions_note_problem(flow->regions, flow->name, flow->duty->problem, rc == 0 ? "" : text.data);
}

static void finish(struct pl_flow *flow, int rc, struct pl_bytes text)
{
    const struct pl_regions_driver *driver = &flow->regions->options.driver;

    *flow->link = flow->next;
    if (flow->next != NULL)
        flow->next->link = flow->link;
    if (flow->has_client)
        driver->answer(driver->state, flow->client, rc, text);
    else if (flow->parent != NULL)
        pl_regions_replied(flow->parent, rc, text);
    else if (flow->duty != NULL)
        end_duty(flow, rc, text);
    pl_flow_forget(flow);
    forget_survey(flow);
    pl_table_unref(flow->table);
    pl_buf_deinit(&flow->out);
    pl_buf_deinit(&flow->attachment);
    pl_buf_deinit(&flow->request_memory);
    pl_arena_deinit(&flow->arena);
    free(flow);
}

void pl_flow_refuse(struct pl_flow *flow, int rc, const struct pl_reason *why)
{
    if (flow->on_failure != NULL && !flow->regions->is_stopped && !flow->lacks_memory)
        flow->on_failure(flow, rc, pl_reason_text(why, rc));
    else
        finish(flow, rc, pl_str(pl_reason_text(why, rc)));
}

struct pl_buf *pl_flow_begin_reply(struct pl_flow *flow)
{
    pl_buf_clear(&flow->out);
    pl_message_open(&flow->out, NULL, '{');
    return &flow->out;
}

void pl_flow_reply(struct pl_flow *flow)
{
    pl_buf_append_byte(&flow->out, '}');
    if (flow->attachment.len > 0)
        pl_region_attachment_write(&flow->out, pl_buf_view(&flow->attachment));
    if (flow->out.failed || flow->attachment.failed)
        pl_flow_refuse(flow, PL_ENOMEM, NULL);
    else
        finish(flow, 0, pl_buf_view(&flow->out));
}

void pl_flow_end(struct pl_flow *flow)
{
    finish(flow, 0, pl_str("{}"));
}

void pl_flow_fail(struct pl_flow *flow, int rc, const char *format, ...)
{
    struct pl_reason why;
    va_list args;

    va_start(args, format);
    pl_reason_vset(&why, rc, format, args);
    va_end(args);
    pl_flow_refuse(flow, rc, &why);
}

int pl_flow_explain(const struct pl_region_call *call, struct pl_bytes region, struct pl_reason *why)
{
    if (call->region < 0 || call->rc == PL_EINVALID)
        return pl_reason_set(why, call->rc, "%s", pl_region_call_error(call));
    return pl_reason_set(why, call->rc, "%.*s is %s: %s", PL_SHOWN(region),
                         call->regions->links[call->region].is_up ? "not ready" : "missing",
                         pl_region_call_error(call));
}

void pl_flow_fail_with(struct pl_flow *flow, const struct pl_region_call *call, struct pl_bytes region)
{
    struct pl_reason why;

    pl_flow_refuse(flow, pl_flow_explain(call, region, &why), &why);
}

bool pl_flow_lacks_table(struct pl_flow *flow)
{
    if (flow->table != NULL)
        return false;
    pl_flow_fail(flow, PL_ENOTABLE, "Requested resource not found: Table: %.*s not found",
                 PL_SHOWN(flow->name));
    return true;
}

bool pl_flow_lacks_global(struct pl_flow *flow)
{
    if (pl_flow_lacks_table(flow))
        return true;
    if (flow->table->global != NULL)
        return false;
    pl_flow_fail(flow, PL_EINVALID, "%.*s in %.*s is not a global table", PL_SHOWN(flow->name),
                 PL_SHOWN(flow->regions->options.name));
    return true;
}

void pl_flow_fail_state(struct pl_flow *flow)
{
    pl_flow_fail(flow, PL_EREGION, "%.*s in %.*s" PL_WORDS_IS("%s"), PL_SHOWN(flow->name),
                 PL_SHOWN(flow->regions->options.name), pl_global_state_name(flow->table->global->state));
}

/* ---- steps -------------------------------------------------------------------------------------------- */

static void take_table(struct pl_flow *flow)
{
    const struct pl_regions_driver *driver = &flow->regions->options.driver;
    struct pl_tables *tables = driver->tables(driver->state);
    struct pl_table *table = tables != NULL ? pl_tables_find(tables, flow->name) : NULL;

    pl_table_unref(flow->table);
    flow->table = table != NULL ? pl_table_ref(table) : NULL;
    pl_tables_unref(tables);
}

void pl_flow_begin(struct pl_flow *flow)
{
    pl_flow_forget(flow);
    forget_survey(flow);
    take_table(flow);
    pl_flow_then(flow, flow->begin);
}

void pl_flow_then(struct pl_flow *flow, pl_flow_step *step)
{
    flow->then = flow->pending > 0 ? step : NULL;
    flow->due_ms = 0;
    if (flow->pending > 0)
        return;
    if (flow->regions->is_stopped || flow->lacks_memory)
        pl_flow_refuse(flow, flow->lacks_memory ? PL_ENOMEM : PL_ECLOSED, NULL);
    else
        step(flow);
}

void pl_flow_sleep(struct pl_flow *flow, pl_flow_step *step)
{
    flow->then = step;
    flow->due_ms = pl_regions_after(flow->regions, 1);
}

bool pl_flow_is_late(const struct pl_flow *flow)
{
    return pl_regions_now_ms(flow->regions) >= flow->deadline_ms;
}

void pl_flow_extend(struct pl_flow *flow, uint32_t tenths)
{
    flow->deadline_ms = pl_regions_after(flow->regions, tenths);
}

void pl_flow_retry(struct pl_flow *flow)
{
    if (pl_flow_is_late(flow))
        pl_flow_fail(flow, PL_EREGION, "%.*s is being changed: try again", PL_SHOWN(flow->name));
    else
        pl_flow_sleep(flow, pl_flow_begin);
}

/* A step may end other flows too, so the walk begins again after each. */
void pl_flow_tick(struct pl_regions *regions)
{
    uint64_t now_ms = regions->is_stopped ? UINT64_MAX : pl_regions_now_ms(regions);

    for (struct pl_flow *flow = regions->flows; flow != NULL;) {
        if (flow->due_ms == 0 || flow->due_ms > now_ms) {
            flow = flow->next;
            continue;
        }
        pl_flow_then(flow, flow->then);
        flow = regions->flows;
    }
}

/* ---- calls -------------------------------------------------------------------------------------------- */

static void call_done(struct pl_region_call *call)
{
    struct pl_flow *flow = call->owner;

    if (--flow->pending == 0 && flow->then != NULL)
        pl_flow_then(flow, flow->then);
}

static struct pl_region_call *await(struct pl_flow *flow, struct pl_region_call *call)
{
    flow->lacks_memory = flow->lacks_memory || call == NULL;
    if (call != NULL && call->is_pending) {
        call->owner = flow;
        call->done = call_done;
        flow->pending++;
    }
    return call;
}

static struct pl_region_call *keep(struct pl_flow *flow, struct pl_region_call *call)
{
    if (await(flow, call) != NULL) {
        call->next = flow->calls;
        flow->calls = call;
    }
    return call;
}

static struct pl_region_call *run(struct pl_flow *flow, struct pl_region_request request)
{
    request.table = flow->name;
    if (flow->table != NULL) {
        request.table_id = flow->table->id;
        request.table_version = flow->table->version;
        request.own = flow->table->global != NULL ? flow->table->global->own : 0;
    }
    return pl_region_call_run(flow->regions, &request);
}

struct pl_region_call *pl_flow_run(struct pl_flow *flow, struct pl_region_request request)
{
    return keep(flow, run(flow, request));
}

void pl_flow_begin_request(struct pl_flow *flow, const char *word, struct pl_bytes region)
{
    pl_buf_clear(&flow->out);
    pl_region_call_begin_request(flow->regions, word, flow->name, region, &flow->out);
}

struct pl_region_call *pl_flow_send(struct pl_flow *flow, struct pl_bytes region)
{
    pl_buf_append_byte(&flow->out, '}');
    return keep(flow, pl_region_call_send(flow->regions, region, &flow->out, REQUEST_TIMEOUT));
}

struct pl_region_call *pl_flow_ask_nodes(struct pl_flow *flow)
{
    return keep(flow, pl_region_call_nodes(flow->regions, &flow->out));
}

/* The calls to all regions that are not in --regions fail alike. */
struct pl_region_call *pl_flow_call_to(const struct pl_flow *flow, struct pl_bytes region)
{
    int index = pl_regions_index(flow->regions, region);
    struct pl_region_call *call = flow->calls;

    while (call != NULL && call->region != index)
        call = call->next;
    return call;
}

/* ---- all partitions ----------------------------------------------------------------------------------- */

static bool must_ask(const struct pl_flow *flow, const struct pl_region_call *status)
{
    return status == NULL || status->result.table_version < flow->table->version ||
           (flow->awaits_locks && status->result.locks.len > 0);
}

static void check_survey(struct pl_flow *flow);

static void ask_partitions(struct pl_flow *flow)
{
    for (uint32_t p = 0; p < flow->regions->options.partition_count; p++) {
        struct pl_region_call *last = flow->partitions[p];
        struct pl_region_request request = { PL_REGION_STATUS, .partition = (uint16_t)p,
                                             .finds_kept = flow->awaits_locks };

        if (!must_ask(flow, last))
            continue;
        if (last != NULL && last->result.table_version >= flow->table->version)
            request.locks = last->result.locks;
        flow->partitions[p] = await(flow, run(flow, request));
        pl_region_call_free(last);
    }
    pl_flow_then(flow, check_survey);
}

static void check_survey(struct pl_flow *flow)
{
    bool is_complete = true;

    for (uint32_t p = 0; p < flow->regions->options.partition_count; p++) {
        const struct pl_region_call *status = flow->partitions[p];

        if (status->rc == PL_ENOTABLE || (status->rc == 0 && status->result.table_id != flow->table->id)) {
            pl_flow_retry(flow);
            return;
        }
        if (status->rc != 0) {
            pl_flow_fail_with(flow, status, pl_str(""));
            return;
        }
        is_complete = is_complete && !must_ask(flow, status);
    }
    if (is_complete)
        flow->after(flow);
    else if (pl_flow_is_late(flow))
        pl_flow_fail(flow, PL_EREGION, "%.*s waits for a transaction or a change of its definition",
                     PL_SHOWN(flow->name));
    else
        pl_flow_sleep(flow, ask_partitions);
}

void pl_flow_survey(struct pl_flow *flow, bool awaits_locks, pl_flow_step *step)
{
    forget_survey(flow);
    flow->partitions = calloc(flow->regions->options.partition_count, sizeof(struct pl_region_call *));
    flow->lacks_memory = flow->lacks_memory || flow->partitions == NULL;
    flow->awaits_locks = awaits_locks;
    flow->after = step;
    pl_flow_then(flow, ask_partitions);
}

uint64_t pl_flow_items(const struct pl_flow *flow)
{
    uint64_t items = 0;

    for (uint32_t p = 0; p < flow->regions->options.partition_count; p++)
        items += flow->partitions[p]->result.items;
    return items;
}

/* ---- the catalog -------------------------------------------------------------------------------------- */

/* The leader has the change, but this node may learn of it later. */
static void await_table(struct pl_flow *flow)
{
    uint32_t id = flow->table != NULL ? flow->table->id : 0;
    uint64_t version = flow->table != NULL ? flow->table->version : 0;

    take_table(flow);
    if (flow->table == NULL ? id != 0 : flow->table->id != id || flow->table->version != version)
        flow->after(flow);
    else if (pl_flow_is_late(flow))
        pl_flow_fail(flow, PL_EUNSURE, "the change of %.*s has not reached this node", PL_SHOWN(flow->name));
    else
        pl_flow_sleep(flow, await_table);
}

static void changed(struct pl_flow *flow)
{
    if (flow->calls->rc == PL_EINUSE)
        pl_flow_retry(flow);
    else if (flow->calls->rc != 0)
        pl_flow_fail_with(flow, flow->calls, pl_str(""));
    else if (flow->awaits_table)
        await_table(flow);
    else
        flow->after(flow);
}

void pl_flow_change(struct pl_flow *flow, enum pl_region_kind kind, const struct pl_global *global,
                    struct pl_bytes definition, pl_flow_step *step)
{
    flow->awaits_table = kind != PL_REGION_SET || !pl_region_is_same(flow->table->global, global);
    flow->after = step;
    pl_flow_run(flow, (struct pl_region_request){ kind, .global = global, .definition = definition });
    pl_flow_then(flow, changed);
}

void pl_flow_store(struct pl_flow *flow, const struct pl_global *global, pl_flow_step *step)
{
    if (pl_region_is_same(flow->table->global, global))
        step(flow);
    else
        pl_flow_change(flow, PL_REGION_SET, global, pl_str(""), step);
}
