/* SPDX-License-Identifier: MIT */
#include "daemon/membership/command.h"

#include "base/text.h"
#include "daemon/membership/groups.h"
#include "daemon/membership/health.h"
#include "daemon/membership/reach.h"
#include "daemon/membership/report.h"
#include "daemon/membership/ring_view.h"
#include "model/matched_words.h"
#include "node/probe.h"
#include "protocol/line/line_reply.h"

#include <unistd.h>

enum {
    COMMAND_MS = 15000,
    STEP_MS = 5,
    TRANSIT_MS = 250,   /* a status that arrives this soon after a command may have been sent before it */
    ASK_MS = 250,       /* between two questions to a node that has not answered */
    ANSWER_MS = 1500,   /* then it counts as missing, as after so long without a status */
    PROBE_MS = 1000,    /* between two requests for a new entry in every group */
    EVIDENCE_MS = 4000, /* for those entries. `node wait` gives its last attempt 5 s */
    LOOK_MS = 2000,     /* then RING is answered without the planner */
    ATTEMPT_MS = 1000,  /* between two offers of the lead: writes wait during each */
};

struct command {
    struct pl_neighbours *neighbours;
    struct pl_roster roster; /* as of the last step */
    uint64_t began_ms;
    uint64_t ask_ms; /* when the next question is due */
    bool asks_links; /* with each question */
    struct pl_reason *why;
};

static uint64_t now_ms(const struct command *command)
{
    return pl_clocks_now_ms(&command->neighbours->clocks);
}

static bool leads(const struct command *command)
{
    return command->roster.standing.leader == command->roster.each[0].node;
}

static void look(struct command *command)
{
    pl_neighbours_look(command->neighbours, &command->roster);
}

static void look_again(struct command *command)
{
    usleep(STEP_MS * 1000);
    look(command);
}

/* Wait a moment, and look again. */
static int step(struct command *command)
{
    if (now_ms(command) - command->began_ms >= COMMAND_MS)
        return pl_reason_set(command->why, PL_EUNSURE,
                             "it was not done within %d s, and may still happen: see perilune node list",
                             COMMAND_MS / 1000);
    look_again(command);
    return 0;
}

/* A status may have been sent before the command, by a node that has died since. */
static bool has_answered(const struct command *command, const struct pl_roster_node *node)
{
    return pl_roll_call_has_answered(node, command->began_ms);
}

static bool have_all_answered(const struct command *command)
{
    const struct pl_roster *roster = &command->roster;

    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (pl_health_is_heard(roster, node) && !has_answered(command, node))
            return false;
    return true;
}

static void ask_links(struct command *command)
{
    struct pl_neighbours *neighbours = command->neighbours;

    pthread_mutex_lock(&neighbours->lock);
    pl_reach_want_tests(&neighbours->roster, command->began_ms);
    pthread_mutex_unlock(&neighbours->lock);
    pl_roll_call_ask_links(&command->roster, neighbours->peers, command->began_ms);
}

static void ask_unanswered(struct command *command)
{
    if (now_ms(command) < command->ask_ms)
        return;
    command->ask_ms = now_ms(command) + ASK_MS;
    if (command->asks_links)
        ask_links(command);
    pl_roll_call_ask(&command->roster, command->neighbours->peers, PL_ROLL_CALL_QUESTION, command->began_ms);
}

static void await_answers(struct command *command)
{
    for (look(command); !have_all_answered(command) && now_ms(command) - command->began_ms < ANSWER_MS;
         look_again(command))
        ask_unanswered(command);
}

/* Make those that have not answered look silent, until the next look. */
static void distrust_unanswered(struct command *command)
{
    struct pl_roster *roster = &command->roster;

    for (struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (node->status_ms != 0 && !has_answered(command, node))
            node->status_ms = 1;
}

/* A machine that has vanished counts as connected for some seconds, so each must have answered since the command came. */
static bool is_current(const struct command *command)
{
    const struct pl_roster *roster = &command->roster;

    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (node->connected ? !has_answered(command, node) : node->status_ms != 0)
            return false;
    return roster->standing.members.old_voter_count == 0 && roster->board_ms >= command->began_ms;
}

static int begin(struct command *command)
{
    int rc = 0;

    command->began_ms = now_ms(command);
    pl_neighbours_look(command->neighbours, &command->roster);
    while (rc == 0 && leads(command) && !is_current(command)) {
        ask_unanswered(command);
        rc = step(command);
    }
    return leads(command) ? rc : PL_ENOTLEADER;
}

/* While a node takes the place of a missing one, both have the name: `connected` says which is meant then. */
static const struct pl_roster_node *find_member(const struct pl_roster *roster, struct pl_bytes name,
                                                bool connected)
{
    const struct pl_roster_node *found = NULL;

    for (const struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++)
        if (pl_bytes_equal(name, pl_str(node->name)) && pl_roster_is_member(roster, node) &&
            (found == NULL || node->connected == connected))
            found = node;
    return found;
}

static int no_such_member(struct pl_bytes name, struct pl_reason *why)
{
    return pl_reason_set(why, PL_ENOTFOUND, "no member of the cluster is called %.*s: see perilune node list",
                         (int)pl_bytes_shortened(name, PL_DATADIR_NAME_MAX).len, name.data);
}

/* ---- the planner ------------------------------------------------------------------------------------ */

/* Asks again while the answer is PL_EINUSE: an earlier step is not through yet. */
static int ask_planner(struct command *command, struct pl_ring_request *request, uint64_t limit_ms)
{
    for (;;) {
        int rc;

        pl_ring_view_plan(&command->roster, &request->view);
        rc = pl_node_ask_planner(command->neighbours->node, request, command->why);
        if (rc != PL_EINUSE || now_ms(command) - command->began_ms >= limit_ms)
            return rc;
        look_again(command);
    }
}

static int obey(struct command *command, struct pl_planner_order order)
{
    struct pl_ring_request request = { .kind = PL_RING_ORDER, .order = order };
    int rc = ask_planner(command, &request, COMMAND_MS);
    struct pl_reason obstacle = *command->why;

    if (rc == PL_EINUSE)
        return pl_reason_set(command->why, rc, "nothing was done within %d s, so try again: %s",
                             COMMAND_MS / 1000,
                             obstacle.text[0] != '\0' ? obstacle.text : "the ring is being changed");
    while (rc == 0 && command->roster.ring.version < request.ring.version)
        rc = step(command);
    /* Another leader may have made that version. Orders can be repeated. */
    return rc == 0 && !leads(command) && order.kind != PL_PLANNER_LEAD ? PL_ENOTLEADER : rc;
}

/* ---- NODE LEAD -------------------------------------------------------------------------------------- */

/* Until another node leads, which need not be `to`. */
static int hand_over(struct command *command, const struct pl_roster_node *to)
{
    uint16_t node = to->node;
    uint64_t due_ms = 0;
    int rc = 0;

    pl_log(command->neighbours->options->logger, PL_LOG_INFO, "handing over the lead", "to %s, on request",
           to->name);
    while (rc == 0 && (leads(command) || command->roster.standing.leader == 0)) {
        if (now_ms(command) >= due_ms) {
            pl_node_give_lead(command->neighbours->node, node);
            due_ms = now_ms(command) + ATTEMPT_MS;
        }
        rc = step(command);
    }
    return rc == 0 && command->roster.standing.leader != node ? PL_ENOTLEADER : rc;
}

/* 1: it leads all groups in which it keeps a vote. 0: not yet. */
static int check_leads(const struct pl_roster *roster, uint16_t number, struct pl_reason *why)
{
    const struct pl_roster_node *node = pl_roster_find(roster, number);
    struct pl_group_view group;
    bool leads_all = true;

    for (uint32_t i = 0; i < roster->ring.group_count; i++) {
        const struct pl_replica_view *replica;
        const char *problem;

        pl_groups_look(roster, roster->ring.groups[i].id, &group);
        replica = pl_groups_replica_on(&group, node);
        if (replica == NULL || !replica->is_voter || replica->is_leaving)
            continue;
        problem = pl_groups_find_problem(roster, replica);
        if (problem != NULL)
            return pl_reason_set(why, PL_EINVALID,
                                 "%s cannot lead, because it %s: name a node that is up and votes",
                                 node->name, problem);
        leads_all = leads_all && replica == group.leader;
    }
    return leads_all;
}

/* Each group's leader hands over when it sees the order. This node may be one of them, and still hears the result. */
static int lead_groups(struct command *command, uint16_t number)
{
    int rc = check_leads(&command->roster, number, command->why);

    if (rc >= 0)
        rc = obey(command, (struct pl_planner_order){ .kind = PL_PLANNER_LEAD, .node = number });
    while (rc == 0 && (rc = check_leads(&command->roster, number, command->why)) == 0)
        rc = step(command);
    return rc > 0 ? 0 : rc;
}

static int run_lead(struct pl_neighbours *neighbours, struct pl_bytes name, struct pl_reason *why)
{
    struct command command = { .neighbours = neighbours, .why = why };
    const struct pl_roster_node *node;
    const char *why_not;
    int rc = begin(&command);

    if (rc != 0)
        return rc;
    node = find_member(&command.roster, name, true);
    if (node == NULL)
        return no_such_member(name, why);
    if (pl_groups_are_several(&command.roster))
        return lead_groups(&command, node->node);
    if (node == command.roster.each)
        return 0;
    why_not = pl_roster_why_not_leader(&command.roster, node);
    if (why_not != NULL)
        return pl_reason_set(why, PL_EINVALID,
                             "%s cannot lead, because it %s: name a node that is up and votes", node->name,
                             why_not);
    return hand_over(&command, node);
}

/* ---- NODE REMOVE ------------------------------------------------------------------------------------ */

/* Two voters are left of three, and each write needs both. */
static int check_removal(const struct pl_roster *roster, const struct pl_roster_node *node,
                         struct pl_reason *why)
{
    if (!pl_roster_votes(roster, node))
        return 0;
    if (roster->standing.members.voter_count == 1)
        return pl_reason_set(why, PL_EINVALID,
                             "%s has the only vote: it can be removed once three nodes vote", node->name);
    if (roster->standing.members.voter_count == 2)
        return pl_reason_set(why, PL_EINVALID,
                             "without %s a write would be on one disk only: let another node join first, or "
                             "start the nodes with --voters 1",
                             node->name);
    for (const struct pl_roster_node *other = roster->each; other < roster->each + roster->count; other++)
        if (other != node && pl_roster_votes(roster, other) && !pl_roster_is_up(other))
            return pl_reason_set(
                why, PL_EINVALID,
                "without %s no majority would be up, because %s %s: wait for that node, or replace it first",
                node->name, other->name, pl_roster_why_not_leader(roster, other));
    return 0;
}

static int remove_self(struct command *command)
{
    const struct pl_roster_node *heir = pl_roster_heir(&command->roster);
    int rc;

    if (heir == NULL)
        return pl_reason_set(command->why, PL_EINVALID,
                             "%s leads, and no other node can: perilune node list shows why",
                             command->roster.each[0].name);
    rc = hand_over(command, heir);
    return rc != 0 ? rc : PL_ENOTLEADER;
}

/* Judged anew at each step until the change is in the log: another one may come first. */
static int begin_removal(struct command *command, uint16_t number)
{
    const struct pl_roster *roster = &command->roster;
    int rc = 0;

    while (rc == 0 && pl_members_has(&roster->standing.members, number)) {
        const struct pl_roster_node *node = pl_roster_find(roster, number);

        rc = leads(command) && !pl_roster_is_ring(roster) ? check_removal(roster, node, command->why)
                                                          : PL_ENOTLEADER;
        if (rc != 0)
            return rc;
        if (node == roster->each)
            return remove_self(command);
        if (pl_node_remove_member(command->neighbours->node, &roster->standing.members, number))
            return 0;
        rc = step(command);
    }
    return rc;
}

static int report_drain(struct command *command, uint16_t number)
{
    const struct pl_roster_node *node = pl_roster_find(&command->roster, number);
    struct pl_holdings held = pl_groups_held_by(&command->roster, node);
    struct pl_planner_step last = pl_node_last_step(command->neighbours->node);
    char size[PL_TEXT_SIZE_MAX];

    pl_text_size(size, (double)held.bytes);
    pl_report_progress(&command->roster, &last.text);
    return pl_reason_set(command->why, PL_EUNSURE,
                         PL_WORDS_DRAINING "%s, which holds %u of %u partitions in %s: %s", node->name,
                         held.partitions, command->roster.partitions, size, last.text.text);
}

/* The planner refuses a repeated order while the drain is blocked, but the drain is not cancelled by that. */
static int report_obstacle(struct command *command, struct pl_ring_request *request)
{
    int rc = ask_planner(command, request, 0);
    struct pl_reason obstacle = *command->why;
    const struct pl_roster_node *node = pl_roster_find(&command->roster, request->order.node);

    if (rc != PL_EINVALID)
        return report_drain(command, node->node);
    return pl_reason_set(command->why, rc, "the drain of %s continues, but has to wait: %s", node->name,
                         obstacle.text);
}

static bool is_draining(const struct pl_roster *roster, uint16_t number)
{
    return pl_roster_has_state(roster, &(struct pl_roster_node){ .node = number }, PL_RING_DRAINING);
}

static int drain(struct command *command, uint16_t number)
{
    struct pl_ring_request request = { .kind = PL_RING_ORDER,
                                       .order = { .kind = PL_PLANNER_DRAIN, .node = number } };
    const struct pl_roster *roster = &command->roster;
    bool is_blocked;
    int rc;

    /* With several groups, a lead that is handed over before the drain has begun comes back at once. */
    if (number == roster->each[0].node && !pl_groups_are_several(roster)) {
        pl_ring_view_plan(roster, &request.view);
        request.ring = roster->ring;
        rc = pl_planner_obey(&request.ring, &request.order, &request.view, command->why);
        return rc < 0 ? rc : remove_self(command);
    }
    rc = obey(command, request.order);
    is_blocked = rc == PL_EINVALID && is_draining(roster, number);
    if (is_blocked)
        rc = 0;
    while (rc == 0 && pl_ring_find_node(&roster->ring, number) != NULL) {
        rc = leads(command) ? step(command) : PL_ENOTLEADER;
        if (rc == PL_EUNSURE)
            return is_blocked ? report_obstacle(command, &request) : report_drain(command, number);
    }
    return rc;
}

static int remove_member(struct command *command, uint16_t number)
{
    int rc = begin_removal(command, number);

    while (rc == 0 && pl_members_has(&command->roster.standing.members, number))
        rc = step(command);
    return rc;
}

static int run_remove(struct pl_neighbours *neighbours, struct pl_bytes name, struct pl_reason *why)
{
    struct command command = { .neighbours = neighbours, .why = why };
    const struct pl_roster_node *node;
    int rc = begin(&command);

    if (rc != 0)
        return rc;
    node = find_member(&command.roster, name, false);
    if (node == NULL)
        return no_such_member(name, why);
    rc = pl_roster_is_ring(&command.roster) ? drain(&command, node->node)
                                            : remove_member(&command, node->node);
    if (rc == 0)
        pl_log(neighbours->options->logger, PL_LOG_INFO, "removed a node", "%.*s", (int)name.len, name.data);
    return rc;
}

/* ---- NODE LIST --------------------------------------------------------------------------------------- */

static int run_list(struct pl_neighbours *neighbours, struct pl_buf *answer)
{
    struct command command = { .neighbours = neighbours };

    command.began_ms = now_ms(&command);
    await_answers(&command);
    distrust_unanswered(&command);
    pl_report_nodes(&command.roster, answer);
    return 0;
}

/* ---- NODE CHECK -------------------------------------------------------------------------------------- */

static int check_now(struct command *command)
{
    return leads(command) ? pl_groups_check_all(&command->roster, command->why) : PL_ENOTLEADER;
}

/* Ask the other nodes again and again, because a question can be lost, and a leader can be too busy for a new entry. */
static void probe_groups(struct command *command, uint64_t *due_ms)
{
    if (now_ms(command) < *due_ms)
        return;
    *due_ms = now_ms(command) + PROBE_MS;
    pl_roll_call_ask(&command->roster, command->neighbours->peers, PL_ROLL_CALL_PROBE, UINT64_MAX);
    pl_node_probe_groups(command->neighbours->node);
}

/* Until the roster shows how far each group's log had come when the command began. */
static int await_positions(struct command *command)
{
    int rc = check_now(command);

    while (rc == 0 && pl_groups_are_several(&command->roster) &&
           (!have_all_answered(command) || command->roster.board_ms < command->began_ms)) {
        ask_unanswered(command);
        rc = step(command);
        if (rc == 0)
            rc = check_now(command);
    }
    return rc;
}

static int check_evidence(const struct command *command, const struct pl_roster *before, uint64_t since_ms,
                          struct pl_reason *why)
{
    int rc = pl_groups_check(&command->roster, before, since_ms, why);

    return rc != 0 ? rc : pl_reach_check_proofs(&command->roster, command->began_ms, why);
}

/* A disk or link may have failed a moment ago. So every voter must store a new log entry, and every node must test its links. */
static int run_check(struct pl_neighbours *neighbours, struct pl_reason *why)
{
    struct command command = { .neighbours = neighbours, .why = why, .asks_links = true };
    const struct pl_roster *roster = &command.roster;
    struct pl_roster before;
    struct pl_health_demand demand;
    uint64_t due_ms = 0;
    bool probed = false;
    int rc;

    command.began_ms = now_ms(&command);
    look(&command);
    rc = await_positions(&command);
    before = *roster;
    demand = (struct pl_health_demand){ .since_ms = command.began_ms + TRANSIT_MS,
                                        .entry = roster->standing.last_entry + 1 };
    for (; rc == 0 && (rc = check_now(&command)) == 0; rc = step(&command)) {
        if (probed && pl_health_check(roster, demand, NULL) == 0) {
            if (check_evidence(&command, &before, demand.since_ms, NULL) == 0)
                return 0;
            if (now_ms(&command) - command.began_ms >= EVIDENCE_MS + roster->link_slack_ms)
                return check_evidence(&command, &before, demand.since_ms, why);
        }
        ask_unanswered(&command);
        probed = probed || pl_node_probe_members(neighbours->node);
        if (pl_groups_are_several(roster))
            probe_groups(&command, &due_ms);
    }
    return rc;
}

/* ---- RING ON ------------------------------------------------------------------------------------------ */

static int check_members(struct command *command)
{
    return pl_neighbours_check_features(command->neighbours, command->neighbours->peers,
                                        &command->roster.standing.members, PL_FEATURE_RING, command->why);
}

/* True if all members have the feature, and at least this version of the metadata. */
static bool have_all(const struct pl_roster *roster, uint64_t version)
{
    for (const struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++)
        if (pl_roster_is_member(roster, node) && (node->connected || version == 0) &&
            (!node->status.has_ring || node->status.ring.version < version))
            return false;
    return true;
}

static int prepare_members(struct command *command)
{
    int rc = pl_node_prepare_ring(command->neighbours->node, command->why);

    while (rc == 0 && !have_all(&command->roster, 0)) {
        rc = step(command);
        if (rc == 0)
            rc = leads(command) ? check_members(command) : PL_ENOTLEADER;
    }
    return rc;
}

static int run_ring_on(struct pl_neighbours *neighbours, struct pl_reason *why)
{
    struct command command = { .neighbours = neighbours, .why = why };
    struct pl_ring_request request = { .kind = PL_RING_FOUND };
    int rc = begin(&command);

    if (pl_roster_is_ring(&command.roster))
        return 0;
    if (rc == 0)
        rc = check_members(&command);
    if (rc != 0)
        return rc;
    rc = prepare_members(&command);
    if (rc == 0)
        rc = ask_planner(&command, &request, COMMAND_MS);
    while (rc == 0 && !have_all(&command.roster, 1))
        rc = leads(&command) ? step(&command) : PL_ENOTLEADER;
    if (rc == PL_EUNSURE || rc == PL_EINUSE)
        return pl_reason_set(why, PL_EUNSURE,
                             "the ring is not on after %d s: see perilune ring, and repeat the command",
                             COMMAND_MS / 1000);
    return rc;
}

/* ---- the rest of RING ----------------------------------------------------------------------------------- */

static int run_order(struct pl_neighbours *neighbours, struct pl_planner_order order, struct pl_reason *why)
{
    struct command command = { .neighbours = neighbours, .why = why };

    command.began_ms = now_ms(&command);
    look(&command);
    if (!pl_roster_is_ring(&command.roster))
        return pl_reason_set(why, PL_EINVALID, "the ring is off: see perilune ring on");
    return leads(&command) ? obey(&command, order) : PL_ENOTLEADER;
}

/* The roster learns of a new link only with the next tick. */
static void note_newcomers(struct command *command)
{
    struct pl_peer_status links[PL_PEERS_MAX];
    uint32_t count = pl_peers_list(command->neighbours->peers, links);

    for (const struct pl_peer_status *link = links; link < links + count; link++) {
        struct pl_roster_node *node =
            link->connected ? pl_roster_find_or_add(&command->roster, link->hello.node) : NULL;

        if (node != NULL && !pl_roster_is_member(&command->roster, node)) {
            node->connected = true;
            pl_text_fill(node->name, sizeof node->name, link->hello.name);
        }
    }
}

/* Only the meta group's leader knows what the planner does. One that is silent is not waited for. */
static int run_question(struct pl_neighbours *neighbours, const struct pl_node_command *what,
                        struct pl_buf *answer)
{
    struct command command = { .neighbours = neighbours };
    struct pl_ring_request request = { .kind = PL_RING_LOOK };
    const struct pl_roster_node *leader;
    bool is_confirmed;

    command.began_ms = now_ms(&command);
    look(&command);
    leader = pl_roster_find(&command.roster, command.roster.standing.leader);
    if (what->kind == PL_NODE_RING_SHOW && leader != NULL && !leads(&command) &&
        pl_health_is_heard(&command.roster, leader))
        return PL_ENOTLEADER;
    is_confirmed = pl_roster_is_ring(&command.roster) && leads(&command) &&
                   ask_planner(&command, &request, LOOK_MS) == 0;
    if (is_confirmed) {
        pl_roster_set_ring(&command.roster, &request.ring);
        command.roster.board = request.view.board;
        note_newcomers(&command);
    }
    if (what->kind == PL_NODE_RING_WHERE)
        pl_report_where(&command.roster, what->order.partition, answer);
    else
        pl_report_ring(&command.roster, is_confirmed ? &request.view : NULL, answer);
    return 0;
}

int pl_command_run(struct pl_neighbours *neighbours, const struct pl_node_command *what,
                   struct pl_buf *answer, struct pl_reason *why)
{
    switch (what->kind) {
    case PL_NODE_LEAD:
        return run_lead(neighbours, what->name, why);
    case PL_NODE_REMOVE:
        return run_remove(neighbours, what->name, why);
    case PL_NODE_LIST:
        return run_list(neighbours, answer);
    case PL_NODE_CHECK:
        return run_check(neighbours, why);
    case PL_NODE_RING_ON:
        return run_ring_on(neighbours, why);
    case PL_NODE_RING_ORDER:
        return run_order(neighbours, what->order, why);
    case PL_NODE_RING_SHOW:
    case PL_NODE_RING_WHERE:
        break;
    }
    return run_question(neighbours, what, answer);
}
