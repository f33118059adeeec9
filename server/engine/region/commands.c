/* SPDX-License-Identifier: MIT */
#include "engine/region/commands.h"

#include "engine/region/confirm.h"
#include "engine/region/identity.h"
#include "engine/region/lifecycle.h"
#include "engine/region/notes.h"
#include "engine/region/serve.h"
#include "engine/region/settings.h"
#include "model/matched_words.h"

struct command {
    bool has_begun; /* an earlier attempt has sent its request */
    bool is_forced, drops;
    bool has_token;             /* it has renewed the token */
    uint64_t token_incarnation; /* for which it has done that */
    uint32_t refusals;          /* of its request */
    uint32_t doubts;            /* attempts in which another region has not confirmed the token */

    /* What an ADD needs in order to undo its changes. */
    uint64_t founder;         /* the incarnation with which it has made the table global; 0: none */
    uint32_t stream_table_id; /* of the table to which it has added a stream; 0: none */
    uint16_t generation;      /* of the token, at the first of these changes */
    bool is_inviting;         /* its JOIN has no reply yet */
    bool may_have_newcomer;   /* a JOIN of this or a concurrent ADD has ended without a refusal */
    int failure_rc;           /* not 0: it is undoing, and will then fail with this and `failure` */
    struct pl_reason failure;
};

/* ---- undoing an ADD ----------------------------------------------------------------------------------- */

/*
 * An ADD makes the table global, and may add a stream, before it sends JOIN. Any failure undoes that, unless a region may
 * have joined. Such a region is listed here only later. So an ADD does not undo while another waits for the reply to its JOIN,
 * and sends no JOIN while another undoes. An ADD at another node cannot be seen here. It advances the token's generation before
 * its JOIN, and that rules out the undo. Both are changes of one version of the table, so they cannot overtake each other.
 */

enum { UNDO_DEADLINE = 300 }; /* in tenths of `hello_ms`: enough for another ADD's JOIN, and an election */

static bool is_inviting(const struct command *command)
{
    return command->is_inviting;
}

static bool is_undoing(const struct command *command)
{
    return command->failure_rc != 0;
}

static bool any_add(const struct pl_flow *flow, bool (*holds)(const struct command *command))
{
    for (const struct pl_flow *add = NULL; (add = pl_flow_next_alike(flow, add)) != NULL;)
        if (holds(add->state))
            return true;
    return false;
}

static void end_undo(struct pl_flow *flow)
{
    const struct command *command = flow->state;

    flow->on_failure = NULL;
    pl_flow_refuse(flow, command->failure_rc, &command->failure);
}

static void give_up_undo(struct pl_flow *flow)
{
    const struct command *command = flow->state;

    flow->on_failure = NULL;
    pl_flow_fail(flow, command->failure_rc,
                 "%s. The changes to %.*s here were not undone, because another node may be adding a region: "
                 "see perilune region list",
                 command->failure.text, PL_SHOWN(flow->name));
}

static void undo(struct pl_flow *flow)
{
    const struct command *command = flow->state;
    const struct pl_table *table = flow->table;
    bool is_founder = pl_region_has_incarnation(table) && table->global->own == command->founder;
    bool may_undo = pl_region_has_incarnation(table) && !command->may_have_newcomer &&
                    (is_founder ? !pl_global_has_others(table->global)
                                : pl_region_find_live(table->global, flow->words[0]) == NULL);

    if (may_undo && pl_region_identity_generation(table->global) != command->generation)
        give_up_undo(flow);
    else if (may_undo && any_add(flow, is_inviting))
        pl_flow_retry(flow);
    else if (may_undo && table->id == command->stream_table_id && table->stream != PL_STREAM_OFF &&
             !pl_table_is_defined_by_module(table))
        pl_flow_change(flow, PL_REGION_SET, table->global, pl_str("{\"stream\":null}"), pl_flow_begin);
    else if (may_undo && is_founder && !pl_region_is_wanted(flow->regions, table))
        pl_flow_change(flow, PL_REGION_KEEP, NULL, pl_str(""), end_undo);
    else
        end_undo(flow);
}

static void undo_failed(struct pl_flow *flow, int rc, const char *message)
{
    const struct command *command = flow->state;

    if (!pl_flow_is_late(flow)) {
        pl_flow_sleep(flow, pl_flow_begin);
        return;
    }
    flow->on_failure = NULL;
    pl_flow_fail(flow, rc, "%s. The changes to %.*s here may not have been undone: %s", command->failure.text,
                 PL_SHOWN(flow->name), message);
}

static void begin_undo(struct pl_flow *flow, int rc, const char *message)
{
    struct command *command = flow->state;

    command->failure_rc = pl_reason_set(&command->failure, rc, "%s", message);
    flow->on_failure = undo_failed;
    pl_flow_extend(flow, UNDO_DEADLINE);
    pl_flow_sleep(flow, pl_flow_begin);
}

static void fail_without_undo(struct pl_flow *flow, int rc, const char *message)
{
    flow->on_failure = NULL;
    if (rc == PL_EINVALID || rc == PL_ENOTABLE)
        pl_flow_fail(flow, rc, "%s", message);
    else
        pl_flow_fail(
            flow, rc,
            "%s. It is unknown whether %.*s has joined, so nothing was undone: see perilune region list",
            message, PL_SHOWN(flow->words[0]));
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

/* The generation stays if it belongs to an ADD of this node, which sees the others here by itself. */
static uint16_t next_generation(const struct pl_flow *flow)
{
    uint16_t current = pl_region_identity_generation(flow->table->global);

    for (const struct pl_flow *add = NULL; (add = pl_flow_next_alike(flow, add)) != NULL;) {
        const struct command *command = add->state;

        if (command->generation == current &&
            (current == 0 ? command->founder == flow->table->global->own : command->stream_table_id != 0))
            return current;
    }
    return (uint16_t)(current + 1);
}

/* True: the step has ended, and the flow begins again with a token that only this database has. */
static bool renews_token(struct pl_flow *flow)
{
    struct command *command = flow->state;

    command->has_token &= command->token_incarnation == flow->table->global->own;
    command->token_incarnation = flow->table->global->own;
    if (command->has_token || flow->regions->options.name_count == 0)
        return false;
    pl_region_identity_renew(flow, next_generation(flow), token_renewed);
    return true;
}

static void joined(struct pl_flow *flow)
{
    struct command *command = flow->state;

    command->is_inviting = false;
    /* The reply may have used up the time that is needed to store it, or to ask again with the current token. */
    if (command->refusals == 0 && !command->may_have_newcomer)
        pl_flow_extend(flow, PL_FLOW_DEADLINE);
    if (flow->calls->rc != PL_EINVALID) {
        flow->on_failure = fail_without_undo;
        for (struct pl_flow *add = NULL; (add = pl_flow_next_alike(flow, add)) != NULL;)
            ((struct command *)add->state)->may_have_newcomer = true;
    }
    if (must_repeat(flow))
        pl_flow_retry(flow);
    else
        store_reply(flow, pl_flow_end);
}

/* If another ADD makes the table local again, it must remove this stream first. */
static void stream_added(struct pl_flow *flow)
{
    for (struct pl_flow *add = NULL; (add = pl_flow_next_alike(flow, add)) != NULL;)
        ((struct command *)add->state)->stream_table_id = flow->table->id;
    if (flow->on_failure == NULL)
        flow->on_failure = begin_undo;
    pl_flow_begin(flow);
}

static void invite(struct pl_flow *flow)
{
    struct command *command = flow->state;

    if (!pl_region_has_incarnation(flow->table) || any_add(flow, is_undoing)) {
        pl_flow_retry(flow);
        return;
    }
    /* The stream comes first, so that the newcomer has it from its first write on. */
    if (flow->words[1].len > 0 && flow->table->stream == PL_STREAM_OFF &&
        !pl_table_is_defined_by_module(flow->table)) {
        if (flow->on_failure == NULL)
            command->generation = pl_region_identity_generation(flow->table->global);
        pl_flow_change(flow, PL_REGION_SET, flow->table->global,
                       pl_str("{\"stream\":\"new_and_old_images\"}"), stream_added);
        return;
    }
    if (renews_token(flow))
        return;
    command->has_begun = command->is_inviting = true;
    pl_flow_begin_request(flow, "JOIN", flow->words[0]);
    pl_message_put_flag(&flow->out, "unconfirmed",
                        command->founder != flow->table->global->own &&
                            !pl_global_has_others(flow->table->global));
    pl_region_view_write(flow);
    pl_region_put_definition(&flow->out, flow->table);
    pl_flow_send(flow, flow->words[0]);
    pl_flow_then(flow, joined);
}

static void founded(struct pl_flow *flow)
{
    struct command *command = flow->state;

    if (pl_region_has_incarnation(flow->table))
        command->founder = flow->table->global->own;
    command->generation = 0;
    flow->on_failure = begin_undo;
    invite(flow);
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
        if (pl_region_view_of(flow, other->region, &view, NULL) == 0 &&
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
    if (rc != 0)
        pl_flow_refuse(flow, rc, &why);
    else if (global == NULL)
        pl_region_found(flow, founded);
    else
        invite_if_confirmed(flow);
}

static void probe(struct pl_flow *flow)
{
    const struct pl_global *global = flow->table->global;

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

    if (command != NULL && is_undoing(command)) {
        undo(flow);
        return;
    }
    if (command == NULL || pl_flow_lacks_table(flow))
        return;
    index = pl_regions_index(flow->regions, flow->words[0]);
    is_listed = pl_region_find_live(flow->table->global, flow->words[0]) != NULL;
    if (flow->words[1].len > 0 && !pl_region_is_word(flow->words[1], "STREAM"))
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
        pl_flow_fail(flow, PL_EREGION, "%s; what only %.*s has would be lost: " PL_WORDS_ADD_FORCE,
                     pl_region_call_error(call), PL_SHOWN(flow->words[0]));
    else
        pl_flow_fail(flow, PL_EREGION,
                     "%.*s is missing for %s%u %s; what only it has would be lost: " PL_WORDS_ADD_FORCE,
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
    if (pl_flow_items(flow) > 0 || pl_region_replaces_table(flow->table))
        pl_region_found(flow, pl_flow_end);
    else
        pl_flow_end(flow);
}

/* A table with items would only be detached again if it asked the others. */
static void count_kept(struct pl_flow *flow)
{
    if (flow->table != NULL && !pl_region_has_incarnation(flow->table))
        pl_flow_survey(flow, false, found_kept);
    else if (flow->table != NULL && flow->table->global->state == PL_GLOBAL_DETACHED)
        pl_flow_retry(flow);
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
        pl_flow_change(flow, PL_REGION_KEEP, NULL, pl_str(""), is_wanted ? count_kept : pl_flow_end);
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
                "perilune region rejoin %.*s --discard. To split it, " PL_WORDS_ADD_FORCE,
                PL_SHOWN(flow->name), PL_SHOWN(*name), PL_SHOWN(flow->name));
            return;
        }
    }
    if (silent == NULL)
        keep_table(flow);
    else
        pl_flow_fail(flow, PL_EREGION,
                     "%.*s does not answer. If it still has %.*s, keeping the table here would split it. If "
                     "not, " PL_WORDS_ADD_FORCE,
                     PL_SHOWN(*silent), PL_SHOWN(flow->name));
}

static void keep_fenced(struct pl_flow *flow)
{
    if (pl_region_is_word(flow->words[0], "FORCE"))
        pl_region_admit(flow);
    else
        pl_flow_fail(flow, PL_EREGION,
                     PL_REGION_FENCED ". To accept writes that may never be replicated, " PL_WORDS_ADD_FORCE);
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
