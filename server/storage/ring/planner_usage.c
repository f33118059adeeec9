/* SPDX-License-Identifier: MIT */
/*
 * Balancing by size and load. It takes one step at a time, once the groups have their shares and all have been measured:
 *
 *   - A hot partition, which alone overloads any group, is marked. Its group then gives away all others (planner_moves.c).
 *   - Otherwise an overloaded group gives one partition to another, and both keep their new number of partitions.
 *
 * A move lowers the larger of its two groups, and never overloads the target in the other respect. So while the usage stays
 * the same, the moves come to an end.
 */
#include "storage/ring/plan.h"

enum { KIB_MIN = 1 << 20 }; /* a smaller group never counts as too large */

struct survey {
    struct pl_usage usage[PL_RING_GROUPS_MAX]; /* by group */
    bool is_hot[PL_RING_GROUPS_MAX];
    uint32_t hot_count;
    uint64_t sum[PL_USAGE_KINDS];   /* without the hot partitions */
    uint64_t limit[PL_USAGE_KINDS]; /* from which on a group is overloaded */
};

struct move {
    uint16_t partition;
    uint32_t from, to; /* places in the metadata */
    uint64_t peak;     /* of the two groups afterwards; UINT64_MAX: there is no move */
};

static const struct pl_usage *usage_of_owner(const struct pl_ring_plan *plan, const struct survey *survey,
                                             uint16_t partition)
{
    return &survey->usage[pl_plan_index_of(plan, plan->ring->owners[partition].group)];
}

static uint64_t limit_for(const struct pl_ring_plan *plan, enum pl_usage_kind kind, uint64_t sum,
                          uint32_t groups)
{
    uint64_t least = kind == PL_USAGE_KIB ? KIB_MIN : plan->view->balance_min_writes;
    uint64_t limit = groups == 0 ? 0 : sum * 5 / 4 / groups;

    return limit > least ? limit : least;
}

/* False: a group has not been measured since its last move. */
static bool look_at_groups(struct pl_ring_plan *plan, struct survey *survey)
{
    struct pl_plan_group group;

    for (uint32_t i = 0; i < plan->ring->group_count; i++) {
        const struct pl_usage *usage = &survey->usage[i];

        pl_plan_look(plan, &plan->ring->groups[i], &group);
        survey->usage[i] = group.board->usage;
        if (!group.has_leader || group.listed->is_dissolving || !usage->is_measured ||
            usage->move_epoch < group.listed->last_epoch)
            return false;
        for (int kind = 0; kind < PL_USAGE_KINDS; kind++)
            survey->sum[kind] += usage->total[kind];
    }
    return true;
}

static void set_limits(const struct pl_ring_plan *plan, struct survey *survey)
{
    for (uint16_t p = 0; p < (uint16_t)plan->ring->partition_count; p++) {
        uint32_t i = pl_plan_index_of(plan, plan->ring->owners[p].group);

        if (!plan->ring->owners[p].is_hot)
            continue;
        survey->is_hot[i] = true;
        survey->hot_count++;
        for (int kind = 0; kind < PL_USAGE_KINDS; kind++)
            survey->sum[kind] -= pl_usage_of(&survey->usage[i], p, kind);
    }
    for (int kind = 0; kind < PL_USAGE_KINDS; kind++)
        survey->limit[kind] =
            limit_for(plan, kind, survey->sum[kind], plan->ring->group_count - survey->hot_count);
}

/* ---- moves -------------------------------------------------------------------------------------------- */

static bool can_take(struct pl_ring_plan *plan, const struct survey *survey, uint32_t to, uint16_t partition)
{
    struct pl_plan_group source, target;

    pl_plan_look(plan, pl_ring_find_group(plan->ring, plan->ring->owners[partition].group), &source);
    pl_plan_look(plan, &plan->ring->groups[to], &target);
    return source.listed != target.listed && !survey->is_hot[to] && !pl_plan_must_stay(plan, partition) &&
           pl_plan_check_target(plan, &target, pl_plan_partition_bytes(plan, &source, partition), NULL) ==
               PL_PLAN_READY;
}

static bool begin(struct pl_ring_plan *plan, const struct move *move, enum pl_usage_kind kind)
{
    struct pl_ring_group *from = &plan->ring->groups[move->from], *to = &plan->ring->groups[move->to];

    if (move->peak == UINT64_MAX || !pl_plan_begin_move(plan, move->partition, to->id, true))
        return false;
    from->is_uneven = to->is_uneven = true;
    return pl_plan_decide(plan, PL_PLAN_METADATA, NULL, "g%u has too %s", from->id,
                          kind == PL_USAGE_KIB ? "much data" : "many writes");
}

static void consider(struct pl_ring_plan *plan, const struct survey *survey, enum pl_usage_kind kind,
                     uint32_t from, const struct pl_partition_usage *partition, struct move *best)
{
    enum pl_usage_kind other = kind == PL_USAGE_KIB ? PL_USAGE_WRITES : PL_USAGE_KIB;
    uint64_t before = survey->usage[from].total[kind], left = before - partition->of[kind];

    for (uint32_t to = 0; to < plan->ring->group_count; to++) {
        const uint32_t *total = survey->usage[to].total;
        uint64_t grown = (uint64_t)total[kind] + partition->of[kind], peak = grown > left ? grown : left;

        if (peak < best->peak && peak * PL_USAGE_GAIN <= before * (PL_USAGE_GAIN - 1) &&
            (partition->of[other] == 0 ||
             (uint64_t)total[other] + partition->of[other] < survey->limit[other]) &&
            can_take(plan, survey, to, partition->partition))
            *best = (struct move){ .partition = partition->partition, .from = from, .to = to, .peak = peak };
    }
}

/* Reports come from other nodes, and may name anything. */
static bool owns(const struct pl_ring_plan *plan, uint32_t index, uint16_t partition)
{
    return partition < plan->ring->partition_count &&
           plan->ring->owners[partition].group == plan->ring->groups[index].id;
}

/* The most loaded group that can be helped. */
static bool relieve_group(struct pl_ring_plan *plan, const struct survey *survey, enum pl_usage_kind kind)
{
    struct move best = { .peak = UINT64_MAX };
    uint64_t least = survey->limit[kind];

    for (uint32_t from = 0; from < plan->ring->group_count; from++) {
        const struct pl_usage *usage = &survey->usage[from];
        struct move move = { .peak = UINT64_MAX };

        if (survey->is_hot[from] || usage->total[kind] < least)
            continue;
        for (uint32_t i = 0; i < usage->heavy_count; i++)
            if (owns(plan, from, usage->heavy[i].partition))
                consider(plan, survey, kind, from, &usage->heavy[i], &move);
        if (move.peak != UINT64_MAX) {
            best = move;
            least = usage->total[kind] + UINT64_C(1);
        }
    }
    return begin(plan, &best, kind);
}

/* ---- hot partitions ----------------------------------------------------------------------------------- */

/* How many groups hot partitions may have to themselves. With two, the other one would get all data. */
static uint32_t hot_max(uint32_t groups)
{
    return groups > 2 ? groups / 2 : 0;
}

static bool mark(struct pl_ring_plan *plan, uint16_t partition, bool is_hot)
{
    plan->ring->owners[partition].is_hot = is_hot;
    plan->ring->owners[partition].pinned_s = is_hot ? plan->view->wall_s : 0;
    pl_plan_even_out(plan);
    return pl_plan_decide(plan, PL_PLAN_METADATA, NULL, "partition %u %s a group of its own", partition,
                          is_hot ? "is hot, and gets" : "no longer has");
}

/* There it could never be alone. It is marked in its new group, a window later. */
static bool leave_meta_group(struct pl_ring_plan *plan, const struct survey *survey, uint16_t partition)
{
    struct move best = { .partition = partition, .peak = UINT64_MAX };

    for (uint32_t to = 1; to < plan->ring->group_count; to++)
        if (survey->usage[to].total[PL_USAGE_WRITES] < best.peak && can_take(plan, survey, to, partition)) {
            best.to = to;
            best.peak = survey->usage[to].total[PL_USAGE_WRITES];
        }
    return begin(plan, &best, PL_USAGE_WRITES);
}

static bool isolate_hot(struct pl_ring_plan *plan, const struct survey *survey)
{
    uint64_t least = survey->limit[PL_USAGE_WRITES];
    const struct pl_partition_usage *hot = NULL;

    for (uint32_t i = 0; i < plan->ring->group_count; i++) {
        const struct pl_usage *usage = &survey->usage[i];

        for (const struct pl_partition_usage *at = usage->heavy; at < usage->heavy + usage->heavy_count; at++)
            if (!survey->is_hot[i] && at->of[PL_USAGE_WRITES] >= least && owns(plan, i, at->partition)) {
                hot = at;
                least = at->of[PL_USAGE_WRITES];
            }
    }
    if (hot == NULL || survey->hot_count >= hot_max(plan->ring->group_count))
        return false;
    if (hot->partition != 0 && plan->ring->owners[hot->partition].group == PL_META_GROUP)
        return leave_meta_group(plan, survey, hot->partition);
    return mark(plan, hot->partition, true);
}

/* At half of what made it hot, so that a load near the limit does not move partitions back and forth. */
static bool release_cooled(struct pl_ring_plan *plan, const struct survey *survey)
{
    uint32_t groups = plan->ring->group_count - survey->hot_count + 1;

    for (uint16_t p = 0; p < (uint16_t)plan->ring->partition_count; p++) {
        const struct pl_ring_owner *owner = &plan->ring->owners[p];
        uint64_t writes;

        if (!owner->is_hot || pl_plan_is_recent(plan, owner->pinned_s))
            continue;
        writes = pl_usage_of(usage_of_owner(plan, survey, p), p, PL_USAGE_WRITES);
        if (2 * writes < limit_for(plan, PL_USAGE_WRITES, survey->sum[PL_USAGE_WRITES] + writes, groups))
            return mark(plan, p, false);
    }
    return false;
}

/* The limit also holds when the ring shrinks. What an older release has marked in two groups stays, so that an upgrade moves no data. */
bool pl_plan_limit_hot(struct pl_ring_plan *plan)
{
    uint32_t staying = pl_plan_count_staying(plan), hot_count = 0;
    uint32_t most = staying < plan->ring->group_count ? hot_max(staying) : staying / 2;

    for (uint16_t p = 0; p < (uint16_t)plan->ring->partition_count; p++)
        if (plan->ring->owners[p].is_hot && ++hot_count > most)
            return mark(plan, p, false);
    return false;
}

bool pl_plan_balance_usage(struct pl_ring_plan *plan)
{
    struct survey survey = { 0 };

    if (plan->ring->move_count > 0 || !pl_plan_may_begin_moves(plan) || !look_at_groups(plan, &survey))
        return false;
    set_limits(plan, &survey);
    return release_cooled(plan, &survey) ||
           (pl_plan_has_shared_out(plan) &&
            (isolate_hot(plan, &survey) || relieve_group(plan, &survey, PL_USAGE_WRITES) ||
             relieve_group(plan, &survey, PL_USAGE_KIB)));
}
