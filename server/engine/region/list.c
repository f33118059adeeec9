/* SPDX-License-Identifier: MIT */
#include "engine/region/list.h"

#include "engine/region/channel.h"
#include "engine/region/confirm.h"

/*
 * A node's part of LIST has a member for each table:
 *
 *     {"People":{"problem":"..","percent":41,"regions":{"eu":{"led":16,"lag_ms":84,..}}}}
 */

static void put_problem(struct pl_buf *out, struct pl_bytes problem)
{
    if (problem.len > 0)
        pl_message_put_text(out, "problem", problem);
}

static bool is_listed(const struct pl_flow *flow, const struct pl_table *table)
{
    return flow->name.len > 0 ? pl_bytes_equal(flow->name, table->name)
                              : pl_regions_concern(flow->regions, table);
}

/* ---- one node ----------------------------------------------------------------------------------------- */

/*
 * For a lag that is unknown. A metric must be a number, and this one is not below the true lag, so an alert still fires after a
 * restart. A region that was not active when it was last heard had no writes until then.
 */
static uint64_t largest_lag_ms(const struct pl_regions *regions, const struct pl_table *table,
                               const struct pl_incarnation *other)
{
    int index = pl_regions_index(regions, other->region);
    int64_t age_ms = pl_clock_wall_ms(&regions->options.clock) - table->created_ms;

    if (other->state < PL_GLOBAL_ACTIVE && index >= 0 && regions->links[index].was_heard)
        return pl_regions_now_ms(regions) - regions->links[index].heard_ms;
    return age_ms > 0 ? (uint64_t)age_ms : 0;
}

uint32_t pl_regions_stats(struct pl_regions *regions, const struct pl_table *table,
                          struct pl_region_stats out[PL_REGION_STATS_MAX])
{
    const struct pl_region_watch *watch = pl_regions_watch_of(regions, table);
    const struct pl_incarnation *other = NULL;
    uint32_t count = 0;

    while (table->global != NULL && table->global->state != PL_GLOBAL_DETACHED &&
           count < PL_REGION_STATS_MAX && (other = pl_region_next_other(table->global, other)) != NULL) {
        int index = pl_regions_index(regions, other->region);
        struct pl_region_channel_totals totals = { .is_lag_unknown = true };

        if (pl_region_find_live(table->global, other->region) != other)
            continue;
        if (watch != NULL)
            totals = pl_region_channels_sum(watch, other->id);
        if (totals.is_lag_unknown)
            totals.lag_ms = largest_lag_ms(regions, table, other);
        out[count++] = (struct pl_region_stats){ other->region,
                                                 pl_global_state_name(other->state),
                                                 totals.lag_ms,
                                                 totals.received,
                                                 totals.duplicates,
                                                 totals.conflicts,
                                                 index >= 0 ? regions->links[index].clock_ahead_ms : 0 };
    }
    return count;
}

static void put_own_part(struct pl_flow *flow, const struct pl_region_watch *watch, uint32_t index,
                         bool leads_meta)
{
    const struct pl_regions *regions = flow->regions;
    const struct pl_region_peer *peer = &watch->peers[index];
    const struct pl_region_link *link = &regions->links[index];
    const struct pl_incarnation *other =
        pl_region_find_live(watch->table->global, regions->options.names[index]);
    struct pl_region_channel_totals totals = pl_region_channels_sum(watch, other != NULL ? other->id : 0);
    struct pl_buf *out = &flow->out;

    pl_message_put_name(out, regions->options.names[index]);
    pl_message_open(out, NULL, '{');
    pl_message_put_number(out, "led", totals.led);
    pl_message_put_number(out, "lag_ms", totals.lag_ms);
    pl_message_put_flag(out, "lag_unknown", totals.is_lag_unknown);
    pl_message_put_number(out, "received", totals.received);
    pl_message_put_number(out, "duplicates", totals.duplicates);
    pl_message_put_number(out, "conflicts", totals.conflicts);
    pl_message_put_number(out, "percent", leads_meta ? peer->percent : 0);
    pl_message_put_flag(out, "modules_differ", leads_meta && peer->modules_differ);
    pl_message_put_flag(out, "paused", link->is_paused);
    if (!link->is_up && !link->is_paused)
        put_problem(out, pl_str(link->problem));
    else if (link->is_up && leads_meta && peer->sync.problem[0] != '\0')
        put_problem(out, pl_str(peer->sync.problem));
    else if (link->is_up && totals.problem != NULL)
        put_problem(out, pl_str(totals.problem));
    pl_buf_append_byte(out, '}');
}

static void answer_node(struct pl_flow *flow)
{
    const struct pl_regions *regions = flow->regions;
    bool leads_meta = regions->options.driver.leads_meta(regions->options.driver.state);
    struct pl_buf *out = pl_flow_begin_reply(flow);

    for (const struct pl_region_watch *watch = regions->watches; watch != NULL; watch = watch->next) {
        if (watch->table == NULL || !is_listed(flow, watch->table))
            continue;
        pl_message_put_name(out, watch->table->name);
        pl_message_open(out, NULL, '{');
        if (pl_region_is_fenced(regions, watch->table))
            put_problem(
                out, pl_str(watch->confirm.problem[0] != '\0' ? watch->confirm.problem : PL_REGION_FENCED));
        else if (leads_meta)
            put_problem(out, pl_str(watch->advance.problem));
        if (leads_meta)
            pl_message_put_number(out, "percent", watch->percent);
        pl_message_open(out, "regions", '{');
        for (uint32_t i = 0; i < regions->options.name_count; i++)
            put_own_part(flow, watch, i, leads_meta);
        pl_buf_append_bytes(out, pl_str("}}"));
    }
    pl_flow_reply(flow);
}

/* ---- all nodes ---------------------------------------------------------------------------------------- */

struct sum {
    uint64_t led, lag_ms, received, duplicates, conflicts, percent;
    bool modules_differ, is_paused, is_lag_unknown;
    struct pl_bytes problem;
};

static void keep_largest(uint64_t *largest, uint64_t number)
{
    *largest = number > *largest ? number : *largest;
}

/* `region` is empty for what concerns the table itself. */
static struct sum add_up(struct pl_bytes parts, const struct pl_table *table, struct pl_bytes region)
{
    struct sum sum = { 0 };

    for (struct pl_region_message node; pl_message_take_object(&parts, &node);) {
        struct pl_region_message part = pl_message_object(&node, table->name);

        if (region.len > 0) {
            part = pl_message_object(&part, pl_str("regions"));
            part = pl_message_object(&part, region);
        }
        sum.led += pl_message_number(&part, "led", UINT32_MAX);
        sum.received += pl_message_number(&part, "received", UINT64_MAX);
        sum.duplicates += pl_message_number(&part, "duplicates", UINT64_MAX);
        sum.conflicts += pl_message_number(&part, "conflicts", UINT64_MAX);
        keep_largest(&sum.lag_ms, pl_message_number(&part, "lag_ms", UINT64_MAX));
        keep_largest(&sum.percent, pl_message_number(&part, "percent", 100));
        sum.modules_differ = sum.modules_differ || pl_message_flag(&part, "modules_differ");
        sum.is_lag_unknown = sum.is_lag_unknown || pl_message_flag(&part, "lag_unknown");
        sum.is_paused = sum.is_paused || pl_message_flag(&part, "paused");
        if (sum.problem.len == 0)
            sum.problem = pl_message_text(&part, "problem");
    }
    return sum;
}

/* `other` is NULL if the region has not joined. */
static void put_region(struct pl_flow *flow, struct pl_bytes parts, const struct pl_table *table,
                       struct pl_bytes region, const struct pl_incarnation *other)
{
    const struct pl_regions *regions = flow->regions;
    int index = pl_regions_index(regions, region);
    const struct pl_region_link *link = index >= 0 ? &regions->links[index] : NULL;
    struct sum sum = add_up(parts, table, region);
    struct pl_buf *out = &flow->out;
    struct pl_reason why = { "" };

    pl_message_open(out, NULL, '{');
    pl_message_put_text(out, "region", region);
    pl_message_put_text(out, "state", pl_str(other != NULL ? pl_global_state_name(other->state) : "absent"));
    if (other != NULL && other->state == PL_GLOBAL_COPYING)
        pl_message_put_number(out, "percent", sum.percent);
    if (!sum.is_lag_unknown && sum.led >= regions->options.partition_count)
        pl_message_put_number(out, "lag_ms", sum.lag_ms);
    pl_message_put_number(out, "received", sum.received);
    pl_message_put_number(out, "duplicates", sum.duplicates);
    pl_message_put_number(out, "conflicts", sum.conflicts);
    pl_buf_append_format(out, ",\"clock_ahead_ms\":%lld", link != NULL ? (long long)link->clock_ahead_ms : 0);
    if (link != NULL && !link->is_up)
        pl_message_put_number(out, "missing_ms", pl_regions_now_ms(regions) - link->heard_ms);
    if (link != NULL && !link->was_heard)
        pl_message_put_flag(out, "never_heard", true);
    if (sum.is_paused)
        pl_message_put_flag(out, "paused", true);
    if (sum.modules_differ)
        pl_message_put_flag(out, "modules_differ", true);
    if (link == NULL)
        pl_regions_refuse_name(regions, region, &why);
    else if (sum.led > 0 && sum.led < regions->options.partition_count)
        pl_reason_set(&why, 0, "some partitions here have no leader");
    put_problem(out, sum.problem.len > 0 ? sum.problem : pl_str(why.text));
    pl_buf_append_byte(out, '}');
}

/* The first name after `previous` of another region that has joined, or that the definition names. Empty: there is none. */
static struct pl_bytes next_region(const struct pl_flow *flow, const struct pl_table *table,
                                   struct pl_bytes previous)
{
    uint32_t listed = table->global != NULL ? table->global->incarnation_count : 0;
    struct pl_bytes next = pl_str("");

    for (uint32_t i = 0; i < listed + table->region_count; i++) {
        struct pl_bytes name =
            i < listed ? table->global->incarnations[i].region : table->regions[i - listed];

        if ((i >= listed || !table->global->incarnations[i].is_removed) &&
            !pl_bytes_equal(name, flow->regions->options.name) && pl_bytes_compare(name, previous) > 0 &&
            (next.len == 0 || pl_bytes_compare(name, next) < 0))
            next = name;
    }
    return next;
}

static void put_table(struct pl_flow *flow, struct pl_bytes parts, const struct pl_table *table)
{
    const struct pl_global *global = table->global;
    struct sum sum = add_up(parts, table, pl_str(""));
    bool has_regions = global != NULL ? global->state != PL_GLOBAL_DETACHED
                                      : pl_region_is_named(table, flow->regions->options.name);
    struct pl_buf *out = &flow->out;
    struct pl_reason obstacle;

    pl_region_find_obstacle(flow->regions, table, &obstacle);
    pl_message_open(out, NULL, '{');
    pl_message_put_text(out, "table", table->name);
    pl_message_put_text(out, "state", pl_str(global != NULL ? pl_global_state_name(global->state) : "local"));
    if (global != NULL && global->state == PL_GLOBAL_COPYING)
        pl_message_put_number(out, "percent", sum.percent);
    put_problem(out, obstacle.text[0] != '\0' ? pl_str(obstacle.text) : sum.problem);
    pl_message_open(out, "regions", '[');
    for (struct pl_bytes region = pl_str("");
         has_regions && (region = next_region(flow, table, region)).len > 0;)
        put_region(flow, parts, table, region, pl_region_find_live(global, region));
    pl_buf_append_bytes(out, pl_str("]}"));
}

/* The replies of the nodes become the elements of one list. */
static int read_parts(struct pl_flow *flow, struct pl_bytes *parts)
{
    struct pl_bytes lines = pl_buf_view(&flow->calls->memory);
    struct pl_region_message all;
    int rc;

    while (lines.len > 0 && lines.data[lines.len - 1] == '\n')
        lines.len--;
    pl_message_open(pl_flow_begin_reply(flow), "nodes", '[');
    for (size_t i = 0; i < lines.len; i++)
        pl_buf_append_byte(&flow->out, lines.data[i] == '\n' ? ',' : (uint8_t)lines.data[i]);
    pl_buf_append_bytes(&flow->out, pl_str("]}"));
    pl_buf_clear(&flow->calls->memory);
    rc = flow->out.failed ? PL_ENOMEM
                          : pl_message_read(pl_buf_view(&flow->out), &flow->calls->memory, &all, NULL);
    if (rc == 0)
        *parts = pl_message_list(&all, "nodes");
    return rc;
}

static void answer_list(struct pl_flow *flow)
{
    const struct pl_tables *tables = flow->regions->tables;
    struct pl_bytes parts = pl_str("");
    int rc = flow->calls->rc != 0 ? flow->calls->rc : read_parts(flow, &parts);

    if (rc != 0) {
        pl_flow_fail(flow, rc, "the nodes could not be asked: %s", pl_error_sentence(rc));
        return;
    }
    pl_message_put_text(pl_flow_begin_reply(flow), "region", flow->regions->options.name);
    pl_message_open(&flow->out, "tables", '[');
    for (uint32_t i = 0; tables != NULL && i < tables->count; i++)
        if (is_listed(flow, tables->tables[i]))
            put_table(flow, parts, tables->tables[i]);
    pl_buf_append_byte(&flow->out, ']');
    pl_flow_reply(flow);
}

static void ask_nodes(struct pl_flow *flow, const char *word, pl_flow_step *step)
{
    pl_buf_clear(&flow->out);
    pl_buf_append_format(&flow->out, "%s%s%.*s", word, flow->name.len > 0 ? " " : "", PL_SHOWN(flow->name));
    pl_flow_ask_nodes(flow);
    pl_flow_then(flow, step);
}

void pl_region_serve_list(struct pl_flow *flow)
{
    pl_regions_refresh(flow->regions);
    if (flow->is_from_node)
        answer_node(flow);
    else if (flow->name.len == 0 || !pl_flow_lacks_table(flow))
        ask_nodes(flow, "LIST", answer_list);
}

/* ---- pauses ------------------------------------------------------------------------------------------- */

static void answer_pause(struct pl_flow *flow)
{
    if (flow->calls->rc != 0)
        pl_flow_fail_with(flow, flow->calls, pl_str(""));
    else
        pl_flow_end(flow);
}

/* The flow's name is that of a region here. */
static void set_paused(struct pl_flow *flow, bool is_paused)
{
    int index = pl_regions_index(flow->regions, flow->name);
    struct pl_region_link *link;
    struct pl_reason why;

    if (index < 0) {
        if (index == PL_REGION_SELF)
            pl_reason_set(&why, 0, "%.*s is this region: name another one", PL_SHOWN(flow->name));
        else
            pl_regions_refuse_name(flow->regions, flow->name, &why);
        pl_flow_refuse(flow, PL_EINVALID, &why);
        return;
    }
    link = &flow->regions->links[index];
    link->is_paused = is_paused;
    link->is_up = link->is_up && !is_paused;
    link->due_ms = 0;
    if (flow->is_from_node)
        pl_flow_end(flow);
    else
        ask_nodes(flow, is_paused ? "PAUSE" : "RESUME", answer_pause);
}

void pl_region_serve_pause(struct pl_flow *flow)
{
    set_paused(flow, true);
}

void pl_region_serve_resume(struct pl_flow *flow)
{
    set_paused(flow, false);
}
