/* SPDX-License-Identifier: MIT */
#include "engine/region/membership.h"

#include "base/oldest_peer.h"
#include "engine/catalog/schema_region.h"
#include "engine/region/identity.h"
#include "engine/region/lifecycle.h"
#include "engine/region/settings.h"

struct request {
    struct pl_region_view view; /* of the region that asks */
    uint64_t token_at_address;  /* of that region; 0: unknown */
    bool has_blocked_table;     /* in an earlier attempt */
    bool always_stores;
};

/* NULL: the flow has failed. */
static struct request *take_view(struct pl_flow *flow)
{
    struct request *request = pl_flow_state(flow, sizeof *request);
    struct pl_reason why;
    int rc;

    if (request == NULL)
        return NULL;
    rc = pl_region_view_read(flow, &flow->request, flow->region, &request->view, &why);
    if (rc == 0)
        return request;
    pl_flow_refuse(flow, rc, &why);
    return NULL;
}

/* A region counts the items here before it asks this one to join. It also learns why that would be refused. */
static void put_obstacle(struct pl_flow *flow)
{
    struct pl_reason why;
    int rc = 0;

    if (!pl_message_flag(&flow->request, "count") || pl_region_has_incarnation(flow->table))
        return;
    if (pl_regions_index(flow->regions, flow->region) == PL_REGION_UNKNOWN)
        rc = pl_region_refuse_unlisted(flow, flow->region, &why);
    else if (flow->table != NULL)
        rc = pl_schema_check_may_be_global(flow->table, &why);
    if (rc != 0)
        pl_message_put_text(&flow->out, "obstacle", pl_str(why.text));
}

static void answer_view(struct pl_flow *flow)
{
    const struct request *request = flow->state;

    pl_flow_begin_reply(flow);
    pl_region_view_write(flow);
    if (request != NULL)
        pl_region_settings_offer(flow, &request->view);
    if (request != NULL && request->token_at_address != 0)
        pl_message_put_number(&flow->out, "your_token", request->token_at_address);
    if (flow->partitions != NULL)
        pl_message_put_number(&flow->out, "items", pl_flow_items(flow));
    put_obstacle(flow);
    pl_flow_reply(flow);
}

/* The asking region decides whether it founds the table. A follower that lags could hide that this region is doing so too. */
static void answer_unless_outdated(struct pl_flow *flow)
{
    for (uint32_t p = 0; p < flow->regions->options.partition_count; p++)
        if (flow->partitions[p]->result.table_version > flow->table->version) {
            pl_flow_retry(flow);
            return;
        }
    answer_view(flow);
}

static void answer_unless_created(struct pl_flow *flow)
{
    if (flow->calls->rc == PL_ENOTABLE)
        answer_view(flow);
    else if (flow->calls->rc == 0)
        pl_flow_retry(flow);
    else
        pl_flow_fail_with(flow, flow->calls, pl_str(""));
}

static void count_and_answer(struct pl_flow *flow)
{
    const struct pl_region_view *asker = &((const struct request *)flow->state)->view;
    bool counts = pl_message_flag(&flow->request, "count");

    if (counts && flow->table != NULL) {
        pl_flow_survey(flow, false, answer_unless_outdated);
    } else if (counts && (asker->wants_to_found || asker->is_undecided)) {
        pl_flow_run(flow, (struct pl_region_request){ PL_REGION_STATUS });
        pl_flow_then(flow, answer_unless_created);
    } else {
        answer_view(flow);
    }
}

/* A table that is being restored or migrated cannot store a decision, and has another version afterwards. */
static bool is_overruled(struct pl_flow *flow)
{
    struct pl_reason why;

    return pl_message_flag(&flow->request, "overrules") && pl_region_is_undecided(flow->table) &&
           flow->table->origin.fill_id == 0 && pl_schema_check_may_be_global(flow->table, &why) == 0;
}

/* Any change gives the table a new version. Nothing reads `settings_at` of an undecided table, and no decision keeps it. */
static void void_decision(struct pl_flow *flow)
{
    struct pl_global global = *flow->table->global;

    global.settings_at.time_us++;
    pl_flow_store(flow, &global, count_and_answer);
}

/* After KNOW all groups act on the list. An earlier change may be in the catalog here, but not yet there: storing it again waits. */
static void store_and_answer(struct pl_flow *flow, const struct pl_global *global)
{
    if (((const struct request *)flow->state)->always_stores)
        pl_flow_change(flow, PL_REGION_SET, global, pl_str(""), count_and_answer);
    else
        pl_flow_store(flow, global, count_and_answer);
}

static void merge_and_answer(struct pl_flow *flow)
{
    struct request *request = flow->state;
    struct pl_global global = *flow->table->global;
    struct pl_region_view view;
    struct pl_reason why;
    int rc = pl_region_identity_view(flow, &view, &why);

    if (rc != 0 && !request->always_stores) {
        count_and_answer(flow);
        return;
    }
    if (rc == 0 && view.global.own == request->view.global.own && view.global.state != PL_GLOBAL_DETACHED)
        request->token_at_address = view.token;
    if (rc == 0)
        rc = pl_region_merge(flow, &global, &view, &why);
    if (rc == 0)
        store_and_answer(flow, &global);
    else
        pl_flow_refuse(flow, rc, &why);
}

static bool has_news(const struct pl_global *global, const struct pl_global *theirs)
{
    for (uint32_t i = 0; i < theirs->incarnation_count; i++) {
        const struct pl_incarnation *news = &theirs->incarnations[i], *old = pl_global_find(global, news->id);

        if (old == NULL || news->is_removed > old->is_removed ||
            (news->id != global->own && news->state > old->state))
            return true;
    }
    return false;
}

/* The request may come from a copy of that region. So its view is only a reason to ask the address for one: see identity.h. */
static void serve_view(struct pl_flow *flow, bool always_stores)
{
    struct request *request = take_view(flow);
    const struct pl_global *global;
    int index;

    if (request == NULL)
        return;
    if (is_overruled(flow)) {
        void_decision(flow);
        return;
    }
    if (!pl_region_has_incarnation(flow->table)) {
        count_and_answer(flow);
        return;
    }
    global = flow->table->global;
    index = pl_regions_index(flow->regions, flow->region);
    request->always_stores = always_stores;
    request->token_at_address = 0;
    if (index >= 0 && (always_stores || flow->regions->links[index].is_up) &&
        pl_region_is_related(global, &request->view) && global->state != PL_GLOBAL_DETACHED &&
        !pl_region_is_removed(global, request->view.global.own) &&
        (has_news(global, &request->view.global) ||
         (request->view.global.state != PL_GLOBAL_DETACHED && !pl_region_identity_is_known(flow)))) {
        pl_region_identity_ask(flow);
        pl_flow_then(flow, merge_and_answer);
    } else {
        if (pl_region_is_related(global, &request->view) && pl_region_identity_is_known(flow))
            request->token_at_address = request->view.token;
        store_and_answer(flow, global);
    }
}

void pl_region_serve_sync(struct pl_flow *flow)
{
    serve_view(flow, false);
}

void pl_region_serve_know(struct pl_flow *flow)
{
    serve_view(flow, true);
}

static void refuse_items(struct pl_flow *flow)
{
    pl_flow_fail(flow, PL_EINVALID, "%.*s in %.*s has items of its own", PL_SHOWN(flow->name),
                 PL_SHOWN(flow->regions->options.name));
}

/* The items are counted again once clients are refused, because one may have written in between. */
static void join_if_empty(struct pl_flow *flow)
{
    struct request *request = flow->state;

    if (pl_flow_items(flow) > 0 && flow->table->global != NULL && request->has_blocked_table) {
        pl_flow_change(flow, PL_REGION_KEEP, NULL, pl_str(""), refuse_items);
    } else if (pl_flow_items(flow) > 0) {
        refuse_items(flow);
    } else if (flow->table->global == NULL) {
        request->has_blocked_table = true;
        pl_region_block(flow, pl_flow_begin);
    } else {
        pl_region_join(flow, &request->view, PL_REGION_SET, pl_str(""), answer_view);
    }
}

static void join(struct pl_flow *flow)
{
    const struct request *request = flow->state;
    const struct pl_global *global = flow->table != NULL ? flow->table->global : NULL;
    struct pl_reason why;
    int rc = 0;

    if (request->view.global.state != PL_GLOBAL_ACTIVE)
        rc = pl_reason_set(&why, PL_EINVALID, "only an active region can add another");
    else if (global != NULL && global->state == PL_GLOBAL_DETACHED)
        rc = pl_reason_set(&why, PL_EINVALID, "%.*s in %.*s is detached: rejoin or drop it there",
                           PL_SHOWN(flow->name), PL_SHOWN(flow->regions->options.name));
    else if (!pl_region_has_incarnation(flow->table))
        rc = pl_region_check_joining(flow, &request->view, &why);
    if (rc != 0)
        pl_flow_refuse(flow, rc, &why);
    else if (flow->table == NULL)
        pl_region_join(flow, &request->view, PL_REGION_CREATE, pl_message_text(&flow->request, "definition"),
                       answer_view);
    else if (!pl_region_has_incarnation(flow->table))
        pl_flow_survey(flow, true, join_if_empty);
    else if (pl_region_is_related(global, &request->view))
        answer_view(flow);
    else
        refuse_items(flow);
}

static void refuse_copy(struct pl_flow *flow)
{
    pl_flow_fail(flow, PL_EINVALID,
                 "%.*s finds another copy of %.*s at the address of %.*s, or a node there has just started: "
                 "run the command at that address",
                 PL_SHOWN(flow->regions->options.name), PL_SHOWN(flow->name), PL_SHOWN(flow->region));
}

/*
 * The token may change before a request runs again. If its first run has made this table join, a refusal would let the asker undo
 * a table that this one waits for. The second run changes nothing, so it needs no token.
 */
static bool has_wrong_token(const struct pl_flow *flow, const struct pl_region_view *asker,
                            uint64_t token_at_address)
{
    const struct pl_table *table = flow->table;

    if (pl_region_has_incarnation(table) && table->global->state == PL_GLOBAL_JOINING &&
        pl_region_is_related(table->global, asker))
        return false;
    return token_at_address != asker->token;
}

/*
 * If the address does not answer, the table's other regions have confirmed the request. A table that the request has made global
 * is unrelated to any other copy, so nothing is ever pulled unless the address has it.
 * Otherwise the request says "unconfirmed", and the address must answer.
 */
static void join_if_confirmed(struct pl_flow *flow)
{
    const struct pl_region_view *asker = &((const struct request *)flow->state)->view;
    struct pl_region_view view;
    struct pl_reason why;
    int rc = pl_region_identity_view(flow, &view, &why);

    if (rc != 0 && pl_message_flag(&flow->request, "unconfirmed"))
        pl_flow_fail(flow, PL_EREGION, "%.*s cannot confirm the request at the address of %.*s: %s",
                     PL_SHOWN(flow->regions->options.name), PL_SHOWN(flow->region), why.text);
    else if (rc == 0 && (view.global.own != asker->global.own || has_wrong_token(flow, asker, view.token)))
        refuse_copy(flow);
    else
        join(flow);
}

/* True: the request names no token or no incarnation, so it cannot be told from a copy's. The flow has failed. */
static bool refuses_unidentified(struct pl_flow *flow)
{
    if (pl_message_number(&flow->request, "token", UINT64_MAX) != 0 &&
        pl_message_number(&flow->request, "incarnation", UINT64_MAX) != 0)
        return false;
    pl_flow_fail(flow, PL_EINVALID,
                 "the request of %.*s has no token or no incarnation: upgrade that region to %s first",
                 PL_SHOWN(flow->region), PL_OLDEST_PEER_RELEASE);
    return true;
}

void pl_region_serve_join(struct pl_flow *flow)
{
    if (take_view(flow) == NULL || refuses_unidentified(flow))
        return;
    pl_region_identity_ask(flow);
    pl_flow_then(flow, join_if_confirmed);
}

static void leave_if_confirmed(struct pl_flow *flow)
{
    uint64_t token = pl_message_number(&flow->request, "token", UINT64_MAX);
    struct pl_region_view view;
    struct pl_reason why;
    int rc = pl_region_identity_view(flow, &view, &why);

    if (rc != 0)
        pl_flow_refuse(flow, rc, &why);
    else if (view.token != token || view.global.state == PL_GLOBAL_DETACHED)
        refuse_copy(flow);
    else
        pl_region_leave(flow, false, pl_message_flag(&flow->request, "drop"), answer_view);
}

static bool is_from_member(struct pl_flow *flow)
{
    uint64_t id = pl_message_number(&flow->request, "incarnation", UINT64_MAX);
    const struct pl_incarnation *asker = pl_global_find(flow->table->global, id);

    return asker != NULL && !asker->is_removed && pl_bytes_equal(asker->region, flow->region);
}

/* The request may be repeated after the table has left. A region that was removed by force may not know that yet. */
void pl_region_serve_leave(struct pl_flow *flow)
{
    const struct pl_global *global = pl_region_has_incarnation(flow->table) ? flow->table->global : NULL;

    if (global != NULL && global->own == pl_message_number(&flow->request, "source", UINT64_MAX) &&
        pl_region_is_removed(global, global->own)) {
        answer_view(flow);
        return;
    }
    if (pl_region_refuses_source(flow) || refuses_unidentified(flow))
        return;
    if (!is_from_member(flow)) {
        pl_flow_fail(flow, PL_EINVALID, "%.*s in %.*s does not count %.*s among its regions",
                     PL_SHOWN(flow->name), PL_SHOWN(flow->regions->options.name), PL_SHOWN(flow->region));
    } else {
        pl_region_identity_ask(flow);
        pl_flow_then(flow, leave_if_confirmed);
    }
}
