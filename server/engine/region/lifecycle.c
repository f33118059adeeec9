/* SPDX-License-Identifier: MIT */
#include "engine/region/lifecycle.h"

#include "engine/region/identity.h"
#include "engine/region/quiet.h"
#include "engine/region/settings.h"
#include "engine/region/wait.h"
#include "model/matched_words.h"

/* In tenths of `hello_ms`. */
enum { PERIOD = 10, BUSY_PERIOD = 2, JOIN_REQUEST_MAX = 150 };

static struct pl_incarnation new_incarnation(const struct pl_regions *regions, enum pl_global_state state)
{
    return (struct pl_incarnation){ .id = pl_random_next(&regions->options.random) | 1,
                                    .region = regions->options.name,
                                    .partition_count = regions->options.partition_count,
                                    .state = state };
}

/* See pl_region_was_rolled_back(). A lack of memory ends the flow at its next step. */
static void note_rollback(struct pl_flow *flow, struct pl_global *global, bool was_rolled_back)
{
    struct pl_incarnation *list = pl_arena_zalloc(&flow->arena, global->incarnation_count, sizeof *list);

    flow->lacks_memory |= list == NULL;
    if (list == NULL)
        return;
    for (uint32_t i = 0; i < global->incarnation_count; i++) {
        list[i] = global->incarnations[i];
        if (list[i].id == global->own)
            list[i].state = was_rolled_back ? PL_GLOBAL_LEAVING : PL_GLOBAL_ACTIVE;
    }
    global->incarnations = list;
}

/* ---- founding and joining ----------------------------------------------------------------------------- */

void pl_region_found(struct pl_flow *flow, pl_flow_step *step)
{
    struct pl_incarnation own = new_incarnation(flow->regions, PL_GLOBAL_ACTIVE);
    struct pl_global global = { PL_GLOBAL_ACTIVE, own.id, own.id, &own, 1 };

    if (pl_region_settings_stamp(flow, &global) != 0)
        pl_flow_refuse(flow, PL_ENOMEM, NULL);
    else
        pl_flow_store(flow, &global, step);
}

void pl_region_block(struct pl_flow *flow, pl_flow_step *step)
{
    pl_flow_store(flow, &(struct pl_global){ PL_GLOBAL_JOINING }, step);
}

int pl_region_refuse_unlisted(const struct pl_flow *flow, struct pl_bytes region, struct pl_reason *why)
{
    return pl_reason_set(why, PL_EINVALID, "%.*s is in %.*s, which is not in --regions of %.*s",
                         PL_SHOWN(flow->name), PL_SHOWN(region), PL_SHOWN(flow->regions->options.name));
}

/* `global` has the list of the others, and no own incarnation yet. */
static int check_newcomer(const struct pl_flow *flow, const struct pl_global *global, struct pl_reason *why)
{
    const struct pl_regions *regions = flow->regions;
    uint32_t count = 0;

    for (const struct pl_incarnation *other = NULL; (other = pl_region_next_other(global, other)) != NULL;
         count++) {
        int index = pl_regions_index(regions, other->region);

        if (index == PL_REGION_SELF)
            return pl_reason_set(why, PL_EINVALID,
                                 "%.*s still has an earlier %.*s. If that is lost, run perilune region "
                                 "remove %.*s %.*s --force in another region",
                                 PL_SHOWN(flow->name), PL_SHOWN(other->region), PL_SHOWN(flow->name),
                                 PL_SHOWN(other->region));
        if (index == PL_REGION_UNKNOWN)
            return pl_region_refuse_unlisted(flow, other->region, why);
    }
    if (count >= PL_REGIONS_MAX)
        return pl_reason_set(why, PL_EINVALID, "a global table has at most %d regions", PL_REGIONS_MAX);
    return 0;
}

int pl_region_check_joining(const struct pl_flow *flow, const struct pl_region_view *view,
                            struct pl_reason *why)
{
    struct pl_global theirs = view->global;
    int rc =
        flow->table != NULL ? pl_region_view_check_keys(flow, view, pl_global_own_region(&theirs), why) : 0;

    theirs.own = 0;
    return rc != 0 ? rc : check_newcomer(flow, &theirs, why);
}

/* The others may hear of this region's former incarnations only later, or may have missed that one has left. */
static int remove_former(struct pl_flow *flow, struct pl_global *theirs, struct pl_reason *why)
{
    const struct pl_global *global = flow->table->global;
    int rc = 0;

    for (uint32_t i = 0; i < global->incarnation_count && rc == 0; i++) {
        struct pl_incarnation entry = global->incarnations[i];

        entry.is_removed = entry.is_removed || entry.id == global->own;
        if (entry.is_removed && pl_bytes_equal(entry.region, flow->regions->options.name))
            rc = pl_region_merge_entry(flow, theirs, entry, why);
    }
    return rc;
}

void pl_region_join(struct pl_flow *flow, const struct pl_region_view *view, enum pl_region_kind kind,
                    struct pl_bytes definition, pl_flow_step *step)
{
    struct pl_incarnation own = new_incarnation(flow->regions, PL_GLOBAL_JOINING);
    struct pl_region_view theirs = *view;
    struct pl_global global;
    struct pl_reason why;
    int rc = 0;

    if (kind == PL_REGION_EMPTY && pl_region_is_related(flow->table->global, view))
        rc = remove_former(flow, &theirs.global, &why);
    if (rc == 0)
        rc = pl_region_check_joining(flow, &theirs, &why);
    global = (struct pl_global){ PL_GLOBAL_JOINING, 0, theirs.global.founder, theirs.global.incarnations,
                                 theirs.global.incarnation_count };
    if (rc == 0)
        rc = pl_region_merge_entry(flow, &global, own, &why);
    global.own = own.id;
    /* Whoever has read the stream must learn only what the copy changes, and also what it removes. */
    global.has_old_items =
        kind == PL_REGION_EMPTY && flow->table->stream_id != 0 && flow->table->global->own != 0;
    if (rc == 0 && global.has_old_items && pl_region_was_rolled_back(flow->table->global))
        note_rollback(flow, &global, true);
    if (rc == 0)
        pl_flow_change(flow, kind, &global, definition, step);
    else
        pl_flow_refuse(flow, rc, &why);
}

/* It may be founding the table for items that have been deleted since. If not, it soon becomes undecided. */
static int check_not_deciding(const struct pl_flow *flow, const struct pl_region_view *view,
                              struct pl_bytes region, struct pl_reason *why)
{
    if (!view->wants_to_found || view->is_undecided || view->items > 0)
        return 0;
    return pl_reason_set(why, PL_EREGION, "%.*s in %.*s is still local, and is about to become global",
                         PL_SHOWN(flow->name), PL_SHOWN(region));
}

/* 0: nothing in `region` keeps this one from founding the table. */
static int check_founding(const struct pl_flow *flow, const struct pl_region_view *view,
                          struct pl_bytes region, struct pl_reason *why)
{
    int rc = view->exists ? pl_region_view_check_keys(flow, view, region, why) : 0;

    if (rc != 0)
        return rc;
    if (view->global.own != 0)
        return pl_reason_set(why, PL_EREGION, "%.*s in %.*s" PL_WORDS_IS("%s"), PL_SHOWN(flow->name),
                             PL_SHOWN(region), pl_global_state_name(view->global.state));
    if (view->items > 0)
        return pl_reason_set(why, PL_EREGION, "%.*s in %.*s has items of its own, but is not global yet",
                             PL_SHOWN(flow->name), PL_SHOWN(region));
    if (pl_bytes_compare(region, flow->regions->options.name) < 0)
        return pl_reason_set(why, PL_EREGION,
                             "%.*s waits for %.*s, which comes first by name, to make it global",
                             PL_SHOWN(flow->name), PL_SHOWN(region));
    return check_not_deciding(flow, view, region, why);
}

/* Names are compared, and not their order in the definition, which may differ between regions. */
static void join_or_found(struct pl_flow *flow)
{
    struct pl_reason why;
    int rc = 0;

    for (uint32_t i = 0; i < flow->table->region_count; i++) {
        struct pl_bytes region = flow->table->regions[i];
        struct pl_region_view view;
        struct pl_reason *first_why = rc == 0 ? &why : NULL;
        int found;

        if (pl_bytes_equal(region, flow->regions->options.name))
            continue;
        found = pl_region_view_of(flow, region, &view, first_why);
        if (found == 0 && view.global.state == PL_GLOBAL_ACTIVE) {
            pl_region_join(flow, &view, PL_REGION_SET, pl_str(""), pl_flow_end);
            return;
        }
        if (rc == 0)
            rc = found != 0 ? found : check_founding(flow, &view, region, &why);
    }
    if (rc == 0)
        pl_region_found(flow, pl_flow_end);
    else
        pl_flow_refuse(flow, rc, &why);
}

/* If another region still has the table that was replaced here, founding would split it. */
static void found_replacement(struct pl_flow *flow, pl_flow_step *found)
{
    struct pl_reason why;
    int rc = 0;

    for (uint32_t i = 0; i < flow->table->region_count && rc == 0; i++) {
        struct pl_bytes region = flow->table->regions[i];
        struct pl_region_view view;

        if (pl_bytes_equal(region, flow->regions->options.name))
            continue;
        rc = pl_region_view_of(flow, region, &view, &why);
        if (rc == 0 && (view.items > 0 || view.global.own != 0) && view.global.state != PL_GLOBAL_DETACHED)
            rc = pl_reason_set(
                &why, PL_EREGION,
                "%.*s was restored here, but %.*s still has a table of that name. Drop that to use "
                "the restored items, or run perilune region rejoin %.*s --discard here",
                PL_SHOWN(flow->name), PL_SHOWN(region), PL_SHOWN(flow->name));
        if (rc == 0)
            rc = check_not_deciding(flow, &view, region, &why);
    }
    if (rc == 0)
        found(flow);
    else
        pl_flow_refuse(flow, rc, &why);
}

/* The table keeps its items for reads. Its own entry stays `joining`, which shows that it has never been active. */
static void give_way(struct pl_flow *flow)
{
    struct pl_incarnation own = new_incarnation(flow->regions, PL_GLOBAL_JOINING);

    pl_flow_store(flow, &(struct pl_global){ PL_GLOBAL_DETACHED, own.id, own.id, &own, 1 }, pl_flow_end);
}

/*
 * Of two regions with items that ask at once, the first by name wins. But the other may have asked before this one had `regions`,
 * and may be founding the table now. So the first waits until the other has stored its decision.
 */
static void found_or_give_way(struct pl_flow *flow, pl_flow_step *found)
{
    struct pl_bytes here = flow->regions->options.name, later_rival = { 0 };
    bool is_global = false, has_earlier_rival = false;
    struct pl_reason why;
    int rc = 0;

    for (uint32_t i = 0; i < flow->table->region_count; i++) {
        struct pl_bytes region = flow->table->regions[i];
        struct pl_region_view view;
        int view_rc;

        if (pl_bytes_equal(region, here))
            continue;
        view_rc = pl_region_view_of(flow, region, &view, rc == 0 ? &why : NULL);
        if (view_rc == 0)
            view_rc = check_not_deciding(flow, &view, region, rc == 0 ? &why : NULL);
        if (view_rc != 0)
            rc = rc != 0 ? rc : view_rc;
        else if (view.global.own != 0)
            is_global = is_global || view.global.state != PL_GLOBAL_DETACHED;
        else if (view.wants_to_found && view.items > 0 && pl_bytes_compare(region, here) < 0)
            has_earlier_rival = true;
        else if (view.wants_to_found && view.items > 0)
            later_rival = region;
    }
    if (is_global || (rc == 0 && has_earlier_rival))
        give_way(flow);
    else if (rc != 0)
        pl_flow_fail(flow, rc, "%.*s is not replicated until all its regions have answered: %s",
                     PL_SHOWN(flow->name), why.text);
    else if (later_rival.len > 0)
        pl_flow_fail(flow, PL_EREGION,
                     "%.*s is not replicated until %.*s, which has items too, has given way",
                     PL_SHOWN(flow->name), PL_SHOWN(later_rival));
    else
        found(flow);
}

/* The regions have answered. `found` follows if nothing that they say keeps this table, which has items, from being founded. */
static void judge_answers(struct pl_flow *flow, pl_flow_step *found)
{
    if (pl_region_replaces_table(flow->table))
        found_replacement(flow, found);
    else
        found_or_give_way(flow, found);
}

static void found_now(struct pl_flow *flow)
{
    pl_region_found(flow, pl_flow_end);
}

static void judge_second_answers(struct pl_flow *flow)
{
    judge_answers(flow, found_now);
}

static bool is_any_undecided(struct pl_flow *flow)
{
    struct pl_region_view view;

    for (uint32_t i = 0; i < flow->table->region_count; i++)
        if (!pl_bytes_equal(flow->table->regions[i], flow->regions->options.name) &&
            pl_region_view_of(flow, flow->table->regions[i], &view, NULL) == 0 && view.is_undecided)
            return true;
    return false;
}

/*
 * An undecided region may have asked before this one had items, and be founding the table now. Once it is overruled, it has either
 * stored that and says so, or must ask again. That costs it a write, so it is only done when nothing else is in the way.
 */
static void overrule_and_found(struct pl_flow *flow)
{
    if (!is_any_undecided(flow)) {
        found_now(flow);
        return;
    }
    pl_flow_forget(flow);
    for (uint32_t i = 0; i < flow->table->region_count; i++)
        if (!pl_bytes_equal(flow->table->regions[i], flow->regions->options.name))
            pl_region_view_overrule(flow, flow->table->regions[i]);
    pl_flow_then(flow, judge_second_answers);
}

static void judge_first_answers(struct pl_flow *flow)
{
    judge_answers(flow, overrule_and_found);
}

static void ask_named_regions(struct pl_flow *flow, pl_flow_step *step)
{
    pl_flow_forget(flow);
    for (uint32_t i = 0; i < flow->table->region_count; i++)
        if (!pl_bytes_equal(flow->table->regions[i], flow->regions->options.name))
            pl_region_view_exchange(flow, "SYNC", flow->table->regions[i], true);
    pl_flow_then(flow, step);
}

/* The table is local or undecided, and its items are counted. */
static void decide(struct pl_flow *flow)
{
    const struct pl_table *table = flow->table;
    bool has_items = pl_flow_items(flow) > 0;
    bool serves_meanwhile = has_items && !pl_region_replaces_table(table);

    if (table->origin.fill_id != 0)
        pl_flow_end(flow);
    else if (serves_meanwhile && table->global != NULL)
        pl_flow_change(flow, PL_REGION_KEEP, NULL, pl_str(""), pl_flow_end);
    else if (!serves_meanwhile && table->global == NULL)
        pl_region_block(flow, pl_flow_end);
    else
        ask_named_regions(flow, has_items ? judge_first_answers : join_or_found);
}

/* A JOIN blocks a table that has no `regions`, and its node may have ended before it was done. */
static void begin_undecided(struct pl_flow *flow)
{
    const struct pl_regions *regions = flow->regions;
    uint64_t blocked_ms = pl_regions_now_ms(regions) - flow->watch->since_ms;

    if (pl_region_is_wanted(regions, flow->table))
        pl_flow_survey(flow, true, decide);
    else if (flow->table->global != NULL &&
             (regions->options.name_count == 0 || flow->table->region_count > 0 ||
              blocked_ms * 10 >= (uint64_t)regions->options.limits.hello_ms * JOIN_REQUEST_MAX))
        pl_flow_change(flow, PL_REGION_KEEP, NULL, pl_str(""), pl_flow_end);
    else
        pl_flow_end(flow);
}

int pl_region_check_peer(const struct pl_flow *flow, struct pl_bytes region,
                         const struct pl_region_view *view, struct pl_reason *why)
{
    const struct pl_global *global = flow->table->global;
    const struct pl_incarnation *listed = pl_region_find_live(global, region);
    bool is_detached = view->global.state == PL_GLOBAL_DETACHED;

    if (listed != NULL && listed->id != view->global.own)
        return pl_reason_set(
            why, PL_EREGION,
            "%.*s in %.*s was lost or replaced: run perilune region remove %.*s %.*s --force "
            "here, then %s",
            PL_SHOWN(flow->name), PL_SHOWN(region), PL_SHOWN(flow->name), PL_SHOWN(region),
            view->global.own != 0 ? "rejoin there" : "it can join again");
    if (is_detached)
        return pl_reason_set(why, PL_EREGION,
                             "%.*s in %.*s" PL_WORDS_IS_DETACHED
                             ": perilune region rejoin %.*s --discard there replaces its items with these",
                             PL_SHOWN(flow->name), PL_SHOWN(region), PL_SHOWN(flow->name));
    if (view->global.own != 0 && !pl_region_is_related(global, view))
        return pl_reason_set(
            why, PL_EREGION,
            "%.*s in %.*s was made global separately, so nothing is replicated: run perilune "
            "region rejoin %.*s --discard in the region whose items may be deleted",
            PL_SHOWN(flow->name), PL_SHOWN(region), PL_SHOWN(flow->name));
    if (pl_region_is_removed(global, view->global.own) && pl_region_is_removed(&view->global, global->own))
        return pl_reason_set(
            why, PL_EREGION,
            "%.*s and this region have removed each other, so nothing is replicated: run perilune "
            "region rejoin %.*s --discard in the region whose items may be deleted",
            PL_SHOWN(region), PL_SHOWN(flow->name));
    return 0;
}

int pl_region_check_knows(const struct pl_flow *flow, const struct pl_incarnation *other,
                          const struct pl_region_view *view, struct pl_reason *why)
{
    if (view->global.own == other->id && view->global.state != PL_GLOBAL_DETACHED &&
        pl_global_find(&view->global, flow->table->global->own) != NULL)
        return 0;
    if (pl_region_check_peer(flow, other->region, view, why) != 0)
        return PL_EREGION;
    return pl_reason_set(why, PL_EREGION,
                         "%.*s in %.*s does not know this region yet, or finds another server at its address",
                         PL_SHOWN(flow->name), PL_SHOWN(other->region));
}

/* Two newcomers learn of each other from the regions that they both ask, and then ask each other too. */
static void known(struct pl_flow *flow)
{
    const struct pl_global *asked = flow->table->global;
    struct pl_global global = *asked;
    struct pl_reason why;
    int rc = 0;

    for (const struct pl_incarnation *other = NULL; (other = pl_region_next_other(asked, other)) != NULL;) {
        struct pl_reason *first_why = rc == 0 ? &why : NULL;
        struct pl_region_view view;
        int found = pl_region_view_of(flow, other->region, &view, first_why);

        if (found == 0)
            found = pl_region_merge(flow, &global, &view, first_why);
        if (found == 0)
            found = pl_region_check_knows(flow, other, &view, first_why);
        rc = rc != 0 ? rc : found;
    }
    if (rc == 0 && global.state == PL_GLOBAL_JOINING && global.incarnation_count == asked->incarnation_count)
        global.state = PL_GLOBAL_COPYING;
    if (rc == 0 || !pl_region_is_same(asked, &global))
        pl_flow_store(flow, &global, pl_flow_end);
    else
        pl_flow_refuse(flow, rc, &why);
}

static void begin_joining(struct pl_flow *flow)
{
    const struct pl_global *global = flow->table->global;

    for (const struct pl_incarnation *other = NULL; (other = pl_region_next_other(global, other)) != NULL;)
        pl_region_view_exchange(flow, "KNOW", other->region, false);
    pl_flow_then(flow, known);
}

static bool has_copy_of(const struct pl_flow *flow, const struct pl_incarnation *other)
{
    uint32_t complete = 0;

    for (uint32_t p = 0; p < flow->regions->options.partition_count; p++) {
        struct pl_fields in = { .rest = flow->partitions[p]->result.rows };

        for (struct pl_region_channel channel; pl_region_channel_take(&in, &channel);)
            complete += channel.other == other->id && channel.complete > 0;
    }
    return complete == pl_regions_arc_count(flow->regions, other);
}

/* Programs wait until a replica is active, and then use its stream and indexes. */
static bool has_definition(const struct pl_flow *flow, const struct pl_incarnation *source)
{
    int index = pl_regions_index(flow->regions, source->region);

    for (uint32_t i = 0; i < flow->table->index_count; i++)
        if (flow->table->indexes[i].state != PL_INDEX_ACTIVE)
            return false;
    return index < 0 || source->is_removed || flow->watch->peers[index].has_settings;
}

static void check_copy(struct pl_flow *flow)
{
    struct pl_global global = *flow->table->global;
    bool has_source = false;

    for (uint32_t i = 0; i < global.incarnation_count; i++) {
        const struct pl_incarnation *other = &global.incarnations[i];
        bool has_copy = other->id != global.own && has_copy_of(flow, other);

        if (has_copy && global.has_old_items)
            global.has_old_items = false;
        else if (has_copy && !flow->table->global->has_old_items && !flow->table->versions_filling &&
                 has_definition(flow, other))
            global.state = PL_GLOBAL_ACTIVE;
        has_source = has_source || has_copy ||
                     (other->id != global.own && !other->is_removed && other->state >= PL_GLOBAL_ACTIVE);
    }
    if (global.state == PL_GLOBAL_ACTIVE && pl_region_was_rolled_back(&global))
        note_rollback(flow, &global, false);
    if (global.state == PL_GLOBAL_ACTIVE || has_source)
        pl_flow_store(flow, &global, pl_flow_end);
    else
        pl_flow_fail(flow, PL_EREGION, "no region is left that has all of %.*s", PL_SHOWN(flow->name));
}

/* ---- leaving ------------------------------------------------------------------------------------------ */

void pl_region_leave(struct pl_flow *flow, bool is_forced, bool drops, pl_flow_step *step)
{
    struct pl_global global = *flow->table->global;
    struct pl_reason why;
    int rc = 0;

    global.is_dropped = global.is_dropped || drops;
    if (drops && (flow->table->deletion_protection || pl_table_is_defined_by_module(flow->table)))
        rc = pl_reason_set(&why, PL_EINVALID, "%.*s in %.*s cannot be dropped, because %s",
                           PL_SHOWN(flow->name), PL_SHOWN(flow->regions->options.name),
                           flow->table->deletion_protection ? "it is protected against deletion"
                                                            : "a module defines it");
    else if (!is_forced && (global.state == PL_GLOBAL_ACTIVE || global.state == PL_GLOBAL_LEAVING))
        global.state = PL_GLOBAL_LEAVING;
    else
        rc = pl_region_remove(flow, &global, global.own, &why);
    if (rc == 0)
        pl_flow_store(flow, &global, step);
    else
        pl_flow_refuse(flow, rc, &why);
}

static void ask_for_handover(struct pl_flow *flow);

/*
 * The next run of the duty would take new marks. Those move on with each write that is received, so while clients write in
 * another region, that region would never reach them in time.
 */
static void keep_asking(struct pl_flow *flow, pl_flow_step *step, const struct pl_reason *why)
{
    const struct pl_table *newest = flow->watch->table;

    if (newest != NULL && newest->version == flow->table->version && !pl_flow_is_late(flow))
        pl_flow_sleep(flow, step);
    else if (why->text[0] != '\0' && pl_flow_is_late(flow))
        pl_flow_refuse(flow, PL_EREGION, why);
    else
        pl_flow_end(flow);
}

static void begin_handover(struct pl_flow *flow)
{
    pl_flow_survey(flow, true, ask_for_handover);
}

/*
 * An active region passes on what it has. If all the others are leaving too, each needs everything itself. One that is copying
 * must become active first, because it cannot do so once its source is removed.
 */
static void check_handover(struct pl_flow *flow)
{
    const struct pl_global *global = flow->table->global;
    bool all_have_it = true, is_safe = false;
    struct pl_reason why = { "" }, lack = { "" };

    for (const struct pl_incarnation *other = NULL; (other = pl_region_next_other(global, other)) != NULL;) {
        bool is_active = false, has_all = pl_region_has_all(flow, other, &is_active, &why);

        has_all = has_all && !pl_region_may_lack_expired(flow, other, &lack);
        all_have_it = all_have_it && has_all && other->state == PL_GLOBAL_LEAVING;
        is_safe = is_safe || (has_all && is_active);
    }
    if (is_safe || all_have_it)
        pl_region_leave(flow, true, false, pl_flow_end);
    else if (why.text[0] != '\0')
        pl_flow_refuse(flow, PL_EREGION, &why);
    else
        keep_asking(flow, lack.text[0] != '\0' ? begin_handover : ask_for_handover, &lack);
}

static void ask_for_handover(struct pl_flow *flow)
{
    pl_region_ask_positions(flow, check_handover);
}

/* If the table vanished before another region knew that it has left, they would wait for it for good. */
static bool may_drop(const struct pl_flow *flow)
{
    const struct pl_global *global = flow->table->global;
    bool all_are_gone = true;

    for (const struct pl_incarnation *other = NULL; (other = pl_region_next_other(global, other)) != NULL;) {
        int index = pl_regions_index(flow->regions, other->region);

        if (index >= 0 && flow->watch->peers[index].knows_removal)
            return true;
        all_are_gone = all_are_gone && (index < 0 || flow->watch->peers[index].is_gone);
    }
    return all_are_gone || !pl_region_is_removed(global, global->own);
}

bool pl_region_refuses_source(struct pl_flow *flow)
{
    const struct pl_global *global = flow->table != NULL ? flow->table->global : NULL;

    if (global == NULL || global->own == 0 ||
        global->own != pl_message_number(&flow->request, "source", UINT64_MAX))
        pl_flow_fail(flow, PL_EREGION, "%.*s in %.*s was dropped or replaced", PL_SHOWN(flow->name),
                     PL_SHOWN(flow->regions->options.name));
    else if (global->state == PL_GLOBAL_DETACHED)
        pl_flow_fail_state(flow);
    else
        return false;
    return true;
}

static void log_detached(struct pl_flow *flow)
{
    pl_log(flow->regions->options.logger, PL_LOG_ERROR, "a global table is detached",
           "%.*s has lost changes that %.*s knows of, so this data directory is an old copy",
           PL_SHOWN(flow->name), PL_SHOWN(flow->region));
    pl_flow_end(flow);
}

static void store_detached(struct pl_flow *flow, pl_flow_step *step)
{
    struct pl_global global = *flow->table->global;

    note_rollback(flow, &global, true);
    global.state = PL_GLOBAL_DETACHED;
    global.is_dropped = false;
    pl_flow_store(flow, &global, step);
}

static void detach_old_copy(struct pl_flow *flow)
{
    store_detached(flow, log_detached);
}

/* The table is detached even if its gap cannot be reported, because it would otherwise go on taking writes that nobody pulls. */
static void begin_detaching(struct pl_flow *flow)
{
    const struct pl_global *current = flow->table != NULL ? flow->table->global : NULL;
    const struct pl_region_request *report = flow->state;

    if (current == NULL || current->own != report->own || current->state == PL_GLOBAL_DETACHED) {
        pl_flow_end(flow);
        return;
    }
    pl_flow_run(flow, *report);
    pl_flow_then(flow, detach_old_copy);
}

/* If this fails, the next pull shows the same again. */
void pl_region_detach(struct pl_regions *regions, const struct pl_table *table, struct pl_bytes witness,
                      uint64_t other, struct pl_arc arc)
{
    struct pl_flow *flow = pl_flow_new(regions, table->name, begin_detaching);
    struct pl_region_request *report = flow != NULL ? pl_flow_state(flow, sizeof *report) : NULL;

    if (report == NULL)
        return;
    *report =
        (struct pl_region_request){ PL_REGION_ACKNOWLEDGE,
                                    .partition = pl_arc_partition(arc, regions->options.partition_count),
                                    .own = table->global->own,
                                    .other = other,
                                    .arc = arc,
                                    .is_old_copy = true };
    flow->region = regions->options.names[pl_regions_index(regions, witness)];
    pl_flow_begin(flow);
}

/* ---- the own state ------------------------------------------------------------------------------------ */

bool pl_region_duty_is_outdated(struct pl_flow *flow)
{
    if (flow->table != NULL && pl_regions_watch_of(flow->regions, flow->table) == flow->watch)
        return false;
    pl_flow_end(flow);
    return true;
}

/* After a restart or a failover, the stored result of the last comparison counts until there is a new one. */
static bool do_clocks_differ(const struct pl_regions *regions, const struct pl_global *global)
{
    for (const struct pl_incarnation *other = NULL; (other = pl_region_next_other(global, other)) != NULL;) {
        int index = pl_regions_index(regions, other->region);

        if (index >= 0 && (regions->links[index].is_clock_known ? regions->links[index].clocks_differ
                                                                : global->pauses_expiry))
            return true;
    }
    return false;
}

static void advance(struct pl_flow *flow)
{
    struct pl_global global;

    if (pl_region_duty_is_outdated(flow))
        return;
    global = flow->table->global != NULL ? *flow->table->global : (struct pl_global){ PL_GLOBAL_JOINING };
    if (global.state == PL_GLOBAL_DETACHED) {
        if (global.is_dropped && may_drop(flow))
            pl_flow_change(flow, PL_REGION_DROP, NULL, pl_str(""), pl_flow_end);
        else
            pl_flow_end(flow);
        return;
    }
    global.pauses_expiry = do_clocks_differ(flow->regions, &global);
    if (global.own == 0)
        begin_undecided(flow);
    else if (pl_region_settings_stamp(flow, &global) != 0 || pl_region_identity_complete(flow, &global) != 0)
        pl_flow_refuse(flow, PL_ENOMEM, NULL);
    else if (global.state == PL_GLOBAL_ACTIVE || !pl_region_is_same(flow->table->global, &global))
        pl_flow_store(flow, &global, pl_flow_end);
    else if (global.state == PL_GLOBAL_JOINING)
        begin_joining(flow);
    else if (global.state == PL_GLOBAL_COPYING)
        pl_flow_survey(flow, false, check_copy);
    else
        begin_handover(flow);
}

/* ---- the others --------------------------------------------------------------------------------------- */

static uint32_t percent_of(uint64_t part, uint64_t whole)
{
    return part < whole ? (uint32_t)((double)part * 100 / (double)whole) : 99;
}

static void note_peer(struct pl_flow *flow, const struct pl_region_view *view)
{
    struct pl_region_peer *peer = pl_container_of(flow->duty, struct pl_region_peer, sync);
    const struct pl_table *table = flow->table;
    bool has_module = pl_table_is_defined_by_module(table);

    peer->is_gone = pl_region_is_gone(table->global, view);
    peer->knows_removal = !peer->is_gone && pl_region_is_removed(&view->global, table->global->own);
    peer->modules_differ =
        view->exists && (view->has_module != has_module || view->is_attached != table->is_attached ||
                         (has_module && view->definition_hash != pl_region_module_hash(table)));
    if (table->module.len > 0 && view->code_hash != 0 && table->code_hash != 0 &&
        view->code_hash != pl_region_code_hash(flow))
        peer->modules_differ = true;
    if (flow->partitions == NULL || peer->is_gone)
        return;
    peer->percent = percent_of(view->items, pl_flow_items(flow));
    if (view->global.state >= PL_GLOBAL_ACTIVE)
        flow->watch->percent = percent_of(pl_flow_items(flow), view->items);
}

/* 0: the region is what the list says, or on its way to join. */
static int check_member(const struct pl_flow *flow, const struct pl_region_view *view, struct pl_reason *why)
{
    int rc = pl_region_check_peer(flow, flow->region, view, why);

    if (rc != 0)
        return rc;
    if (!view->exists)
        return pl_reason_set(why, PL_EREGION, "%.*s in %.*s does not exist", PL_SHOWN(flow->name),
                             PL_SHOWN(flow->region));
    return pl_region_view_check_keys(flow, view, flow->region, why);
}

static void log_replaced(struct pl_flow *flow)
{
    pl_log(flow->regions->options.logger, PL_LOG_WARN, "a table's settings were replaced",
           "%.*s: a later change, which came from %.*s, has replaced the one made here", PL_SHOWN(flow->name),
           PL_SHOWN(flow->region));
    pl_flow_end(flow);
}

static void log_displaced(struct pl_flow *flow)
{
    pl_log(
        flow->regions->options.logger, PL_LOG_ERROR, "a global table is detached",
        "%.*s: %.*s finds another copy of this data directory at this region's address, and gets no writes "
        "from here",
        PL_SHOWN(flow->name), PL_SHOWN(flow->region));
    pl_flow_end(flow);
}

/* The list is stored first and alone, so that settings which cannot be used here do not hold it back. */
static void synchronized(struct pl_flow *flow)
{
    struct pl_global global = *flow->table->global;
    struct pl_region_settings_change change = { .patch = pl_str("") };
    struct pl_region_view view;
    struct pl_reason why;
    int rc = pl_region_identity_view(flow, &view, &why);

    if (rc == 0 && global.state != PL_GLOBAL_DETACHED && pl_region_identity_is_displaced(flow, &view)) {
        store_detached(flow, log_displaced);
        return;
    }
    if (rc == 0) {
        note_peer(flow, &view);
        rc = pl_region_merge(flow, &global, &view, &why);
    }
    if (rc == 0 && global.state != PL_GLOBAL_DETACHED && pl_region_is_same(flow->table->global, &global)) {
        rc = check_member(flow, &view, &why);
        if (rc == 0 && !pl_region_is_removed(&global, view.global.own))
            rc = pl_region_settings_take(flow, &view, &global, &change, &why);
        pl_container_of(flow->duty, struct pl_region_peer, sync)->has_settings = change.is_complete;
    }
    if (rc != 0)
        pl_flow_refuse(flow, rc, &why);
    else if (change.patch.len > 0)
        pl_flow_change(flow, PL_REGION_SET, &global, change.patch,
                       change.replaces_own ? log_replaced : pl_flow_end);
    else if (change.clash.text[0] != '\0' && pl_region_is_same(flow->table->global, &global))
        pl_flow_fail(flow, PL_EINVALID,
                     "a setting of %.*s in %.*s clashes with those here, and is held back until you change "
                     "it or them: %s",
                     PL_SHOWN(flow->name), PL_SHOWN(flow->region), change.clash.text);
    else
        pl_flow_store(flow, &global, pl_flow_end);
}

static void exchange(struct pl_flow *flow)
{
    pl_region_view_exchange(flow, "SYNC", flow->region, flow->partitions != NULL);
    pl_flow_then(flow, synchronized);
}

static void synchronize(struct pl_flow *flow)
{
    const struct pl_incarnation *other;

    if (pl_region_duty_is_outdated(flow))
        return;
    other = pl_region_find_live(flow->table->global, flow->region);
    if (other != NULL &&
        (other->state == PL_GLOBAL_COPYING || flow->table->global->state == PL_GLOBAL_COPYING) &&
        flow->duty->problem[0] == '\0')
        pl_flow_survey(flow, false, exchange);
    else
        exchange(flow);
}

static bool must_synchronize(const struct pl_region_watch *watch, const struct pl_region_peer *peer,
                             struct pl_bytes region)
{
    const struct pl_global *global = watch->table->global;

    if (global == NULL || global->own == 0)
        return false;
    if (global->state != PL_GLOBAL_DETACHED)
        return pl_region_is_expected(watch->table, region);
    return pl_region_find_live(global, region) != NULL && pl_region_is_removed(global, global->own) &&
           !peer->knows_removal && !peer->is_gone;
}

void pl_region_duty_begin(struct pl_regions *regions, struct pl_region_watch *watch,
                          struct pl_region_duty *duty, struct pl_bytes region, pl_flow_step *begin)
{
    const struct pl_global *global = watch->table->global;
    bool is_own = region.len == 0;
    bool is_busy = is_own && global != NULL && global->state != PL_GLOBAL_ACTIVE &&
                   global->state != PL_GLOBAL_DETACHED && duty->problem[0] == '\0';
    struct pl_flow *flow;

    if (duty->is_running || pl_regions_now_ms(regions) < duty->due_ms)
        return;
    flow = pl_flow_new(regions, watch->table->name, begin);
    if (flow == NULL)
        return;
    duty->due_ms = pl_regions_after(regions, is_busy ? BUSY_PERIOD : PERIOD);
    duty->begun_ms = pl_regions_now_ms(regions);
    duty->is_running = true;
    watch->flows++;
    flow->watch = watch;
    flow->duty = duty;
    flow->region = region;
    pl_flow_begin(flow);
}

void pl_region_lifecycle_tick(struct pl_regions *regions, struct pl_region_watch *watch)
{
    pl_region_duty_begin(regions, watch, &watch->advance, pl_str(""), advance);
    for (uint32_t i = 0; i < regions->options.name_count; i++)
        if (must_synchronize(watch, &watch->peers[i], regions->options.names[i]) &&
            !pl_region_is_quiet(regions, watch, i))
            pl_region_duty_begin(regions, watch, &watch->peers[i].sync, regions->options.names[i],
                                 synchronize);
        else
            watch->peers[i].sync.problem[0] = '\0';
}
