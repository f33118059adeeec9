/* SPDX-License-Identifier: MIT */
/*
 * Which groups there are, and their homes. Each node has a quota of groups. A group beyond its home's quota goes to a node
 * that lacks one, which moves no partition. Otherwise it is dissolved. What is still lacking then is founded.
 */
#include "storage/ring/plan.h"

/* By node, in the order of the metadata. */
struct homes {
    uint32_t present[PL_RING_SLOTS]; /* groups that are not dissolving */
    uint32_t quota[PL_RING_SLOTS];   /* counts down as groups get their homes */
    bool is_heir[PL_RING_SLOTS];     /* it votes in a group that has lost its home */
    uint32_t total;
    bool is_settled[PL_RING_GROUPS_MAX]; /* by group */
    uint16_t meta_home;
    struct pl_plan_group meta;
};

static uint32_t least(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

/* ---- how many ----------------------------------------------------------------------------------------- */

static bool has_lost_its_groups(const struct pl_ring *ring, uint16_t node)
{
    bool has_lost = false;

    for (const struct pl_ring_group *group = ring->groups; group < ring->groups + ring->group_count;
         group++) {
        if (group->home == node && !group->is_dissolving)
            return false;
        has_lost = has_lost || group->home == node;
    }
    return has_lost;
}

/* Like a repair, dissolving a missing node's groups does not pause once it has begun. */
static bool counts(const struct pl_ring_plan *plan, const struct pl_plan_node *node)
{
    if (node->listed->state != PL_RING_ACTIVE ||
        (pl_plan_is_overdue(plan, node) && !pl_plan_is_repair_paused(plan)))
        return false;
    return node->now->is_up || !has_lost_its_groups(plan->ring, node->listed->id);
}

uint32_t pl_plan_count_staying(const struct pl_ring_plan *plan)
{
    uint32_t staying = 0;

    for (uint32_t i = 0; i < plan->ring->group_count; i++)
        staying += !plan->ring->groups[i].is_dissolving;
    return staying;
}

/* With more nodes than replicas, a quarter of each node stays free, so that replicas can be placed and moved. */
uint32_t pl_plan_groups_max(const struct pl_ring_plan *plan)
{
    uint32_t held = plan->active * (PL_RING_HELD_MAX * 3 / 4) / PL_PLAN_REPLICAS;

    return least(least(plan->ring->partition_count, PL_RING_GROUPS_MAX),
                 held > PL_RING_HELD_MAX ? held : PL_RING_HELD_MAX);
}

/* One replica on each node makes the largest log entries. Existing groups are kept, so that an upgrade moves no data. */
static uint32_t default_groups(const struct pl_ring_plan *plan, uint32_t most)
{
    uint32_t kept = least(pl_plan_count_staying(plan), most);

    return kept > most / PL_PLAN_REPLICAS ? kept : most / PL_PLAN_REPLICAS;
}

/* The first spread needs a fourth node that works: one that joins beside a lost node only takes its place. */
uint32_t pl_plan_groups_wanted(const struct pl_ring_plan *plan)
{
    uint32_t nodes = 0, sum = 0;
    bool is_set = false, is_asked_for = false;

    if (plan->ring->groups_wanted != 0)
        return least(plan->ring->groups_wanted, pl_plan_groups_max(plan));
    for (const struct pl_plan_node *node = plan->nodes; node < plan->nodes + plan->ring->node_count; node++) {
        if (!counts(plan, node))
            continue;
        nodes += plan->ring->group_count > 1 || (node->held > 0 && node->now->is_up) ||
                 pl_plan_can_take_replica(node, 0);
        sum += node->listed->groups;
        is_set = is_set || node->listed->has_set_groups;
        is_asked_for = is_asked_for || (node->listed->has_set_groups && node->listed->groups > 0);
    }
    if (sum == 0 || (nodes <= PL_PLAN_REPLICAS && !is_set))
        return 1;
    return least(is_asked_for ? sum : default_groups(plan, sum), pl_plan_groups_max(plan));
}

/* ---- quotas ------------------------------------------------------------------------------------------- */

static bool is_voter(const struct pl_plan_group *group, const struct pl_plan_node *node)
{
    const struct pl_plan_replica *replica = pl_plan_replica_on(group, node->listed->id);

    return replica != NULL && replica->is_voter;
}

/* Of two nodes with equal claims, the one that has the group already keeps it. A new group starts on a spare, so no replica must make way. */
static uint32_t break_tie(const struct pl_ring_plan *plan, const struct homes *homes, uint32_t i)
{
    const struct pl_plan_node *node = &plan->nodes[i];

    return (homes->present[i] > homes->quota[i]) << 4 |
           (node->listed->id == homes->meta_home && homes->quota[i] == 0) << 3 | node->now->is_up << 2 |
           homes->is_heir[i] << 1 | (node->held == 0);
}

/* One at a time, each to the node that has the fewest for its weight. */
static void deal(const struct pl_ring_plan *plan, struct homes *homes, const uint32_t *weights,
                 const uint32_t *limits)
{
    for (uint32_t wanted = pl_plan_groups_wanted(plan); homes->total < wanted; homes->total++) {
        uint32_t best = PL_RING_SLOTS;

        for (uint32_t i = 0; i < plan->ring->node_count; i++) {
            uint32_t mine = best == PL_RING_SLOTS ? 0 : homes->quota[i] * weights[best];
            uint32_t theirs = best == PL_RING_SLOTS ? 1 : homes->quota[best] * weights[i];

            if (homes->quota[i] < limits[i] &&
                (mine < theirs ||
                 (mine == theirs && break_tie(plan, homes, i) > break_tie(plan, homes, best))))
                best = i;
        }
        if (best == PL_RING_SLOTS)
            return;
        homes->quota[best]++;
    }
}

static void set_quotas(const struct pl_ring_plan *plan, struct homes *homes)
{
    uint32_t weights[PL_RING_SLOTS] = { 0 }, limits[PL_RING_SLOTS] = { 0 }, sum = 0;
    uint64_t group_bytes = plan->bytes / pl_plan_groups_wanted(plan);

    for (uint32_t i = 0; i < plan->ring->node_count; i++)
        sum += counts(plan, &plan->nodes[i]) ? plan->nodes[i].listed->groups : 0;
    for (uint32_t i = 0; i < plan->ring->node_count; i++) {
        const struct pl_plan_node *node = &plan->nodes[i];

        weights[i] = sum == 0 ? 1 : node->listed->groups;
        if (weights[i] == 0 || !counts(plan, node))
            continue;
        limits[i] = plan->ring->groups_wanted != 0 ? PL_RING_HELD_MAX : least(weights[i], PL_RING_HELD_MAX);
        if (!pl_plan_can_take_replica(node, group_bytes))
            limits[i] = least(limits[i], homes->present[i]);
    }
    deal(plan, homes, weights, limits);
}

static void note_heirs(struct pl_ring_plan *plan, struct homes *homes, const struct pl_ring_group *listed)
{
    struct pl_plan_group group;

    pl_plan_look(plan, listed, &group);
    for (const struct pl_plan_replica *at = group.replicas; at < group.replicas + group.count; at++)
        homes->is_heir[at->node - plan->nodes] |= at->is_voter;
}

static void survey(struct pl_ring_plan *plan, struct homes *homes)
{
    const struct pl_ring *ring = plan->ring;

    memset(homes, 0, sizeof *homes);
    pl_plan_look(plan, &ring->groups[0], &homes->meta);
    homes->meta_home = ring->groups[0].home != 0 ? ring->groups[0].home : homes->meta.board->leader;
    for (uint32_t i = 0; i < ring->group_count; i++) {
        const struct pl_plan_node *home =
            pl_plan_find_node(plan, i == 0 ? homes->meta_home : ring->groups[i].home);

        if (ring->groups[i].is_dissolving)
            continue;
        if (home != NULL)
            homes->present[home - plan->nodes]++;
        if (home == NULL || !counts(plan, home) || home->listed->groups == 0)
            note_heirs(plan, homes, &ring->groups[i]);
    }
    set_quotas(plan, homes);
}

/* ---- homes -------------------------------------------------------------------------------------------- */

static void settle(struct pl_ring_plan *plan, struct homes *homes, struct pl_ring_group *group,
                   const struct pl_plan_node *home)
{
    homes->quota[home - plan->nodes]--;
    homes->is_settled[group - plan->ring->groups] = true;
    if (group->home != home->listed->id || group->is_dissolving)
        pl_plan_decide(plan, PL_PLAN_METADATA, NULL, "making %s the home of g%u", home->listed->name,
                       group->id);
    if (group->is_dissolving)
        pl_plan_even_out(plan);
    group->home = home->listed->id;
    group->is_dissolving = false;
}

static bool can_be_home(const struct pl_plan_group *group, const struct pl_plan_node *node)
{
    return pl_plan_replica_on(group, node->listed->id) != NULL ? node->now->is_up
                                                               : pl_plan_can_take_replica(node, group->bytes);
}

/* NULL: no quota is left. */
static const struct pl_plan_node *find_home(const struct pl_ring_plan *plan, const struct homes *homes,
                                            const struct pl_plan_group *group)
{
    const struct pl_plan_node *found = NULL;
    uint32_t best = 0;

    for (uint32_t i = 0; i < plan->ring->node_count; i++) {
        const struct pl_plan_node *node = &plan->nodes[i];
        uint32_t score = 8U | can_be_home(group, node) << 2 | (homes->quota[i] > homes->present[i]) << 1 |
                         is_voter(group, node);

        if (homes->quota[i] > 0 && score > best) {
            best = score;
            found = node;
        }
    }
    return found;
}

/* It comes first, so it may displace another group. */
static void settle_meta_group(struct pl_ring_plan *plan, struct homes *homes)
{
    const struct pl_plan_node *home = pl_plan_find_node(plan, homes->meta_home);

    if (home == NULL || homes->quota[home - plan->nodes] == 0)
        home = find_home(plan, homes, &homes->meta);
    if (home != NULL)
        settle(plan, homes, homes->meta.listed, home);
}

static void keep_homes(struct pl_ring_plan *plan, struct homes *homes, bool is_dissolving)
{
    for (uint32_t i = 1; i < plan->ring->group_count; i++) {
        struct pl_ring_group *group = &plan->ring->groups[i];
        const struct pl_plan_node *home = pl_plan_find_node(plan, group->home);

        if (group->is_dissolving == is_dissolving && !homes->is_settled[i] && home != NULL &&
            homes->quota[home - plan->nodes] > 0)
            settle(plan, homes, group, home);
    }
}

/* An only vote cannot move, and an empty group is cheaper to found again. */
static void rehome_or_dissolve(struct pl_ring_plan *plan, struct homes *homes, struct pl_ring_group *listed)
{
    const struct pl_plan_node *home;
    struct pl_plan_group group;

    pl_plan_look(plan, listed, &group);
    home = find_home(plan, homes, &group);
    if (home != NULL && can_be_home(&group, home) && group.voters > 1 && !pl_plan_is_empty(plan, listed)) {
        settle(plan, homes, listed, home);
    } else if (!listed->is_dissolving) {
        listed->is_dissolving = true;
        pl_plan_even_out(plan);
        pl_plan_decide(plan, PL_PLAN_METADATA, NULL, "dissolving g%u", listed->id);
    }
}

static bool found_group(struct pl_ring_plan *plan, const struct pl_ring_node *home)
{
    struct pl_ring *ring = plan->ring;
    struct pl_ring_group group = { .id = (uint16_t)(ring->last_group + 1),
                                   .home = home->id,
                                   .version = ring->version + 1 };

    if (ring->group_count == PL_RING_GROUPS_MAX || ring->last_group == UINT16_MAX ||
        !pl_ring_add_replica(ring, &group, home->id))
        return false;
    group.founder = group.replicas[0].id;
    ring->last_group = group.id;
    ring->groups[ring->group_count++] = group;
    pl_plan_even_out(plan);
    return pl_plan_decide(plan, PL_PLAN_METADATA, NULL, "founding g%u on %s", group.id, home->name);
}

static bool may_found(struct pl_ring_plan *plan)
{
    return !plan->ring->is_paused && !pl_plan_is_repair_paused(plan);
}

bool pl_plan_arrange_groups(struct pl_ring_plan *plan)
{
    struct pl_ring *ring = plan->ring;
    struct homes homes;

    survey(plan, &homes);
    if (homes.total == 0 || (ring->group_count == 1 && (homes.total == 1 || !may_found(plan))))
        return false;
    settle_meta_group(plan, &homes);
    keep_homes(plan, &homes, false);
    keep_homes(plan, &homes, true);
    for (uint32_t i = 1; i < ring->group_count; i++)
        if (!homes.is_settled[i])
            rehome_or_dissolve(plan, &homes, &ring->groups[i]);
    for (uint32_t i = 0; i < ring->node_count; i++)
        while (homes.quota[i] > 0 && may_found(plan) && pl_plan_can_take_replica(&plan->nodes[i], 0) &&
               found_group(plan, &ring->nodes[i]))
            homes.quota[i]--;
    return plan->step->action == PL_PLAN_METADATA;
}

/* ---- removing ----------------------------------------------------------------------------------------- */

/* Until it has more voters, a new group depends on one node. */
static bool has_failed_to_start(struct pl_ring_plan *plan, const struct pl_ring_group *listed)
{
    struct pl_plan_group group;

    pl_plan_look(plan, listed, &group);
    for (const struct pl_plan_replica *at = group.replicas; at < group.replicas + group.count; at++) {
        bool is_founder = at->listed->id == listed->founder;

        if (is_founder || (at->is_voter && group.voters == 1))
            return pl_plan_is_stalled(plan, at->node) || at->node->listed->state == PL_RING_DRAINING ||
                   (is_founder && at->is_up && !at->node->now->is_fit);
    }
    return false;
}

/* Its leader ends the wait in time, unless it has none any more. */
static bool awaits_archive(const struct pl_ring_plan *plan, const struct pl_ring_group *group)
{
    const struct pl_board_group *known = pl_board_find(&plan->view->board, group->id);

    return group->is_dissolving && known != NULL && known->report.awaits_archive &&
           plan->view->now_ms < known->led_ms + PL_ARCHIVE_WAIT_MS;
}

bool pl_plan_remove_groups(struct pl_ring_plan *plan)
{
    struct pl_ring *ring = plan->ring;
    uint32_t kept = 1;

    for (uint32_t i = 1; i < ring->group_count; i++) {
        const struct pl_ring_group *group = &ring->groups[i];

        if (pl_plan_is_empty(plan, group) && !awaits_archive(plan, group) &&
            (group->is_dissolving || has_failed_to_start(plan, group)))
            pl_plan_decide(plan, PL_PLAN_METADATA, NULL, "removing g%u", group->id);
        else if (kept++ != i)
            ring->groups[kept - 1] = *group;
    }
    if (kept >= ring->group_count)
        return false;
    ring->group_count = kept;
    if (kept == 1)
        ring->groups[0].home = ring->groups[0].guest = 0;
    return true;
}

bool pl_plan_explain_groups(struct pl_ring_plan *plan)
{
    uint32_t count = plan->ring->group_count, wanted = pl_plan_groups_wanted(plan);

    for (const struct pl_ring_group *group = plan->ring->groups; group < plan->ring->groups + count; group++)
        if (awaits_archive(plan, group))
            return pl_plan_decide(plan, PL_PLAN_WAIT, NULL, "waiting until the archive has the log of g%u",
                                  group->id);
    if (count >= wanted)
        return false;
    plan->step->is_stuck = true;
    return pl_plan_decide(plan, PL_PLAN_WAIT, NULL, "the ring has %u of %u groups, because %s", count, wanted,
                          plan->ring->is_paused ? "it is paused: see perilune ring resume"
                                                : "a node is missing or has no room on its disk");
}
