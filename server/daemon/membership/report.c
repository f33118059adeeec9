/* SPDX-License-Identifier: MIT */
#include "daemon/membership/report.h"

#include "base/text.h"
#include "daemon/membership/groups.h"
#include "daemon/membership/health.h"
#include "daemon/membership/lead_losses.h"
#include "daemon/membership/reach.h"
#include "daemon/membership/ring_view.h"
#include "model/json/tree.h"

/* ---- sentences -------------------------------------------------------------------------------------- */

static const char *leader_name(const struct pl_roster *roster)
{
    const struct pl_roster_node *leader = pl_roster_find(roster, roster->standing.leader);

    return leader == NULL ? "another node" : leader->name;
}

/* The missing member whose name comes next; NULL: none. */
static const char *missing_after(const struct pl_roster *roster, const char *name)
{
    const char *next = NULL;

    for (const struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++)
        if (!node->connected && pl_roster_is_member(roster, node) &&
            !pl_roster_has_state(roster, node, PL_RING_GONE) && strcmp(node->name, name) > 0 &&
            (next == NULL || strcmp(node->name, next) < 0))
            next = node->name;
    return next;
}

void pl_report_missing(const struct pl_roster *roster, struct pl_buf *out)
{
    uint32_t count = 0;

    for (const char *name = missing_after(roster, ""); name != NULL; name = missing_after(roster, name))
        pl_buf_append_format(out, "%s%s", count++ == 0 ? "" : ", ", name);
    if (count > 0)
        pl_buf_append_format(out, " %s missing", count == 1 ? "is" : "are");
}

/* By its own, older metadata it is still a member. A newcomer has no metadata, or asks to join. */
static bool has_left_ring(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    const struct pl_ring_status *status = &node->status.ring;

    return status->version != 0 && status->version < roster->ring.version && !status->wants_to_join &&
           !pl_roster_is_member(roster, node);
}

/* It may still be connected for a moment. */
static bool is_removed(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return node != roster->each &&
           (pl_members_has_removed(&roster->standing.members, node->node) || has_left_ring(roster, node));
}

/* Those that are connected and no members, though this node could take them in. */
static void add_left_out(const struct pl_roster *roster, struct pl_buf *out)
{
    const struct pl_members *members = &roster->standing.members;
    bool full = !pl_roster_is_ring(roster) && members->voter_count + members->learner_count >= PL_MEMBERS_MAX;

    for (const struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++) {
        if (pl_roster_is_member(roster, node) || is_removed(roster, node))
            continue;
        if (!pl_roster_is_welcome(roster, node) && !node->named)
            pl_buf_append_format(
                out,
                "; a second %s is not taken in: with --name %s it takes the place of the first, which is "
                "silent, and with another --name it gets one of its own",
                node->name, node->name);
        else if (pl_roster_namesake(roster, node) == 0 && full)
            pl_buf_append_format(out,
                                 "; %s is not taken in: a cluster has up to %d nodes until perilune ring on",
                                 node->name, PL_MEMBERS_MAX);
    }
}

static void add_waiting(const struct pl_roster *roster, struct pl_buf *out)
{
    pl_buf_append_format(out, "waits to be taken in");
    if (roster->count > PL_MEMBERS_MAX && !pl_roster_is_ring(roster))
        pl_buf_append_format(
            out,
            ": a cluster has up to %d nodes, and there are so many others. For more, see perilune ring on",
            PL_MEMBERS_MAX);
}

static void add_copying(const struct pl_roster *roster, struct pl_buf *out)
{
    const struct pl_copy_progress *copying = &roster->standing.copying;
    char size[PL_TEXT_SIZE_MAX];

    pl_text_size(size, (double)copying->bytes);
    if (copying->bytes > 0)
        pl_buf_append_format(out, "copies %s from %s: %u %%, %.0f s left", size, leader_name(roster),
                             copying->percent, (double)copying->left_ms / 1000);
    else
        pl_buf_append_format(out, "copies the state of %s: %u %%", leader_name(roster), copying->percent);
}

enum part { PART_LEADS, PART_FOLLOWS, PART_COPIES, PART_LEADERLESS, PARTS };

static enum part part_in(const struct pl_group_view *group, const struct pl_replica_view *own)
{
    if (group->leader == NULL)
        return PART_LEADERLESS;
    return own == group->leader ? PART_LEADS : own->health.is_whole ? PART_FOLLOWS : PART_COPIES;
}

/* "leads g2; follows in g0, g3" */
static void add_groups_part(const struct pl_roster *roster, struct pl_buf *out)
{
    static const char *const words[PARTS] = { "leads", "follows in", "copies", "has no leader in" };
    size_t begun = out->len;
    struct pl_group_view group;

    for (enum part part = 0; part < PARTS; part++) {
        for (uint32_t i = 0, count = 0; i < roster->ring.group_count; i++) {
            if (pl_ring_replica_on(&roster->ring.groups[i], roster->each[0].node) == NULL)
                continue;
            pl_groups_look(roster, roster->ring.groups[i].id, &group);
            if (part_in(&group, pl_groups_replica_on(&group, roster->each)) != part)
                continue;
            if (count++ == 0)
                pl_buf_append_format(out, "%s%s g%u", out->len > begun ? "; " : "", words[part], group.id);
            else
                pl_buf_append_format(out, ", g%u", group.id);
        }
    }
    if (out->len == begun)
        pl_buf_append_format(out, "holds no replica, and sends requests on");
}

void pl_report_part(const struct pl_roster *roster, struct pl_buf *out)
{
    const struct pl_node_standing *standing = &roster->standing;

    if (pl_roster_is_ring(roster) ? !pl_roster_is_member(roster, roster->each)
                                  : standing->members.voter_count == 0) {
        add_waiting(roster, out);
    } else if (pl_groups_are_several(roster)) {
        add_groups_part(roster, out);
    } else if (standing->leader == 0) {
        pl_buf_append_format(out, "nobody leads");
    } else if (pl_roster_is_ring(roster) && standing->replica == 0) {
        pl_buf_append_format(out, "holds no replica, and sends requests to %s", leader_name(roster));
    } else if (!standing->whole) {
        add_copying(roster, out);
    } else if (standing->leader == roster->each[0].node) {
        pl_buf_append_format(out, "leads");
        add_left_out(roster, out);
    } else {
        pl_buf_append_format(out, "follows %s", leader_name(roster));
    }
    if (roster->voters_wanted == 1 && standing->members.voter_count > 1)
        pl_buf_append_format(out, "; --voters 1 is ignored until the other voters have it too");
    if (missing_after(roster, "") != NULL)
        pl_buf_append_format(out, "; ");
    pl_report_missing(roster, out);
}

static uint32_t percent_of(const struct pl_roster *roster, const struct pl_ring_move *move)
{
    const struct pl_board_group *target = pl_board_find(&roster->board, move->to);

    if (move->state == PL_RING_MOVE_GAINED)
        return 100;
    return target != NULL && target->report.move_epoch == move->epoch ? target->move_percent : 0;
}

/* If `step` ends with these words. The planner leaves figures out, because each new text is logged. */
static void add_percent(struct pl_reason *step, const char *words, uint32_t percent)
{
    struct pl_reason said = *step;
    const char *found = strstr(said.text, words);

    if (found != NULL && strcmp(found, words) == 0 && (found == said.text || found[-1] == ' '))
        pl_reason_set(step, 0, "%s: %u %%", said.text, percent);
}

void pl_report_progress(const struct pl_roster *roster, struct pl_reason *step)
{
    const struct pl_ring *ring = &roster->ring;
    struct pl_reason words;

    for (const struct pl_ring_move *move = ring->moves; move < ring->moves + ring->move_count; move++) {
        pl_reason_set(&words, 0, "moving partition %u from g%u to g%u", move->partition, move->from,
                      move->to);
        add_percent(step, words.text, percent_of(roster, move));
    }
    for (const struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++) {
        struct pl_holdings held = pl_groups_held_by(roster, node);

        pl_reason_set(&words, 0, "%s is copying the data", node->name);
        if (held.copies > 0)
            add_percent(step, words.text, held.copied_percent);
    }
}

/* ---- NODES ------------------------------------------------------------------------------------------ */

static bool is_about_to_vote(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    uint32_t voters = 0, ready = 0;

    if (pl_roster_votes(roster, node))
        return false;
    for (const struct pl_roster_node *other = roster->each; other < roster->each + roster->count; other++) {
        voters += pl_roster_votes(roster, other);
        ready +=
            pl_roster_votes(roster, other) || (pl_roster_is_member(roster, other) && pl_roster_is_up(other));
    }
    return (voters < roster->voters_wanted && ready >= roster->voters_wanted) ||
           pl_roster_namesake(roster, node) != 0;
}

static const char *state_in_ring(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    bool is_copying = roster->standing.replica != 0 && !roster->standing.whole;

    if (!node->connected || (!is_copying && pl_health_is_silent(roster, node)))
        return pl_roster_has_state(roster, node, PL_RING_GONE) ? "gone" : "missing";
    if (node->status_ms == 0 || !pl_roster_is_member(roster, node))
        return "joining";
    if (pl_roster_has_state(roster, node, PL_RING_DRAINING))
        return "draining";
    if (pl_groups_are_several(roster) && pl_groups_held_by(roster, node).copies > 0)
        return "copying";
    return node->replica != 0 && !node->status.whole ? "copying" : "up";
}

static const char *state_of(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    if (pl_roster_is_ring(roster))
        return state_in_ring(roster, node);
    /* While this node copies, a status can be held up behind the pages. */
    if (!node->connected || (roster->standing.whole && pl_health_is_silent(roster, node)))
        return "missing";
    if (node->status_ms == 0 || (roster->standing.whole && !pl_roster_is_member(roster, node)))
        return "joining";
    if (!node->status.whole)
        return "copying";
    return is_about_to_vote(roster, node) ? "joining" : "up";
}

static void add_progress(cJSON *row, const struct pl_copy_progress *copying)
{
    pl_json_add_number(row, "copied_percent", copying->percent);
    if (copying->bytes > 0) {
        pl_json_add_number(row, "copy_bytes", copying->bytes);
        pl_json_add_number(row, "copy_left_ms", copying->left_ms);
    }
}

static bool is_spare(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return pl_roster_is_ring(roster) && pl_ring_count_held(&roster->ring, node->node) == 0;
}

/* The log and the copy that these fields tell of are those of group 0. */
static void add_log(cJSON *row, const struct pl_roster *roster, const struct pl_roster_node *node)
{
    const struct pl_status *status = &node->status;
    bool are_several = pl_groups_are_several(roster);

    if (are_several && node->replica == 0)
        return;
    if (!status->whole && !are_several && !is_spare(roster, node))
        add_progress(row, &status->copying);
    if (roster->standing.leader != node->node)
        pl_json_add_number(row, "behind_ms", status->behind_ms);
    pl_json_add_number(row, "applied", status->applied_entry);
}

static void add_lead_wait(cJSON *row, struct pl_lead_wait wait)
{
    if (wait.left_ms == 0)
        return;
    pl_json_add_number(row, "lead_losses", wait.losses);
    pl_json_add_number(row, "lead_wait_ms", wait.left_ms);
}

static void add_status(cJSON *row, const struct pl_roster *roster, const struct pl_roster_node *node,
                       const struct pl_holdings *held)
{
    const struct pl_status *status = &node->status;
    int64_t ahead_ms = node->clock_offset_ms - roster->each[0].clock_offset_ms;

    add_log(row, roster, node);
    if (pl_groups_are_several(roster) && held->copies > 0)
        pl_json_add_number(row, "copied_percent", held->copied_percent);
    pl_json_add_number(row, "disk_free_bytes", status->disk_free_bytes);
    pl_json_add_number(row, "clock_ahead_ms", ahead_ms);
    pl_json_add_if_true(row, "full", status->full || (held->is_unfit && !status->damaged));
    pl_json_add_if_true(row, "lacks_modules", status->lacks_modules || held->lacks_modules);
    pl_json_add_if_true(row, "damaged", status->damaged);
    add_lead_wait(row, pl_lead_losses_find_wait(roster, node->node));
}

static bool add_problem(cJSON *row, const struct pl_roster *roster, const struct pl_roster_node *node)
{
    struct pl_reason problem;
    int rc = pl_groups_are_several(roster) ? pl_groups_check_node(roster, node, &problem) : 0;

    if (rc == 0 && pl_roster_votes(roster, node))
        rc = pl_health_check_voter(roster, node, (struct pl_health_demand){ 0 }, &problem);
    if (rc == 0)
        rc = pl_reach_check(roster, node, &problem);
    if (rc != 0)
        pl_json_add_text(row, "problem", problem.text);
    return rc != 0;
}

/* That a cluster has fewer than three voters is plain from its list, and may be intended. */
static void add_verdict(cJSON *to, const struct pl_roster *roster)
{
    struct pl_reason problem;

    if (roster->standing.members.voter_count >= 3 && pl_groups_check_all(roster, &problem) != 0)
        pl_json_add_text(to, "problem", problem.text);
}

static void add_group_name(cJSON *to, const char *name, uint16_t group)
{
    char text[8];

    snprintf(text, sizeof text, "g%u", group);
    pl_json_add_text(to, name, text);
}

static void add_votes_in(cJSON *row, const struct pl_roster *roster, const struct pl_roster_node *node)
{
    cJSON *names = pl_json_add_array(row, "votes_in");
    struct pl_group_view group;

    for (uint32_t i = 0; i < roster->ring.group_count; i++) {
        if (pl_ring_replica_on(&roster->ring.groups[i], node->node) == NULL)
            continue;
        pl_groups_look(roster, roster->ring.groups[i].id, &group);
        /* Who votes is not known until the group has had a leader since this node's start. */
        if (group.has_data && (pl_groups_replica_on(&group, node)->is_voter || group.voters == 0))
            add_group_name(names, NULL, group.id);
    }
}

static void add_holdings(cJSON *row, const struct pl_roster *roster, const struct pl_roster_node *node,
                         const struct pl_holdings *held)
{
    if (!pl_groups_are_several(roster)) {
        pl_json_add_number(row, "partitions", pl_roster_holds_replica(roster, node) ? roster->partitions : 0);
        pl_json_add_number(row, "leads", roster->standing.leader == node->node ? roster->partitions : 0);
        return;
    }
    pl_json_add_number(row, "partitions", held->partitions);
    pl_json_add_number(row, "leads", held->partitions_led);
    pl_json_add_number(row, "bytes", held->bytes);
    add_votes_in(row, roster, node);
}

/* There is one "leader", that of group 0: it takes the commands that concern the whole cluster. */
static const char *role_of(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    if (roster->standing.leader == node->node)
        return "leader";
    return is_spare(roster, node) ? "spare" : "follower";
}

static void add_node(cJSON *row, const struct pl_roster *roster, const struct pl_roster_node *node)
{
    struct pl_holdings held = { 0 };

    if (pl_groups_are_several(roster))
        held = pl_groups_held_by(roster, node);
    pl_json_add_text(row, "node", node->name);
    pl_json_add_text(row, "zone", node->zone);
    pl_json_add_text(row, "role", role_of(roster, node));
    pl_json_add_bool(row, "votes", pl_roster_votes(roster, node) || held.votes > 0);
    pl_json_add_text(row, "state", state_of(roster, node));
    add_holdings(row, roster, node, &held);
    pl_json_add_text(row, "address", node->clients);
    pl_json_add_text(row, "peer_address", node->address);
    pl_json_add_number(row, "number", node->node);
    pl_json_add_text(row, "release", node->release);
    pl_json_add_if_true(row, "self", node == roster->each);
    if (node->connected && node->status_ms != 0)
        add_status(row, roster, node, &held);
}

/* A problem of no particular node goes into this node's row, so that the list never looks better than the verdict. */
void pl_report_nodes(const struct pl_roster *roster, struct pl_buf *out)
{
    cJSON *all = cJSON_CreateArray(), *own = NULL;
    bool has_problem = false;

    for (const struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++) {
        cJSON *row;

        if (is_removed(roster, node))
            continue;
        row = pl_json_add_object(all, NULL);
        own = node == roster->each ? row : own;
        add_node(row, roster, node);
        has_problem = add_problem(row, roster, node) || has_problem;
    }
    if (!has_problem)
        add_verdict(own, roster);
    pl_json_print_and_delete(all, out);
}

/* ---- RING ------------------------------------------------------------------------------------------- */

static void add_names(cJSON *ring, const char *name, const struct pl_roster *roster,
                      bool (*belongs)(const struct pl_roster *roster, const struct pl_roster_node *node))
{
    cJSON *names = pl_json_add_array(ring, name);

    for (uint32_t i = 0; i < roster->count; i++)
        if (belongs(roster, &roster->each[i]))
            pl_json_add_text(names, NULL, roster->each[i].name);
}

static bool is_prepared(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return node->status.has_ring && pl_roster_is_member(roster, node);
}

static bool is_present(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return pl_roster_is_member(roster, node) && !pl_roster_has_state(roster, node, PL_RING_GONE);
}

static void add_members(cJSON *row, const struct pl_group_view *group)
{
    cJSON *followers, *missing = NULL;

    add_group_name(row, "group", group->id);
    if (group->leader != NULL)
        pl_json_add_text(row, "leader", group->leader->node->name);
    followers = pl_json_add_array(row, "followers");
    for (const struct pl_replica_view *at = group->replicas; at < group->replicas + group->count; at++) {
        if (at != group->leader)
            pl_json_add_text(followers, NULL, at->node->name);
        if (!at->is_up && missing == NULL)
            missing = pl_json_add_array(row, "missing");
        if (!at->is_up)
            pl_json_add_text(missing, NULL, at->node->name);
    }
}

static void add_partitions(cJSON *row, const struct pl_ring *ring, uint16_t group)
{
    cJSON *numbers = pl_json_add_array(row, "partitions");

    for (uint32_t p = 0; p < ring->partition_count; p++)
        if (ring->owners[p].group == group)
            pl_json_add_number(numbers, NULL, p);
}

static void add_groups(cJSON *ring, const struct pl_roster *roster)
{
    cJSON *all = pl_json_add_array(ring, "groups");

    for (uint32_t i = 0; i < roster->ring.group_count; i++) {
        cJSON *row = pl_json_add_object(all, NULL);
        struct pl_group_view group;

        pl_groups_look(roster, roster->ring.groups[i].id, &group);
        add_members(row, &group);
        add_partitions(row, &roster->ring, group.id);
        pl_json_add_number(row, "bytes", group.bytes);
        pl_json_add_number(row, "writes_per_second", group.writes_per_second);
        pl_json_add_if_true(row, "dissolving", roster->ring.groups[i].is_dissolving);
    }
}

static void add_hot(cJSON *ring, const struct pl_roster *roster)
{
    cJSON *all = pl_json_add_array(ring, "hot");

    for (uint16_t p = 0; p < (uint16_t)roster->ring.partition_count; p++) {
        const struct pl_ring_owner *owner = &roster->ring.owners[p];
        const struct pl_board_group *heard = pl_board_find(&roster->board, owner->group);
        cJSON *row;

        if (!owner->is_hot)
            continue;
        row = pl_json_add_object(all, NULL);
        pl_json_add_number(row, "partition", p);
        add_group_name(row, "group", owner->group);
        if (heard != NULL && heard->usage.is_measured)
            pl_json_add_number(row, "writes_per_second", pl_usage_of(&heard->usage, p, PL_USAGE_WRITES));
    }
}

static void add_moves(cJSON *ring, const struct pl_roster *roster)
{
    cJSON *all = pl_json_add_array(ring, "moves");

    for (uint32_t i = 0; i < roster->ring.move_count; i++) {
        const struct pl_ring_move *move = &roster->ring.moves[i];
        cJSON *row = pl_json_add_object(all, NULL);

        pl_json_add_number(row, "partition", move->partition);
        add_group_name(row, "from", move->from);
        add_group_name(row, "to", move->to);
        pl_json_add_number(row, "percent", percent_of(roster, move));
        pl_json_add_if_true(row, "cancelled", move->state == PL_RING_MOVE_CANCELLED);
    }
}

/* The planner has nothing to say yet about a node that has just come, or that lacks the newest metadata. */
static void wait_for_nodes(const struct pl_roster *roster, struct pl_planner_step *step)
{
    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++) {
        const struct pl_status *status = &node->status;

        if (!node->connected)
            continue;
        if (!pl_roster_is_member(roster, node)) {
            if (pl_roster_is_welcome(roster, node) &&
                (status->ring.version == 0 || status->ring.wants_to_join))
                step->action = pl_reason_set(&step->text, PL_PLAN_WAIT, "%s is joining", node->name);
        } else if (status->ring.version < roster->ring.version && !status->full && !status->damaged &&
                   !pl_health_is_silent(roster, node)) {
            step->action = pl_reason_set(&step->text, PL_PLAN_WAIT,
                                         "%s has not stored the newest placement yet", node->name);
        }
    }
}

/* Other nodes get the metadata from this one's directory, so no step that the planner names can be done. */
static void wait_for_own_disk(const struct pl_roster *roster, struct pl_planner_step *step)
{
    const struct pl_roster_node *self = roster->each;

    if (!self->status.ring.cannot_place || self->status.ring.version >= roster->ring.version)
        return;
    step->is_stuck = true;
    step->action = pl_reason_set(
        &step->text, PL_PLAN_WAIT,
        "%s leads g0, and cannot store the newest placement: free space on its disk, or repair it",
        self->name);
}

/* A full disk can hold up any step, such as a copy or a change of voters, while the planner sees only that the step is not done. */
static void mention_full_disks(const struct pl_roster *roster, struct pl_reason *text)
{
    for (const struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++) {
        struct pl_reason before = *text;

        if (node->status.full && pl_health_is_heard(roster, node))
            pl_reason_set(text, 0, "%s; %s is out of disk space or memory", before.text, node->name);
    }
}

static void add_plan(cJSON *ring, const struct pl_roster *roster, const struct pl_planner_view *view)
{
    struct pl_ring next = roster->ring;
    struct pl_planner_step step;
    struct pl_reason problem;

    pl_planner_next(&next, view, &step);
    if (step.action == PL_PLAN_NOTHING)
        wait_for_nodes(roster, &step);
    wait_for_own_disk(roster, &step);
    pl_report_progress(roster, &step.text);
    if (step.action != PL_PLAN_NOTHING && !step.is_stuck)
        mention_full_disks(roster, &step.text);
    pl_json_add_number(ring, "moves_left", pl_planner_moves_left(&roster->ring, view));
    pl_json_add_bool(ring, "balanced", step.action == PL_PLAN_NOTHING);
    if (step.action != PL_PLAN_NOTHING)
        pl_json_add_text(ring, "step", step.text.text);
    pl_json_add_if_true(ring, "stuck", step.is_stuck);
    if (!pl_groups_are_several(roster))
        add_verdict(ring, roster);
    else if (pl_groups_check_all(roster, &problem) != 0)
        pl_json_add_text(ring, "problem", problem.text);
}

static void add_no_plan(cJSON *ring, const struct pl_roster *roster)
{
    struct pl_buf text = { 0 };

    pl_buf_append_format(&text, "g0, which plans the ring, has no leader that answers%s",
                         missing_after(roster, "") != NULL ? ": " : "");
    pl_report_missing(roster, &text);
    if (pl_buf_status(&text) != 0)
        pl_json_fail(ring);
    pl_json_add_number(ring, "moves_left", roster->ring.move_count);
    pl_json_add_bool(ring, "balanced", false);
    pl_json_add_bytes(ring, "step", pl_buf_view(&text));
    pl_json_add_if_true(ring, "stuck", pl_ring_view_is_isolated(roster));
    pl_json_add_bool(ring, "unconfirmed", true);
    pl_buf_deinit(&text);
}

static bool holds_any(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return pl_ring_count_held(&roster->ring, node->node) > 0;
}

static bool leads_busy_group(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return node->status.ring.leads_busy_group && pl_health_is_heard(roster, node);
}

static void add_ring(cJSON *ring, const struct pl_roster *roster, const struct pl_planner_view *view)
{
    pl_json_add_number(ring, "version", roster->ring.version);
    add_names(ring, "holders", roster, holds_any);
    add_groups(ring, roster);
    add_hot(ring, roster);
    add_names(ring, "busy", roster, leads_busy_group);
    add_moves(ring, roster);
    pl_json_add_bool(ring, "paused", roster->ring.is_paused);
    if (roster->ring.groups_wanted != 0)
        pl_json_add_number(ring, "groups_wanted", roster->ring.groups_wanted);
    if (view != NULL)
        add_plan(ring, roster, view);
    else
        add_no_plan(ring, roster);
}

/* `replicas`, `voters` and `leader` are those of group 0. */
void pl_report_ring(const struct pl_roster *roster, const struct pl_planner_view *view, struct pl_buf *out)
{
    const struct pl_members *members = &roster->standing.members;
    const struct pl_roster_node *leader = pl_roster_find(roster, roster->standing.leader);
    cJSON *ring = cJSON_CreateObject();

    pl_json_add_number(ring, "partitions", roster->partitions);
    add_names(ring, "nodes", roster, is_present);
    pl_json_add_number(ring, "replicas", members->voter_count + members->learner_count);
    add_names(ring, "voters", roster, pl_roster_votes);
    if (leader != NULL)
        pl_json_add_text(ring, "leader", leader->name);
    if (pl_roster_is_ring(roster))
        add_ring(ring, roster, view);
    else if (roster->each[0].status.has_ring)
        add_names(ring, "prepared", roster, is_prepared);
    pl_json_print_and_delete(ring, out);
}

void pl_report_where(const struct pl_roster *roster, uint16_t partition, struct pl_buf *out)
{
    const struct pl_ring_move *move;
    cJSON *where = cJSON_CreateObject();
    struct pl_group_view group;

    pl_json_add_number(where, "partition", partition);
    if (pl_roster_is_ring(roster)) {
        pl_groups_look(roster, roster->ring.owners[partition].group, &group);
        move = pl_ring_move_of(&roster->ring, group.id);
        add_members(where, &group);
        if (move != NULL && move->partition == partition && move->state == PL_RING_MOVE_BEGUN)
            add_group_name(where, "moving_to", move->to);
    }
    pl_json_print_and_delete(where, out);
}
