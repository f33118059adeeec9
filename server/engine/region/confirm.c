/* SPDX-License-Identifier: MIT */
#include "engine/region/confirm.h"

#include "engine/region/channel.h"
#include "engine/region/lifecycle.h"
#include "engine/region/wait.h"

/* A table that is not active yet will be, and may have been before the cut. */
static bool needs_admission(const struct pl_regions *regions, const struct pl_table *table)
{
    const struct pl_global *global = table != NULL ? table->global : NULL;

    return global != NULL && global->own != 0 && global->state <= PL_GLOBAL_ACTIVE &&
           pl_fence_blocks(regions->options.fence, global->own);
}

bool pl_region_is_fenced(const struct pl_regions *regions, const struct pl_table *table)
{
    return needs_admission(regions, table) && table->global->state == PL_GLOBAL_ACTIVE;
}

void pl_region_admit(struct pl_flow *flow)
{
    if (pl_fence_admit(flow->regions->options.fence, flow->table->global->own) != 0) {
        pl_flow_refuse(flow, PL_ENOMEM, NULL);
        return;
    }
    pl_log(flow->regions->options.logger, PL_LOG_INFO, "the state of a global table",
           "%.*s accepts writes again", PL_SHOWN(flow->name));
    pl_flow_end(flow);
}

static void refuse(struct pl_flow *flow, const struct pl_incarnation *other)
{
    pl_flow_fail(flow, PL_EREGION,
                 PL_REGION_FENCED ". It waits for %.*s. To accept writes that may never be replicated, run "
                                  "perilune region keep %.*s --force",
                 PL_SHOWN(other->region), PL_SHOWN(flow->name));
}

/* NULL: the region is not in --regions. */
static struct pl_region_peer *peer_of(const struct pl_flow *flow, const struct pl_incarnation *other)
{
    int index = pl_regions_index(flow->regions, other->region);

    return index >= 0 ? &flow->watch->peers[index] : NULL;
}

/* NULL: the channels with all regions have caught up. */
static const struct pl_incarnation *find_behind(struct pl_flow *flow)
{
    const struct pl_incarnation *other = NULL;
    struct pl_reason why;
    bool is_active;

    while ((other = pl_region_next_other(flow->table->global, other)) != NULL)
        if (!peer_of(flow, other)->is_gone && (!pl_region_has_all(flow, other, &is_active, &why) ||
                                               pl_region_channels_sum(flow->watch, other->id).is_lag_unknown))
            break;
    return other;
}

static void ask_for_positions(struct pl_flow *flow);

/* It asks again with the same survey. A new one would move on with each write that is received, and might never be reached. */
static void check_channels(struct pl_flow *flow)
{
    const struct pl_incarnation *behind = find_behind(flow);

    if (!pl_region_is_fenced(flow->regions, flow->watch->table))
        pl_flow_end(flow);
    else if (behind == NULL)
        pl_region_admit(flow);
    else if (pl_flow_is_late(flow))
        refuse(flow, behind);
    else if (flow->watch->table->version > flow->table->version)
        pl_flow_retry(flow);
    else
        pl_flow_sleep(flow, ask_for_positions);
}

/* Just after a start, this node's tables can be older than the catalog. */
static void ask_for_positions(struct pl_flow *flow)
{
    if (flow->partitions[0]->result.table_version != flow->table->version)
        pl_flow_retry(flow);
    else
        pl_region_ask_positions(flow, check_channels);
}

/* The cut may have lost that a region has joined. The lifecycle's duties bring that back. */
static bool knows_all_of(const struct pl_global *global, const struct pl_global *theirs)
{
    for (uint32_t i = 0; i < theirs->incarnation_count; i++)
        if (pl_global_find(global, theirs->incarnations[i].id) == NULL)
            return false;
    return true;
}

static void check_views(struct pl_flow *flow)
{
    const struct pl_global *global = flow->table->global;

    for (const struct pl_incarnation *other = NULL; (other = pl_region_next_other(global, other)) != NULL;) {
        struct pl_region_peer *peer = peer_of(flow, other);
        struct pl_region_view view;
        bool has_answered = peer != NULL && pl_region_view_of(flow, other->region, &view, NULL) == 0;

        if (has_answered)
            peer->is_gone = pl_region_is_gone(global, &view);
        if (!has_answered || (!peer->is_gone && !knows_all_of(global, &view.global))) {
            refuse(flow, other);
            return;
        }
    }
    pl_flow_survey(flow, false, ask_for_positions);
}

static void begin_confirming(struct pl_flow *flow)
{
    if (pl_region_duty_is_outdated(flow))
        return;
    if (!pl_region_is_fenced(flow->regions, flow->table)) {
        pl_flow_end(flow);
        return;
    }
    for (const struct pl_incarnation *other = NULL;
         (other = pl_region_next_other(flow->table->global, other)) != NULL;)
        pl_region_view_exchange(flow, "SYNC", other->region, false);
    pl_flow_then(flow, check_views);
}

void pl_region_confirm_tick(struct pl_regions *regions)
{
    const struct pl_regions_driver *driver = &regions->options.driver;
    bool is_needed;

    if (!pl_fence_is_up(regions->options.fence))
        return;
    /* Only the leader is sure to know all tables. */
    is_needed = !driver->leads_meta(driver->state);
    pl_regions_refresh(regions);
    for (struct pl_region_watch *watch = regions->watches; watch != NULL; watch = watch->next) {
        is_needed = is_needed || needs_admission(regions, watch->table);
        if (pl_region_is_fenced(regions, watch->table))
            pl_region_duty_begin(regions, watch, &watch->confirm, pl_str(""), begin_confirming);
    }
    if (!is_needed && regions->tables != NULL)
        pl_fence_lower(regions->options.fence);
}
