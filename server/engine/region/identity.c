/* SPDX-License-Identifier: MIT */
#include "engine/region/identity.h"

#include "engine/region/lifecycle.h"
#include "engine/region/notes.h"

/* An old copy that takes the address detaches itself sooner than this, and then displaces nobody. */
enum { DISPLACED_REPLIES = 4 };

static uint64_t token_of(const struct pl_table *table)
{
    return pl_region_notes_of(table->global).token;
}

/* NULL: this node does not watch the table yet. */
static struct pl_region_peer *peer_of(const struct pl_flow *flow)
{
    int index = pl_regions_index(flow->regions, flow->region);
    struct pl_region_watch *watch =
        flow->table != NULL ? pl_regions_watch_of(flow->regions, flow->table) : NULL;

    return watch != NULL && index >= 0 ? &watch->peers[index] : NULL;
}

/* ---- the own token ------------------------------------------------------------------------------------ */

enum { RANDOM_BITS = 48 };

uint16_t pl_region_identity_generation(const struct pl_global *global)
{
    return (uint16_t)(pl_region_notes_of(global).token >> RANDOM_BITS);
}

/* Copies of a process's memory have the same random generator, but not the same timing. */
static int draw_token(struct pl_flow *flow, uint16_t generation, struct pl_global *global)
{
    const struct pl_regions_options *options = &flow->regions->options;
    struct pl_region_notes notes = pl_region_notes_of(global);
    uint64_t drawn = pl_random_next(&options->random) ^ pl_clock_monotonic_ns(&options->clock) << 1;

    notes.token = (uint64_t)generation << RANDOM_BITS | drawn % (UINT64_C(1) << RANDOM_BITS) | 1;
    return pl_region_notes_set(flow, global, notes);
}

int pl_region_identity_complete(struct pl_flow *flow, struct pl_global *global)
{
    return pl_region_notes_of(global).token != 0 ? 0 : draw_token(flow, 0, global);
}

static void renewed(struct pl_flow *flow)
{
    if (pl_region_duty_is_outdated(flow))
        return;
    flow->watch->token_version = flow->table->version;
    pl_flow_end(flow);
}

/* A table that has just joined has no hash yet. See notes.h for why it gets no token before that. */
void pl_region_identity_renew(struct pl_flow *flow, uint16_t generation, pl_flow_step *step)
{
    struct pl_global global = *flow->table->global;

    if (pl_region_notes_of(&global).hash == 0)
        pl_flow_retry(flow);
    else if (draw_token(flow, generation, &global) != 0)
        pl_flow_refuse(flow, PL_ENOMEM, NULL);
    else
        pl_flow_store(flow, &global, step);
}

static void renew(struct pl_flow *flow)
{
    if (!pl_region_duty_is_outdated(flow))
        pl_region_identity_renew(flow, pl_region_identity_generation(flow->table->global), renewed);
}

bool pl_region_identity_is_renewed(const struct pl_region_watch *watch)
{
    return watch->token_version != 0 && watch->table != NULL && watch->table->version >= watch->token_version;
}

void pl_region_identity_put(struct pl_buf *out, const struct pl_table *table)
{
    pl_message_put_number(out, "token", token_of(table));
}

/* A token that this database has stored since the flow began has changed the table, so the flow cannot detach that. */
bool pl_region_identity_is_displaced(struct pl_flow *flow, const struct pl_region_view *view)
{
    struct pl_region_peer *peer = pl_container_of(flow->duty, struct pl_region_peer, sync);
    uint64_t own = token_of(flow->table);
    bool differs = pl_region_identity_is_renewed(flow->watch) && own != 0 && view->your_token != 0 &&
                   view->your_token != own;

    peer->displaced_replies = differs ? peer->displaced_replies + 1 : 0;
    return peer->displaced_replies >= DISPLACED_REPLIES;
}

/* ---- the tokens of other regions ---------------------------------------------------------------------- */

/* KNOW is answered after the meta group's leader has confirmed the table's version. Without a view it asks nothing back. */
void pl_region_identity_ask(struct pl_flow *flow)
{
    pl_flow_begin_request(flow, "KNOW", flow->region);
    pl_flow_send(flow, flow->region);
}

int pl_region_identity_view(struct pl_flow *flow, struct pl_region_view *out, struct pl_reason *why)
{
    struct pl_region_peer *peer = peer_of(flow);
    int rc = pl_region_view_of(flow, flow->region, out, why);

    if (rc == 0 && peer != NULL)
        peer->token = out->global.state != PL_GLOBAL_DETACHED ? out->token : 0;
    return rc;
}

bool pl_region_identity_is_known(struct pl_flow *flow)
{
    uint64_t token = pl_message_number(&flow->request, "token", UINT64_MAX);
    struct pl_region_peer *peer = peer_of(flow);

    if (token == 0 || peer == NULL)
        return false;
    peer->wants_token |= peer->token != token;
    return peer->token == token;
}

/* A failure is no news: the duty that synchronizes with the region reports it. */
static void token_arrived(struct pl_flow *flow)
{
    struct pl_region_view view;

    (void)pl_region_identity_view(flow, &view, NULL);
    pl_flow_end(flow);
}

static void ask_for_token(struct pl_flow *flow)
{
    pl_container_of(flow->duty, struct pl_region_peer, ask_token)->wants_token = false;
    if (pl_region_duty_is_outdated(flow))
        return;
    pl_flow_begin_request(flow, "SYNC", flow->region);
    pl_flow_send(flow, flow->region);
    pl_flow_then(flow, token_arrived);
}

void pl_region_identity_tick(struct pl_regions *regions, struct pl_region_watch *watch)
{
    const struct pl_global *global = watch->table->global;

    if (global == NULL || global->own == 0 || global->state == PL_GLOBAL_DETACHED ||
        regions->options.name_count == 0)
        return;
    if (watch->token_version == 0 && pl_region_notes_of(global).hash != 0)
        pl_region_duty_begin(regions, watch, &watch->renew_token, pl_str(""), renew);
    for (uint32_t i = 0; i < regions->options.name_count; i++)
        if (watch->peers[i].wants_token)
            pl_region_duty_begin(regions, watch, &watch->peers[i].ask_token, regions->options.names[i],
                                 ask_for_token);
}
