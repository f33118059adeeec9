/* SPDX-License-Identifier: MIT */
/*
 * Which partitions move. Each group has a share of them, also while it is still being founded. A partition moves only from
 * a group above its share to one below, so it moves once, and a join moves none between old groups.
 * The shares are equal, except where planner_usage.c has decided otherwise.
 */
#include "storage/ring/plan.h"

/* By group, in the order of the metadata. */
struct shares {
    uint32_t count[PL_RING_GROUPS_MAX]; /* once the moves under way have ended */
    uint32_t kept[PL_RING_GROUPS_MAX];  /* of those, the ones that must stay */
    uint32_t share[PL_RING_GROUPS_MAX];
    uint64_t bytes[PL_RING_GROUPS_MAX]; /* of one partition */
    bool is_free[PL_RING_GROUPS_MAX];   /* it has a leader, and is in no move */
    bool is_hot[PL_RING_GROUPS_MAX];    /* it has a hot partition */
    bool is_even[PL_RING_GROUPS_MAX];   /* it gets an equal part of what the others leave */
};

/* ---- targets ------------------------------------------------------------------------------------------ */

uint64_t pl_plan_partition_bytes(const struct pl_ring_plan *plan, const struct pl_plan_group *group,
                                 uint16_t partition)
{
    const struct pl_usage *usage = &group->board->usage;
    uint32_t owned = plan->owned[group->listed - plan->ring->groups];
    uint32_t kib = partition == 0 ? 0 : pl_usage_of(usage, partition, PL_USAGE_KIB);

    if (kib != 0)
        return group->bytes / usage->total[PL_USAGE_KIB] * kib;
    return owned == 0 ? 0 : group->bytes / owned;
}

/*
 * A node that knows of only one group would send every request there. The oldest version that shows several will do.
 * Once data has spread, a node whose disk may never store one holds nothing up.
 */
static const struct pl_plan_node *find_uninformed(const struct pl_ring_plan *plan)
{
    const struct pl_ring *ring = plan->ring;
    bool has_spread = plan->owned[0] < ring->partition_count;
    uint64_t version = ring->version;

    for (uint32_t i = 1; i < ring->group_count; i++)
        if (ring->groups[i].version < version)
            version = ring->groups[i].version;
    for (const struct pl_plan_node *node = plan->nodes; node < plan->nodes + ring->node_count; node++)
        if (node->now->is_up && node->now->ring_version < version && (node->now->is_fit || !has_spread))
            return node;
    return NULL;
}

static enum pl_plan_readiness check_replicas(const struct pl_ring_plan *plan,
                                             const struct pl_plan_group *target, uint64_t bytes,
                                             struct pl_reason *why)
{
    unsigned id = target->listed->id;
    uint32_t voters = 0;

    for (const struct pl_plan_replica *at = target->replicas; at < target->replicas + target->count; at++) {
        if (at->listed->is_leaving)
            continue;
        if (!at->is_up)
            return pl_reason_set(why, pl_plan_is_stalled(plan, at->node) ? PL_PLAN_STUCK : PL_PLAN_SOON,
                                 "g%u takes no partition while %s is missing", id, at->name);
        if (!at->is_fit || !pl_plan_has_room(at->node, bytes))
            return pl_reason_set(
                why, PL_PLAN_STUCK, "g%u takes no partition, because %s has %s", id, at->name,
                pl_plan_has_room(at->node, bytes) ? "a full or damaged disk" : "no room on its disk");
        voters += at->is_voter && at->is_whole;
    }
    if (voters >= pl_plan_voters_needed(plan))
        return PL_PLAN_READY;
    return pl_reason_set(why, target->staying < pl_plan_voters_needed(plan) ? PL_PLAN_STUCK : PL_PLAN_SOON,
                         "g%u is not ready: it does not have all its voters yet", id);
}

enum pl_plan_readiness pl_plan_check_target(struct pl_ring_plan *plan, const struct pl_plan_group *target,
                                            uint64_t bytes, struct pl_reason *why)
{
    enum pl_plan_readiness later = target->is_stalled ? PL_PLAN_STUCK : PL_PLAN_SOON, readiness;
    const struct pl_plan_node *uninformed;

    if (target->listed->is_dissolving)
        return pl_reason_set(why, PL_PLAN_STUCK, "g%u is being dissolved", target->listed->id);
    if (target->listed->founder != 0)
        return pl_reason_set(why, later, "g%u is not ready: it is being founded", target->listed->id);
    if (!target->has_leader)
        return pl_plan_say_leaderless(target, later, why);
    readiness = check_replicas(plan, target, bytes, why);
    uninformed = readiness == PL_PLAN_READY ? find_uninformed(plan) : NULL;
    if (uninformed == NULL)
        return readiness;
    if (!uninformed->now->is_fit)
        return pl_reason_set(why, PL_PLAN_STUCK,
                             "g%u is not ready: %s has not stored the list of groups yet, because it has a "
                             "full or damaged disk",
                             target->listed->id, uninformed->listed->name);
    return pl_reason_set(why, PL_PLAN_SOON, "g%u is not ready: %s has not stored the list of groups yet",
                         target->listed->id, uninformed->listed->name);
}

static enum pl_plan_readiness check_target_at(struct pl_ring_plan *plan, uint32_t index, uint64_t bytes,
                                              struct pl_reason *why)
{
    struct pl_plan_group target;

    pl_plan_look(plan, &plan->ring->groups[index], &target);
    return pl_plan_check_target(plan, &target, bytes, why);
}

bool pl_plan_is_home_busy(const struct pl_ring_plan *plan, const struct pl_ring_group *target)
{
    const struct pl_ring *ring = plan->ring;

    for (const struct pl_ring_move *move = ring->moves; move < ring->moves + ring->move_count; move++)
        if (move->state == PL_RING_MOVE_BEGUN &&
            ring->groups[pl_plan_index_of(plan, move->to)].home == target->home)
            return true;
    return false;
}

bool pl_plan_may_begin_moves(const struct pl_ring_plan *plan)
{
    return !plan->ring->is_paused && !plan->view->needs_maintenance;
}

bool pl_plan_can_dissolve(struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    const struct pl_ring_move *move = pl_ring_move_of(plan->ring, group->listed->id);
    struct pl_plan_group partner;

    if (move != NULL) {
        pl_plan_look(plan,
                     &plan->ring->groups[pl_plan_index_of(plan, move->to == group->listed->id ? move->from
                                                                                              : move->to)],
                     &partner);
        if (partner.is_stalled)
            return false;
    }
    for (uint32_t i = 0; i < plan->ring->group_count && pl_plan_may_begin_moves(plan); i++)
        if (check_target_at(plan, i, pl_plan_partition_bytes(plan, group, 0), NULL) != PL_PLAN_STUCK)
            return true;
    return false;
}

/* ---- moves under way ---------------------------------------------------------------------------------- */

static bool has_reported(const struct pl_plan_group *group, const struct pl_ring_move *move,
                         enum pl_move_state state)
{
    return group->board->report.move_epoch == move->epoch && group->board->report.move_state == state;
}

/* True: the move is over. */
static bool follow_move(struct pl_ring_plan *plan, struct pl_ring_move *move)
{
    struct pl_ring_owner *owner = &plan->ring->owners[move->partition];
    struct pl_plan_group source, target;

    pl_plan_look(plan, &plan->ring->groups[pl_plan_index_of(plan, move->from)], &source);
    pl_plan_look(plan, &plan->ring->groups[pl_plan_index_of(plan, move->to)], &target);
    if (move->state == PL_RING_MOVE_GAINED)
        return has_reported(&source, move, PL_MOVE_GIVEN) &&
               pl_plan_decide(plan, PL_PLAN_METADATA, NULL, "partition %u has left g%u", move->partition,
                              move->from);
    if (has_reported(&target, move, PL_MOVE_ABORTED)) {
        owner->pinned_s = 0;
        return pl_plan_decide(plan, PL_PLAN_METADATA, NULL, "partition %u stays in g%u", move->partition,
                              move->from);
    }
    if (has_reported(&target, move, PL_MOVE_GAINED)) {
        move->state = PL_RING_MOVE_GAINED;
        owner->group = move->to;
        owner->epoch = source.listed->last_epoch = target.listed->last_epoch = move->epoch;
        plan->owned[source.listed - plan->ring->groups]--;
        plan->owned[target.listed - plan->ring->groups]++;
        pl_plan_decide(plan, PL_PLAN_METADATA, NULL, "g%u owns partition %u", move->to, move->partition);
    } else if (move->state == PL_RING_MOVE_BEGUN &&
               (target.listed->is_dissolving || source.is_stalled || target.is_stalled)) {
        move->state = PL_RING_MOVE_CANCELLED;
        pl_plan_decide(plan, PL_PLAN_METADATA, NULL, "cancelling the move of partition %u", move->partition);
    }
    return false;
}

static void follow_moves(struct pl_ring_plan *plan)
{
    struct pl_ring *ring = plan->ring;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < ring->move_count; i++)
        if (!follow_move(plan, &ring->moves[i]))
            ring->moves[kept++] = ring->moves[i];
    ring->move_count = kept;
}

/* ---- shares ------------------------------------------------------------------------------------------- */

bool pl_plan_must_stay(const struct pl_ring_plan *plan, uint16_t partition)
{
    const struct pl_ring_owner *owner = &plan->ring->owners[partition];

    return partition == 0 || owner->is_hot || pl_plan_is_recent(plan, owner->pinned_s);
}

void pl_plan_even_out(struct pl_ring_plan *plan)
{
    for (uint32_t i = 0; i < plan->ring->group_count; i++)
        plan->ring->groups[i].is_uneven = false;
}

static void count_partitions(struct pl_ring_plan *plan, struct shares *shares)
{
    const struct pl_ring *ring = plan->ring;
    struct pl_plan_group group;

    memset(shares, 0, sizeof *shares);
    for (uint32_t i = 0; i < ring->group_count; i++) {
        pl_plan_look(plan, &ring->groups[i], &group);
        shares->count[i] = plan->owned[i];
        shares->bytes[i] = pl_plan_partition_bytes(plan, &group, 0);
        shares->is_free[i] = group.has_leader && pl_ring_move_of(ring, ring->groups[i].id) == NULL;
    }
    for (uint16_t p = 0; p < (uint16_t)ring->partition_count; p++) {
        uint32_t i = pl_plan_index_of(plan, ring->owners[p].group);

        shares->kept[i] += pl_plan_must_stay(plan, p);
        shares->is_hot[i] |= ring->owners[p].is_hot;
    }
    for (const struct pl_ring_move *move = ring->moves; move < ring->moves + ring->move_count; move++) {
        uint32_t from = pl_plan_index_of(plan, move->from), to = pl_plan_index_of(plan, move->to);

        if (move->state != PL_RING_MOVE_BEGUN)
            continue;
        shares->count[from]--;
        shares->count[to]++;
        shares->kept[from] -= pl_plan_must_stay(plan, move->partition);
        shares->kept[to] += pl_plan_must_stay(plan, move->partition);
    }
}

/* Sets the shares of the groups that are not even, and returns how many partitions are left for the others. */
static uint32_t set_aside(const struct pl_ring_plan *plan, bool has_exceptions, struct shares *shares)
{
    uint32_t left = plan->ring->partition_count;

    for (uint32_t i = 0; i < plan->ring->group_count; i++) {
        const struct pl_ring_group *group = &plan->ring->groups[i];

        shares->is_even[i] =
            !group->is_dissolving && !(has_exceptions && (shares->is_hot[i] || group->is_uneven));
        if (group->is_dissolving || shares->is_even[i])
            shares->share[i] = 0;
        else
            shares->share[i] = shares->is_hot[i] ? shares->kept[i] : shares->count[i];
        left -= shares->share[i];
    }
    return left;
}

/* Including those that the ring still lacks, if it is to have `wanted` groups. */
static uint32_t count_even(const struct pl_ring_plan *plan, const struct shares *shares, uint32_t wanted)
{
    uint32_t even = 0, staying = 0;

    for (uint32_t i = 0; i < plan->ring->group_count; i++) {
        even += shares->is_even[i];
        staying += !plan->ring->groups[i].is_dissolving;
    }
    return even + (wanted > staying ? wanted - staying : 0);
}

/* Among at least `wanted` groups. The largest groups keep what does not divide evenly. */
static void divide(struct pl_ring_plan *plan, uint32_t wanted, struct shares *shares)
{
    uint32_t left, even;

    count_partitions(plan, shares);
    left = set_aside(plan, true, shares);
    if (left > 0 && count_even(plan, shares, wanted) == 0)
        left = set_aside(plan, false, shares);
    even = count_even(plan, shares, wanted);
    for (uint32_t i = 0; i < plan->ring->group_count && even > 0; i++) {
        uint32_t larger = 0;

        if (!shares->is_even[i])
            continue;
        for (uint32_t j = 0; j < plan->ring->group_count; j++)
            larger += shares->is_even[j] && (shares->count[j] > shares->count[i] ||
                                             (shares->count[j] == shares->count[i] && j < i));
        shares->share[i] = left / even + (larger < left % even);
        if (shares->share[i] < shares->kept[i])
            shares->share[i] = shares->kept[i];
    }
}

static uint32_t count_surplus(const struct pl_ring_plan *plan, const struct shares *shares)
{
    uint32_t surplus = 0;

    for (uint32_t i = 0; i < plan->ring->group_count; i++)
        surplus += shares->count[i] > shares->share[i] ? shares->count[i] - shares->share[i] : 0;
    return surplus;
}

bool pl_plan_has_shared_out(struct pl_ring_plan *plan)
{
    struct shares shares;

    divide(plan, 1, &shares);
    return plan->ring->move_count == 0 && count_surplus(plan, &shares) == 0;
}

uint32_t pl_plan_moves_left(struct pl_ring_plan *plan)
{
    struct shares shares;

    if (plan->ring->group_count == 0)
        return 0;
    divide(plan, pl_plan_groups_wanted(plan), &shares);
    return count_surplus(plan, &shares) + plan->ring->move_count;
}

/* ---- beginning ---------------------------------------------------------------------------------------- */

bool pl_plan_begin_move(struct pl_ring_plan *plan, uint16_t partition, uint16_t to, bool is_pinned)
{
    struct pl_ring *ring = plan->ring;
    uint16_t from = ring->owners[partition].group;

    if (ring->last_epoch == UINT32_MAX)
        return false;
    ring->last_epoch = (ring->last_epoch < PL_FIRST_EPOCH ? PL_FIRST_EPOCH : ring->last_epoch) + 1;
    ring->owners[partition].pinned_s = is_pinned ? plan->view->wall_s : 0;
    ring->owners[partition].is_hot = false;
    ring->moves[ring->move_count++] =
        (struct pl_ring_move){ .epoch = ring->last_epoch, .partition = partition, .from = from, .to = to };
    pl_plan_reserve_move(plan, &ring->moves[ring->move_count - 1]);
    return pl_plan_decide(plan, PL_PLAN_METADATA, NULL, "moving partition %u from g%u to g%u", partition,
                          from, to);
}

/* Below 64. Long runs make scans cheap, so a partition should extend a run of the target, and split none of the source. */
static uint32_t rank_partition(const struct pl_ring *ring, uint32_t p, uint16_t to)
{
    uint16_t from = ring->owners[p].group, before = ring->owners[p - 1].group;
    bool is_last = p + 1 == ring->partition_count;
    uint32_t joins = (before == to) + (!is_last && ring->owners[p + 1].group == to);
    uint32_t ends = (before != from) + (is_last || ring->owners[p + 1].group != from);

    return 32U | (ring->owners[p].pinned_s == 0) << 4 | joins << 2 | ends;
}

/* Of the largest among the `sources`. 0: there is none. */
static uint16_t choose_partition(const struct pl_ring_plan *plan, const struct shares *shares,
                                 const bool *sources, uint16_t to)
{
    const struct pl_ring *ring = plan->ring;
    uint32_t best = 0, found = 0;

    for (uint16_t p = 1; p < (uint16_t)ring->partition_count; p++) {
        uint32_t from = pl_plan_index_of(plan, ring->owners[p].group);
        bool may_go = sources[from] && (ring->groups[from].is_dissolving || !pl_plan_must_stay(plan, p));
        uint32_t score = may_go ? shares->count[from] << 6 | rank_partition(ring, p, to) : 0;

        if (score != 0 && score >= best) {
            best = score;
            found = p;
        }
    }
    return (uint16_t)found;
}

static void take_partition(struct pl_ring_plan *plan, struct shares *shares, const bool *sources, uint32_t to)
{
    uint16_t id = plan->ring->groups[to].id, partition = choose_partition(plan, shares, sources, id);
    uint32_t from = pl_plan_index_of(plan, plan->ring->owners[partition].group);
    struct pl_plan_group source;

    pl_plan_look(plan, &plan->ring->groups[from], &source);
    if (partition == 0 ||
        check_target_at(plan, to, pl_plan_partition_bytes(plan, &source, partition), NULL) != PL_PLAN_READY ||
        !pl_plan_begin_move(plan, partition, id, false))
        return;
    shares->count[from]--;
    shares->count[to]++;
    shares->is_free[from] = shares->is_free[to] = false;
}

static bool is_open(const struct pl_ring_plan *plan, const struct shares *shares, uint32_t i)
{
    return shares->is_free[i] && !pl_plan_is_home_busy(plan, &plan->ring->groups[i]);
}

static bool is_in_stalled_move(struct pl_ring_plan *plan, uint32_t index)
{
    const struct pl_ring_move *move = pl_ring_move_of(plan->ring, plan->ring->groups[index].id);
    struct pl_plan_group source, target;

    if (move == NULL)
        return false;
    pl_plan_look(plan, &plan->ring->groups[pl_plan_index_of(plan, move->from)], &source);
    pl_plan_look(plan, &plan->ring->groups[pl_plan_index_of(plan, move->to)], &target);
    return source.is_stalled || target.is_stalled;
}

/* To the smallest. A group gets more than its share only if all that are below theirs are stuck. */
static void give_partition(struct pl_ring_plan *plan, struct shares *shares, uint32_t from)
{
    bool sources[PL_RING_GROUPS_MAX] = { false }, has_taker = false;
    uint32_t below = from, any = from;

    for (uint32_t i = 0; i < plan->ring->group_count; i++) {
        enum pl_plan_readiness readiness = check_target_at(plan, i, shares->bytes[from], NULL);
        bool is_below = shares->count[i] < shares->share[i];

        has_taker = has_taker || (is_below && readiness != PL_PLAN_STUCK && !is_in_stalled_move(plan, i));
        if (readiness != PL_PLAN_READY || !is_open(plan, shares, i))
            continue;
        if (is_below && (below == from || shares->count[i] < shares->count[below]))
            below = i;
        if (!shares->is_hot[i] && (any == from || shares->count[i] < shares->count[any]))
            any = i;
    }
    sources[from] = true;
    if ((has_taker ? below : any) != from)
        take_partition(plan, shares, sources, has_taker ? below : any);
}

/* The one that has come furthest goes on, so that two do not take alternate partitions of one source. */
static void grow_groups(struct pl_ring_plan *plan, struct shares *shares)
{
    uint32_t count = plan->ring->group_count;
    bool sources[PL_RING_GROUPS_MAX], was_tried[PL_RING_GROUPS_MAX] = { false };

    for (;;) {
        uint32_t to = count;
        bool has_source = false;

        for (uint32_t i = 0; i < count; i++) {
            sources[i] = shares->is_free[i] && shares->count[i] > shares->share[i] &&
                         !plan->ring->groups[i].is_dissolving;
            has_source = has_source || sources[i];
            if (!was_tried[i] && shares->count[i] < shares->share[i] &&
                (to == count || shares->count[i] > shares->count[to]))
                to = i;
        }
        if (to == count || !has_source)
            return;
        was_tried[to] = true;
        if (is_open(plan, shares, to))
            take_partition(plan, shares, sources, to);
    }
}

/* Each version costs a sync on every node, so one has the progress of all moves and begins the next. */
bool pl_plan_move_partitions(struct pl_ring_plan *plan)
{
    struct shares shares;

    follow_moves(plan);
    if (plan->ring->group_count > 1 && pl_plan_may_begin_moves(plan)) {
        divide(plan, 1, &shares);
        for (uint32_t i = 0; i < plan->ring->group_count; i++)
            if (plan->ring->groups[i].is_dissolving && shares.is_free[i] && shares.count[i] > 0)
                give_partition(plan, &shares, i);
        grow_groups(plan, &shares);
    }
    return plan->step->action == PL_PLAN_METADATA;
}

/* ---- why nothing can be done -------------------------------------------------------------------------- */

static bool wait_for_target(struct pl_ring_plan *plan, const struct shares *shares)
{
    uint64_t bytes = 0;
    struct pl_reason why;

    for (uint32_t i = 0; i < plan->ring->group_count; i++)
        if (shares->count[i] > shares->share[i] && shares->bytes[i] > bytes)
            bytes = shares->bytes[i];
    for (uint32_t i = 0; i < plan->ring->group_count; i++) {
        enum pl_plan_readiness readiness =
            shares->count[i] < shares->share[i] ? check_target_at(plan, i, bytes, &why) : PL_PLAN_READY;

        plan->step->is_stuck = readiness == PL_PLAN_STUCK;
        if (readiness != PL_PLAN_READY)
            return pl_plan_decide(plan, PL_PLAN_WAIT, NULL, "%s", why.text);
    }
    return pl_plan_decide(plan, PL_PLAN_WAIT, NULL, "partitions must move, and no group can take one yet");
}

bool pl_plan_explain_moves(struct pl_ring_plan *plan)
{
    const struct pl_ring_move *move = plan->ring->moves;
    struct shares shares;

    if (plan->ring->move_count > 0)
        return pl_plan_decide(plan, PL_PLAN_WAIT, NULL, "%s partition %u from g%u to g%u",
                              move->state == PL_RING_MOVE_CANCELLED ? "cancelling the move of" : "moving",
                              move->partition, move->from, move->to);
    divide(plan, 1, &shares);
    if (count_surplus(plan, &shares) == 0)
        return false;
    plan->step->is_stuck = plan->ring->is_paused;
    if (plan->ring->is_paused)
        return pl_plan_decide(plan, PL_PLAN_WAIT, NULL,
                              "partitions must move, but the ring is paused: see perilune ring resume");
    if (plan->view->needs_maintenance)
        return pl_plan_decide(plan, PL_PLAN_WAIT, NULL,
                              "partitions move when a backfill or cleanup has ended");
    return wait_for_target(plan, &shares);
}
