/* SPDX-License-Identifier: MIT */
#include "engine/region/commands.h"

#include "engine/catalog/schema_region.h"
#include "engine/region/confirm.h"
#include "engine/region/identity.h"
#include "engine/region/lifecycle.h"
#include "engine/region/notes.h"
#include "engine/region/serve.h"
#include "engine/region/settings.h"

struct command {
    struct pl_region_view view; /* of the region that asks */
    bool has_begun;             /* an earlier attempt has sent its request, or blocked the table */
    bool is_forced, drops, always_stores;
    bool has_token;   /* it has renewed the token */
    bool has_founded; /* it has made the table global */
    bool has_added_stream, has_probed;
    uint64_t tokens;           /* what `command_tokens` is, unless another command has renewed one */
    uint32_t invitations;      /* the JOINs that it has sent */
    struct pl_reason refusal;  /* of the newcomer, while the table is made local again; empty: none */
    uint32_t refusals;         /* of its request */
    uint32_t doubts;           /* attempts in which another region has not confirmed the token */
    uint64_t token_at_address; /* of the region that asks; 0: unknown */
};

static bool has_incarnation(const struct pl_table *table)
{
    return table != NULL && table->global != NULL && table->global->own != 0;
}

/* ---- requests of other regions ------------------------------------------------------------------------ */

/* NULL: the flow has failed. */
static struct command *take_view(struct pl_flow *flow)
{
    struct command *command = pl_flow_state(flow, sizeof *command);
    struct pl_reason why;
    int rc;

    if (command == NULL)
        return NULL;
    rc = pl_region_view_read(flow, &flow->request, flow->region, &command->view, &why);
    if (rc == 0)
        return command;
    pl_flow_refuse(flow, rc, &why);
    return NULL;
}

/* A region counts the items here before it asks this one to join. It also learns why that would be refused. */
static void put_obstacle(struct pl_flow *flow)
{
    struct pl_reason why;
    int rc = 0;

    if (!pl_message_flag(&flow->request, "count") || has_incarnation(flow->table))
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
    const struct command *command = flow->state;

    pl_flow_begin_reply(flow);
    pl_region_view_write(flow);
    if (command != NULL)
        pl_region_settings_offer(flow, &command->view);
    if (command != NULL && command->token_at_address != 0)
        pl_message_put_number(&flow->out, "your_token", command->token_at_address);
    if (flow->partitions != NULL)
        pl_message_put_number(&flow->out, "items", pl_flow_items(flow));
    put_obstacle(flow);
    pl_flow_reply(flow);
}

static void count_and_answer(struct pl_flow *flow)
{
    if (flow->table != NULL && pl_message_flag(&flow->request, "count"))
        pl_flow_survey(flow, false, answer_view);
    else
        answer_view(flow);
}

/* After KNOW all groups act on the list. An earlier change may be in the catalog here, but not yet there: storing it again waits. */
static void store_and_answer(struct pl_flow *flow, const struct pl_global *global)
{
    if (((const struct command *)flow->state)->always_stores)
        pl_flow_change(flow, PL_REGION_SET, global, pl_str(""), count_and_answer);
    else
        pl_flow_store(flow, global, count_and_answer);
}

static void merge_and_answer(struct pl_flow *flow)
{
    struct command *command = flow->state;
    struct pl_global global = *flow->table->global;
    struct pl_region_view view;
    struct pl_reason why;
    int rc = pl_region_identity_view(flow, &view, &why);

    if (rc != 0 && !command->always_stores) {
        count_and_answer(flow);
        return;
    }
    if (rc == 0 && view.global.own == command->view.global.own && view.global.state != PL_GLOBAL_DETACHED)
        command->token_at_address = view.token != 0 ? view.token : command->view.token;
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
    struct command *command = take_view(flow);
    const struct pl_global *global;
    int index;

    if (command == NULL)
        return;
    if (!has_incarnation(flow->table)) {
        count_and_answer(flow);
        return;
    }
    global = flow->table->global;
    index = pl_regions_index(flow->regions, flow->region);
    command->always_stores = always_stores;
    command->token_at_address = 0;
    if (index >= 0 && (always_stores || flow->regions->links[index].is_up) &&
        pl_region_is_related(global, &command->view) && global->state != PL_GLOBAL_DETACHED &&
        !pl_region_is_removed(global, command->view.global.own) &&
        (has_news(global, &command->view.global) ||
         (command->view.global.state != PL_GLOBAL_DETACHED && !pl_region_identity_is_known(flow)))) {
        pl_region_identity_ask(flow);
        pl_flow_then(flow, merge_and_answer);
    } else {
        if (pl_region_is_related(global, &command->view) && pl_region_identity_is_known(flow))
            command->token_at_address = command->view.token;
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
    struct command *command = flow->state;

    if (pl_flow_items(flow) > 0 && flow->table->global != NULL && command->has_begun) {
        pl_flow_change(flow, PL_REGION_KEEP, NULL, pl_str(""), refuse_items);
    } else if (pl_flow_items(flow) > 0) {
        refuse_items(flow);
    } else if (flow->table->global == NULL) {
        command->has_begun = true;
        pl_region_block(flow, pl_flow_begin);
    } else {
        pl_region_join(flow, &command->view, PL_REGION_SET, pl_str(""), answer_view);
    }
}

static void join(struct pl_flow *flow)
{
    const struct command *command = flow->state;
    const struct pl_global *global = flow->table != NULL ? flow->table->global : NULL;
    struct pl_reason why;
    int rc = 0;

    if (command->view.global.state != PL_GLOBAL_ACTIVE)
        rc = pl_reason_set(&why, PL_EINVALID, "only an active region can add another");
    else if (global != NULL && global->state == PL_GLOBAL_DETACHED)
        rc = pl_reason_set(&why, PL_EINVALID, "%.*s in %.*s is detached: rejoin or drop it there",
                           PL_SHOWN(flow->name), PL_SHOWN(flow->regions->options.name));
    else if (!has_incarnation(flow->table))
        rc = pl_region_check_joining(flow, &command->view, &why);
    if (rc != 0)
        pl_flow_refuse(flow, rc, &why);
    else if (flow->table == NULL)
        pl_region_join(flow, &command->view, PL_REGION_CREATE, pl_message_text(&flow->request, "definition"),
                       answer_view);
    else if (!has_incarnation(flow->table))
        pl_flow_survey(flow, true, join_if_empty);
    else if (pl_region_is_related(global, &command->view))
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
 * The address has no token while a node of an older release leads there. If it does not answer, the table's other regions have
 * confirmed the request. A table that the request has made global is unrelated to any other copy, so nothing is ever pulled unless
 * the address has it. Otherwise the request says "unconfirmed", and the address must answer.
 */
static void join_if_confirmed(struct pl_flow *flow)
{
    const struct pl_region_view *asker = &((const struct command *)flow->state)->view;
    struct pl_region_view view;
    struct pl_reason why;
    int rc = pl_region_identity_view(flow, &view, &why);

    if (rc != 0 && pl_message_flag(&flow->request, "unconfirmed"))
        pl_flow_fail(flow, PL_EREGION, "%.*s cannot confirm the request at the address of %.*s: %s",
                     PL_SHOWN(flow->regions->options.name), PL_SHOWN(flow->region), why.text);
    else if (rc == 0 &&
             (view.global.own != asker->global.own || (view.token != 0 && view.token != asker->token)))
        refuse_copy(flow);
    else
        join(flow);
}

void pl_region_serve_join(struct pl_flow *flow)
{
    const struct command *command = take_view(flow);

    if (command == NULL)
        return;
    if (command->view.token == 0) {
        join(flow);
    } else {
        pl_region_identity_ask(flow);
        pl_flow_then(flow, join_if_confirmed);
    }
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

/* Older releases do not name their incarnation. */
static bool is_from_member(struct pl_flow *flow)
{
    uint64_t id = pl_message_number(&flow->request, "incarnation", UINT64_MAX);
    const struct pl_global *global = flow->table->global;
    const struct pl_incarnation *asker =
        id != 0 ? pl_global_find(global, id) : pl_region_find_live(global, flow->region);

    return asker != NULL && !asker->is_removed && pl_bytes_equal(asker->region, flow->region);
}

/* The request may be repeated after the table has left. A region that was removed by force may not know that yet. */
void pl_region_serve_leave(struct pl_flow *flow)
{
    const struct pl_global *global = has_incarnation(flow->table) ? flow->table->global : NULL;

    if (global != NULL && global->own == pl_message_number(&flow->request, "source", UINT64_MAX) &&
        pl_region_is_removed(global, global->own)) {
        answer_view(flow);
        return;
    }
    if (pl_region_refuses_source(flow))
        return;
    if (!is_from_member(flow)) {
        pl_flow_fail(flow, PL_EINVALID, "%.*s in %.*s does not count %.*s among its regions",
                     PL_SHOWN(flow->name), PL_SHOWN(flow->regions->options.name), PL_SHOWN(flow->region));
    } else if (pl_message_number(&flow->request, "token", UINT64_MAX) == 0) {
        pl_region_leave(flow, false, pl_message_flag(&flow->request, "drop"), answer_view);
    } else {
        pl_region_identity_ask(flow);
        pl_flow_then(flow, leave_if_confirmed);
    }
}

/* ---- ADD ---------------------------------------------------------------------------------------------- */

/* The region in the first word has answered with its view. */
static void store_reply(struct pl_flow *flow, pl_flow_step *step)
{
    struct pl_global global = *flow->table->global;
    struct pl_region_view view;
    struct pl_reason why;
    int rc = pl_region_view_of(flow, flow->words[0], &view, &why);

    if (rc == 0 && pl_region_is_removed(&global, view.global.own))
        rc = pl_reason_set(&why, PL_EINVALID, "%.*s in %.*s was removed: rejoin or drop it there",
                           PL_SHOWN(flow->name), PL_SHOWN(flow->words[0]));
    if (rc == 0)
        rc = pl_region_merge(flow, &global, &view, &why);
    if (rc == 0)
        pl_flow_store(flow, &global, step);
    else
        pl_flow_refuse(flow, rc, &why);
}

/* Any node may have replaced the token meanwhile, and this one may not have heard of that yet. */
static bool must_repeat(struct pl_flow *flow)
{
    enum { REFUSALS_MAX = 3 };
    const struct pl_region_watch *watch = pl_regions_watch_of(flow->regions, flow->table);
    struct command *command = flow->state;

    return flow->calls->rc == PL_EINVALID &&
           (++command->refusals < REFUSALS_MAX ||
            (watch != NULL && watch->table->version > flow->table->version));
}

static void token_renewed(struct pl_flow *flow)
{
    ((struct command *)flow->state)->has_token = true;
    pl_flow_begin(flow);
}

/* True: the step has ended, and the flow begins again with a token that only this database has. */
static bool renews_token(struct pl_flow *flow)
{
    struct command *command = flow->state;

    if (command->has_token || flow->regions->options.name_count == 0)
        return false;
    flow->regions->command_tokens++;
    command->tokens++;
    pl_region_identity_renew(flow, token_renewed);
    return true;
}

/*
 * A region that has accepted a JOIN is listed here only later. That JOIN can be one whose reply was lost, or one of another
 * command, which has then renewed the token first.
 */
static bool may_have_newcomer(const struct pl_flow *flow)
{
    const struct command *command = flow->state;

    return pl_global_has_others(flow->table->global) || command->invitations != command->refusals ||
           command->tokens != flow->regions->command_tokens;
}

/* The newcomer has refused after all. Unless a region may have joined meanwhile, the table becomes what it was. */
static void undo_founding(struct pl_flow *flow)
{
    struct command *command = flow->state;

    if (!has_incarnation(flow->table) || may_have_newcomer(flow))
        pl_flow_refuse(flow, PL_EINVALID, &command->refusal);
    else if (command->has_added_stream && flow->table->stream != PL_STREAM_OFF)
        pl_flow_change(flow, PL_REGION_SET, flow->table->global, pl_str("{\"stream\":null}"), pl_flow_begin);
    else if (command->has_founded)
        pl_flow_change(flow, PL_REGION_KEEP, NULL, pl_str(""), undo_founding);
    else
        pl_flow_refuse(flow, PL_EINVALID, &command->refusal);
}

static void joined(struct pl_flow *flow)
{
    struct command *command = flow->state;

    if (must_repeat(flow))
        pl_flow_retry(flow);
    else if (flow->calls->rc == PL_EINVALID &&
             pl_flow_explain(flow->calls, flow->words[0], &command->refusal) != 0)
        undo_founding(flow);
    else
        store_reply(flow, pl_flow_end);
}

static void invite(struct pl_flow *flow)
{
    struct command *command = flow->state;

    if (!has_incarnation(flow->table)) {
        pl_flow_retry(flow);
        return;
    }
    /* The stream comes first, so that the newcomer has it from its first write on. */
    if (flow->words[1].len > 0 && flow->table->stream == PL_STREAM_OFF &&
        !pl_table_is_defined_by_module(flow->table)) {
        command->has_added_stream = true;
        pl_flow_change(flow, PL_REGION_SET, flow->table->global,
                       pl_str("{\"stream\":\"new_and_old_images\"}"), pl_flow_begin);
        return;
    }
    if (renews_token(flow))
        return;
    command->has_begun = true;
    command->invitations++;
    pl_flow_begin_request(flow, "JOIN", flow->words[0]);
    pl_message_put_flag(&flow->out, "unconfirmed",
                        !command->has_founded && !pl_global_has_others(flow->table->global));
    pl_region_view_write(flow);
    pl_region_put_definition(&flow->out, flow->table);
    pl_flow_send(flow, flow->words[0]);
    pl_flow_then(flow, joined);
}

/* A newcomer could not begin to copy while a region is missing. */
static int check_others(struct pl_flow *flow, struct pl_reason *why)
{
    const struct pl_global *global = flow->table->global;
    uint32_t count = 1;

    for (const struct pl_incarnation *other = NULL; (other = pl_region_next_other(global, other)) != NULL;
         count++) {
        struct pl_region_view view;
        int rc = pl_region_view_of(flow, other->region, &view, why);

        if (rc == 0)
            rc = pl_region_check_knows(flow, other, &view, why);
        if (rc != 0)
            return rc;
    }
    if (count >= PL_REGIONS_MAX)
        return pl_reason_set(why, PL_EINVALID, "a global table has at most %d regions", PL_REGIONS_MAX);
    return 0;
}

static int refuse_unrelated(const struct pl_flow *flow, const struct pl_region_view *view,
                            struct pl_reason *why)
{
    if (view->global.own == 0)
        return pl_reason_set(why, PL_EINVALID, "%.*s in %.*s has items of its own", PL_SHOWN(flow->name),
                             PL_SHOWN(flow->words[0]));
    if (view->global.state == PL_GLOBAL_JOINING &&
        pl_region_find_live(&view->global, flow->regions->options.name) != NULL)
        return pl_reason_set(why, PL_EINVALID,
                             "%.*s in %.*s waits to join another table of that name. If a copy of this data "
                             "directory has added it, drop it there",
                             PL_SHOWN(flow->name), PL_SHOWN(flow->words[0]));
    if (flow->table->global != NULL && pl_region_check_peer(flow, flow->words[0], view, why) != 0)
        return PL_EINVALID;
    return pl_reason_set(why, PL_EINVALID, "%.*s in %.*s is a global table already: add %.*s from there",
                         PL_SHOWN(flow->name), PL_SHOWN(flow->words[0]),
                         PL_SHOWN(flow->regions->options.name));
}

/* The first other region that has not found this database's token at its address; NULL: all have. */
static const struct pl_incarnation *find_doubter(struct pl_flow *flow)
{
    const struct pl_global *global = flow->table->global;
    const struct pl_incarnation *other = NULL;
    struct pl_region_view view;

    while ((other = pl_region_next_other(global, other)) != NULL)
        if (pl_region_view_of(flow, other->region, &view, NULL) == 0 && view.token != 0 &&
            view.your_token != pl_region_notes_of(global).token)
            break;
    return other;
}

/* A node may just have started, here or there. */
static void invite_if_confirmed(struct pl_flow *flow)
{
    enum { DOUBTS_MAX = 15 };
    const struct pl_incarnation *doubter = find_doubter(flow);

    if (doubter == NULL)
        invite(flow);
    else if (++((struct command *)flow->state)->doubts < DOUBTS_MAX)
        pl_flow_retry(flow);
    else
        pl_flow_fail(flow, PL_EREGION,
                     "%.*s finds another copy of %.*s at the address of %.*s, or cannot reach it: run the "
                     "command at that address",
                     PL_SHOWN(doubter->region), PL_SHOWN(flow->name), PL_SHOWN(flow->regions->options.name));
}

/* The newcomer checks again. Asking first keeps a local table local if the other cannot join. */
static void check_and_invite(struct pl_flow *flow)
{
    const struct pl_global *global = flow->table->global;
    struct pl_region_view view;
    struct pl_reason why;
    int rc = pl_region_view_of(flow, flow->words[0], &view, &why);

    if (rc == 0 && view.exists)
        rc = pl_region_view_check_keys(flow, &view, flow->words[0], &why);
    if (rc == 0 && (view.items > 0 || view.global.own != 0) && !pl_region_is_related(global, &view))
        rc = refuse_unrelated(flow, &view, &why);
    if (rc == 0 && !view.has_module && !view.is_attached &&
        (pl_table_needs_module(flow->table) || flow->table->trigger_count > 0))
        rc = pl_reason_set(
            &why, PL_EINVALID,
            "%.*s has Lua functions, which clients in %.*s would bypass: load %.*s there first%s",
            PL_SHOWN(flow->name), PL_SHOWN(flow->words[0]), PL_SHOWN(flow->table->module),
            flow->table->is_attached ? ", and create the table there" : "");
    if (rc == 0 && global != NULL)
        rc = check_others(flow, &why);
    if (rc == 0 && view.obstacle.len > 0)
        rc = pl_reason_set(&why, PL_EINVALID, "%.*s", (int)view.obstacle.len, view.obstacle.data);
    ((struct command *)flow->state)->has_founded |= global == NULL;
    if (rc != 0)
        pl_flow_refuse(flow, rc, &why);
    else if (global == NULL)
        pl_region_found(flow, invite);
    else
        invite_if_confirmed(flow);
}

static void probe(struct pl_flow *flow)
{
    const struct pl_global *global = flow->table->global;
    struct command *command = flow->state;

    if (!command->has_probed)
        command->tokens = flow->regions->command_tokens;
    command->has_probed = true;
    if (global != NULL && renews_token(flow))
        return;
    pl_region_view_exchange(flow, "SYNC", flow->words[0], true);
    for (const struct pl_incarnation *other = NULL;
         global != NULL && (other = pl_region_next_other(global, other)) != NULL;)
        pl_region_view_exchange(flow, "SYNC", other->region, false);
    pl_flow_then(flow, check_and_invite);
}

static void refuse_listed(struct pl_flow *flow)
{
    struct pl_region_view view;
    struct pl_reason why;

    if (pl_region_view_of(flow, flow->words[0], &view, NULL) == 0 &&
        pl_region_check_peer(flow, flow->words[0], &view, &why) != 0)
        pl_flow_refuse(flow, PL_EINVALID, &why);
    else
        pl_flow_fail(flow, PL_EINVALID, "%.*s already exists in %.*s", PL_SHOWN(flow->name),
                     PL_SHOWN(flow->words[0]));
}

/* The region may have been rebuilt since it joined. */
static void probe_listed(struct pl_flow *flow)
{
    pl_region_view_exchange(flow, "SYNC", flow->words[0], false);
    pl_flow_then(flow, refuse_listed);
}

void pl_region_serve_add(struct pl_flow *flow)
{
    const struct command *command = pl_flow_state(flow, sizeof *command);
    struct pl_reason why;
    bool is_listed;
    int index;

    if (command == NULL || pl_flow_lacks_table(flow))
        return;
    index = pl_regions_index(flow->regions, flow->words[0]);
    is_listed = pl_region_find_live(flow->table->global, flow->words[0]) != NULL;
    if (command->refusal.text[0] != '\0')
        undo_founding(flow);
    else if (flow->words[1].len > 0 && !pl_region_is_word(flow->words[1], "STREAM"))
        pl_flow_fail(flow, PL_ESYNTAX, "expected REGION ADD table region [STREAM]");
    else if (index == PL_REGION_UNKNOWN)
        pl_flow_refuse(flow, pl_regions_refuse_name(flow->regions, flow->words[0], &why), &why);
    else if (index == PL_REGION_SELF)
        pl_flow_fail(flow, PL_EINVALID, "%.*s is this region: name another one", PL_SHOWN(flow->words[0]));
    else if (flow->table->global != NULL && flow->table->global->state != PL_GLOBAL_ACTIVE)
        pl_flow_fail_state(flow);
    else if (is_listed && command->has_begun)
        pl_flow_end(flow);
    else if (is_listed)
        probe_listed(flow);
    else
        probe(flow);
}

/* ---- REMOVE ------------------------------------------------------------------------------------------- */

static void answer_removal(struct pl_flow *flow)
{
    bool is_left = flow->table != NULL && pl_region_find_live(flow->table->global, flow->words[0]) != NULL;

    pl_message_put_text(pl_flow_begin_reply(flow), "state", pl_str(is_left ? "leaving" : "removed"));
    pl_flow_reply(flow);
}

static void refuse_missing(struct pl_flow *flow, const struct pl_region_call *call)
{
    const struct pl_region_link *link = &flow->regions->links[call->region];
    uint64_t s = (pl_regions_now_ms(flow->regions) - link->heard_ms) / 1000;
    unsigned count = (unsigned)(s < 120 ? s : s < 7200 ? s / 60 : s / 3600);

    if (link->is_up)
        pl_flow_fail(flow, PL_EREGION, "%s; what only %.*s has would be lost: add FORCE",
                     pl_region_call_error(call), PL_SHOWN(flow->words[0]));
    else
        pl_flow_fail(flow, PL_EREGION,
                     "%.*s is missing for %s%u %s; what only it has would be lost: add FORCE",
                     PL_SHOWN(flow->words[0]), link->was_heard ? "" : "at least ", count,
                     s < 120    ? "s"
                     : s < 7200 ? "min"
                                : "h");
}

static void told_to_leave(struct pl_flow *flow)
{
    if (must_repeat(flow))
        pl_flow_retry(flow);
    else if (flow->calls->rc == PL_EREGION && flow->calls->region >= 0)
        refuse_missing(flow, flow->calls);
    else
        store_reply(flow, answer_removal);
}

static void remove_by_force(struct pl_flow *flow)
{
    struct pl_global global = *flow->table->global;
    const struct pl_incarnation *entry;
    struct pl_reason why;
    int rc = 0;

    while (rc == 0 && (entry = pl_region_find_live(&global, flow->words[0])) != NULL)
        rc = pl_region_remove(flow, &global, entry->id, &why);
    if (rc == 0)
        pl_flow_store(flow, &global, answer_removal);
    else
        pl_flow_refuse(flow, rc, &why);
}

static void tell_to_leave(struct pl_flow *flow, struct command *command, const struct pl_incarnation *other)
{
    if (renews_token(flow))
        return;
    command->has_begun = true;
    pl_flow_begin_request(flow, "LEAVE", other->region);
    pl_message_put_number(&flow->out, "incarnation", flow->table->global->own);
    pl_region_identity_put(&flow->out, flow->table);
    pl_message_put_number(&flow->out, "source", other->id);
    pl_message_put_flag(&flow->out, "drop", command->drops);
    pl_flow_send(flow, other->region);
    pl_flow_then(flow, told_to_leave);
}

static bool read_options(const struct pl_flow *flow, struct command *command)
{
    for (const struct pl_bytes *word = flow->words + 1; word < flow->words + PL_FLOW_WORDS_MAX; word++)
        if (pl_region_is_word(*word, "FORCE"))
            command->is_forced = true;
        else if (pl_region_is_word(*word, "DROP"))
            command->drops = true;
        else if (word->len > 0)
            return false;
    return true;
}

void pl_region_serve_remove(struct pl_flow *flow)
{
    struct command *command = pl_flow_state(flow, sizeof *command);
    const struct pl_incarnation *entry;
    struct pl_reason why;
    int index;

    if (command == NULL || pl_flow_lacks_table(flow))
        return;
    index = pl_regions_index(flow->regions, flow->words[0]);
    entry = pl_region_find_live(flow->table->global, flow->words[0]);
    if (!read_options(flow, command))
        pl_flow_fail(flow, PL_EINVALID, "expected FORCE or DROP after the region");
    else if (entry == NULL && command->has_begun)
        answer_removal(flow);
    else if (entry == NULL && index == PL_REGION_UNKNOWN)
        pl_flow_refuse(flow, pl_regions_refuse_name(flow->regions, flow->words[0], &why), &why);
    else if (entry == NULL)
        pl_flow_fail(flow, PL_EINVALID, "%.*s was not found among the regions of %.*s",
                     PL_SHOWN(flow->words[0]), PL_SHOWN(flow->name));
    else if (index == PL_REGION_SELF)
        pl_region_leave(flow, command->is_forced, command->drops, answer_removal);
    else if (flow->table->global->state == PL_GLOBAL_DETACHED)
        pl_flow_fail_state(flow);
    else if (command->is_forced && command->drops)
        pl_flow_fail(flow, PL_EINVALID, "a forced removal leaves the table in %.*s detached: drop it there",
                     PL_SHOWN(flow->words[0]));
    else if (command->is_forced)
        remove_by_force(flow);
    else
        tell_to_leave(flow, command, entry);
}

/* ---- REJOIN and KEEP ---------------------------------------------------------------------------------- */

static void ask_all_regions(struct pl_flow *flow, pl_flow_step *step)
{
    for (uint32_t i = 0; i < flow->regions->options.name_count; i++)
        pl_region_view_exchange(flow, "SYNC", flow->regions->options.names[i], false);
    pl_flow_then(flow, step);
}

static void refuse_attached(struct pl_flow *flow)
{
    struct pl_bytes here = flow->regions->options.name;

    pl_flow_fail(
        flow, PL_EINVALID,
        "%.*s in %.*s is %s, and not detached: first run perilune region remove %.*s %.*s here, with "
        "--force if no other region can take its writes",
        PL_SHOWN(flow->name), PL_SHOWN(here), pl_global_state_name(flow->table->global->state),
        PL_SHOWN(flow->name), PL_SHOWN(here));
}

/* The table's own founder comes first. Another is right after a split, or if all regions were lost and one was kept. */
static void rejoin(struct pl_flow *flow)
{
    const struct pl_regions_options *options = &flow->regions->options;
    const struct pl_global *global = flow->table->global;
    struct pl_region_view chosen = { 0 }, view;

    for (uint32_t i = 0; i < options->name_count; i++)
        if (pl_region_view_of(flow, options->names[i], &view, NULL) == 0 &&
            view.global.state == PL_GLOBAL_ACTIVE && (!chosen.exists || pl_region_is_related(global, &view)))
            chosen = view;
    if (!chosen.exists)
        pl_flow_fail(flow, PL_EREGION, "no region answers in which %.*s is active, so nothing was discarded",
                     PL_SHOWN(flow->name));
    else if (global->state != PL_GLOBAL_DETACHED && pl_region_is_related(global, &chosen))
        refuse_attached(flow);
    else
        pl_region_join(flow, &chosen, PL_REGION_EMPTY, pl_str(""), pl_flow_end);
}

/* A table that no other region shares has nobody to hand its writes to, so it need not leave first. */
void pl_region_serve_rejoin(struct pl_flow *flow)
{
    if (pl_flow_lacks_global(flow))
        return;
    if (flow->table->global->state != PL_GLOBAL_DETACHED && pl_global_has_others(flow->table->global))
        refuse_attached(flow);
    else if (!pl_region_is_word(flow->words[0], "DISCARD"))
        pl_flow_fail(flow, PL_EINVALID, "all items of %.*s in %.*s would be deleted first: add DISCARD",
                     PL_SHOWN(flow->name), PL_SHOWN(flow->regions->options.name));
    else
        ask_all_regions(flow, rejoin);
}

static void found_kept(struct pl_flow *flow)
{
    if (flow->table != NULL && !has_incarnation(flow->table))
        pl_region_found(flow, pl_flow_end);
    else
        pl_flow_end(flow);
}

/* An undecided table would only become undecided again, so it is founded without asking the others. */
static void keep_table(struct pl_flow *flow)
{
    bool is_wanted = pl_region_is_wanted(flow->regions, flow->table);

    if (flow->table->global->state != PL_GLOBAL_DETACHED && is_wanted)
        pl_region_found(flow, pl_flow_end);
    else
        pl_flow_change(flow, PL_REGION_KEEP, NULL, pl_str(""),
                       is_wanted && pl_region_replaces_table(flow->table) ? found_kept : pl_flow_end);
}

static void keep_unless_active(struct pl_flow *flow)
{
    const struct pl_regions_options *options = &flow->regions->options;
    const struct pl_bytes *silent = NULL;

    for (uint32_t i = 0; i < options->name_count; i++) {
        const struct pl_bytes *name = &options->names[i];
        bool is_expected = pl_region_is_expected(flow->table, *name);
        struct pl_region_view view;

        if (pl_region_view_of(flow, *name, &view, NULL) != 0) {
            silent = is_expected ? name : silent;
        } else if (view.global.state == PL_GLOBAL_ACTIVE &&
                   (is_expected || pl_region_is_related(flow->table->global, &view))) {
            pl_flow_fail(
                flow, PL_EINVALID,
                "%.*s is active in %.*s, so keeping it here would split it. To copy it from there, run "
                "perilune region rejoin %.*s --discard. To split it, add FORCE",
                PL_SHOWN(flow->name), PL_SHOWN(*name), PL_SHOWN(flow->name));
            return;
        }
    }
    if (silent == NULL)
        keep_table(flow);
    else
        pl_flow_fail(flow, PL_EREGION,
                     "%.*s does not answer. If it still has %.*s, keeping the table here would split it. If "
                     "not, add FORCE",
                     PL_SHOWN(*silent), PL_SHOWN(flow->name));
}

static void keep_fenced(struct pl_flow *flow)
{
    if (pl_region_is_word(flow->words[0], "FORCE"))
        pl_region_admit(flow);
    else
        pl_flow_fail(flow, PL_EREGION,
                     PL_REGION_FENCED ". To accept writes that may never be replicated, add FORCE");
}

void pl_region_serve_keep(struct pl_flow *flow)
{
    if (pl_flow_lacks_global(flow))
        return;
    if (pl_region_is_fenced(flow->regions, flow->table))
        keep_fenced(flow);
    else if (flow->table->global->state != PL_GLOBAL_DETACHED && flow->table->global->own != 0)
        refuse_attached(flow);
    else if (pl_region_is_word(flow->words[0], "FORCE"))
        keep_table(flow);
    else if (flow->words[0].len > 0)
        pl_flow_fail(flow, PL_EINVALID, "expected FORCE after the table");
    else
        ask_all_regions(flow, keep_unless_active);
}
