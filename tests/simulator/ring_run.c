/* SPDX-License-Identifier: MIT */
#include "ring_archive.h"

#include "engine/shard/features.h"
#include "engine/shard/leadership.h"
#include "engine/two_phase/coordinator.h"

enum {
    RUN_MS = 3000,
    SETTLE_MS = 40000,
    REST_MS = 10000,
    CALM_THINK_MS = 300,
    OUTAGE_MS = PL_RESOLVE_WAIT_MS + 700,
    RECOVERY_MS = 2000,
    DEFAULT_GROUPS_SEEDS = 4, /* one seed of so many has nodes without --groups */
    PAIR_CUT_SEEDS = 3,       /* one seed of so many has cuts between pairs of nodes */
    UNIQUE_ARCHIVE_SEEDS = 8, /* one seed of so many with unique indexes has an archive */
};

#define NEW_YEAR_2026_MS INT64_C(1767225600000)

enum fault {
    CRASH,
    BLACKOUT,
    CUT,
    PAUSE,
    FREEZE,
    SLOW_DISK,
    FULL_DISK,
    HAND_OVER,
    DEATH,
    LOST_DISK,
    DRAIN,
    NEW_ZONE,
    OLD_JOIN,
    DEAFNESS,
    OLD_RPC,
    ORDER_MOVE,
    ORDER_PAUSE,
    ORDER_GROUPS,
    ORDER_LEAD,
    FAULTS
};

struct run {
    struct ring ring;
    uint32_t density[FAULTS]; /* in 100,000 milliseconds */
    uint32_t down_ms;         /* after a crash, on average */
    uint32_t zones;
    uint32_t pair_cuts;        /* like `density` */
    uint32_t aimed;            /* of 1000 steps of moves, so many are followed by a fault at one side */
    uint32_t floods;           /* and so many by a flood (struct ring) */
    uint32_t aimed_at_commits; /* the same for the steps of transactions */
    uint32_t restarts;         /* see restart_aimed() */
    uint64_t end_ms;           /* of the faults; 0: they have not begun */
    bool has_one_group;        /* for good */
    bool needs_many_groups;    /* one for each node */
    bool has_many_commits;     /* the variant RING_MANY_COMMITS */
    bool has_outage;           /* is still to come, and outlasts the waits between groups */
    uint64_t resume_ms;        /* of a ring that is paused */
    uint64_t upgrade_ms;       /* when the meta group enables the base; 0: never, or it is done */
};

static bool failed(const struct run *run)
{
    return machines_failed(&run->ring.machines);
}

static uint64_t chance(struct run *run, uint64_t n)
{
    return ring_chance(&run->ring, n);
}

static bool strikes(struct run *run, enum fault fault)
{
    return run->density[fault] > 0 && chance(run, 100000) < run->density[fault];
}

/* ---- faults and operators ----------------------------------------------------------------------------- */

static void draw_zone(struct run *run, struct ring_node *node)
{
    node->zone[0] = (char)(run->zones == 0 ? 0 : 'a' + chance(run, run->zones));
}

static void crash(struct run *run, struct ring_node *node)
{
    if (node->machine->dir == NULL)
        return;
    ring_node_crash(node);
    run->ring.events[RING_CRASHES]++;
}

/* It comes back under the same name, as a new node. */
static void replace_disk(struct run *run, struct ring_node *node)
{
    crash(run, node);
    run->ring.may_leave[node->machine->number] = true;
    machine_lose_disk(node->machine);
    node->is_dead = node->is_excluded = false;
}

static void start(struct run *run, struct ring_node *node)
{
    run->ring.events[RING_REMOVED] += node->is_excluded;
    if (node->is_excluded)
        replace_disk(run, node);
    node->is_dead = false;
    machine_start(node->machine);
    ring_node_begin(node);
}

/* A group that owns nothing, and has never been a target, may be lost. */
static bool survives_a_loss(struct ring *ring, const struct pl_ring_group *listed)
{
    const struct ring_group *group = &ring->groups[listed->id];

    for (const struct pl_ring_replica *at = listed->replicas; at < listed->replicas + listed->replica_count;
         at++)
        if (ring->may_leave[at->node] || ring_place_of(ring, at->node)->is_dead)
            return false;
    return (group->members.voter_count == RING_VOTERS && group->members.old_voter_count == 0) ||
           (listed->id != PL_META_GROUP && group->move.epoch == 0 &&
            pl_ring_move_of(&ring->newest, listed->id) == NULL);
}

/* A write is on two of three disks, so a second one must not go for good before the first is made up for. */
static bool may_lose_node(struct run *run)
{
    const struct pl_ring *newest = &run->ring.newest;

    for (uint32_t i = 0; i < newest->group_count; i++)
        if (!survives_a_loss(&run->ring, &newest->groups[i]))
            return false;
    return newest->version != 0 && ring_find_leader(&run->ring, PL_META_GROUP) != NULL;
}

/* Mostly one that holds a replica of the meta group. */
static struct ring_node *choose_victim(struct run *run)
{
    struct ring_node *node = ring_any_node(&run->ring);

    return node->machine->meta.shard != NULL ? node : ring_any_node(&run->ring);
}

static uint16_t any_group(struct run *run)
{
    return run->ring.newest.groups[chance(run, run->ring.newest.group_count)].id;
}

static void disturb_ring(struct run *run)
{
    struct ring_node *node;

    if (strikes(run, DEATH) && may_lose_node(run)) {
        node = choose_victim(run);
        crash(run, node);
        node->is_dead = true;
        run->ring.events[RING_DEATHS]++;
    }
    if (strikes(run, LOST_DISK) && may_lose_node(run)) {
        replace_disk(run, choose_victim(run));
        run->ring.events[RING_LOST_DISKS]++;
    }
    if (strikes(run, DRAIN) && may_lose_node(run)) {
        node = choose_victim(run);
        if (ring_order(&run->ring,
                       (struct pl_planner_order){ PL_PLANNER_DRAIN, .node = node->machine->number })) {
            run->ring.may_leave[node->machine->number] = true;
            run->ring.events[RING_DRAINS]++;
        }
    }
    if (strikes(run, NEW_ZONE)) {
        node = ring_any_node(&run->ring);
        crash(run, node);
        draw_zone(run, node);
    }
}

/* Until then the ring is like old data whose meta group has had no leader yet. */
static bool enable_base(struct ring *ring)
{
    struct replica *leader = ring_find_leader(ring, PL_META_GROUP);

    if (leader == NULL || !pl_shard_leads(leader->shard))
        return false;
    if (!ring->has_bulk && !ring_has_new_tables(ring))
        return pl_shard_request_features(leader->shard, PL_FEATURES_BASE);
    return pl_shard_write_features(leader->shard, PL_FEATURE_NEWEST, NULL) == 0 &&
           pl_shard_request_features(leader->shard, PL_FEATURES_BASE | PL_FEATURE_NEWEST);
}

static void give_orders(struct run *run)
{
    struct ring *ring = &run->ring;
    struct pl_planner_order order = { PL_PLANNER_MOVE };

    if (run->upgrade_ms != 0 && run->has_many_commits && ring->has_old_commits)
        run->upgrade_ms = 1;
    if (run->upgrade_ms != 0 && ring->machines.now_ms >= run->upgrade_ms && ring->newest.version != 0 &&
        enable_base(ring))
        run->upgrade_ms = 0;
    if (strikes(run, ORDER_MOVE)) {
        order.partition = (uint16_t)chance(run, RING_PARTITIONS);
        order.group = any_group(run);
        ring->events[RING_ORDERED] +=
            ring_order(ring, order) && ring->newest.owners[order.partition].group != order.group;
    }
    if (ring->newest.move_count > 0 && strikes(run, ORDER_PAUSE) &&
        ring_order(ring, (struct pl_planner_order){ PL_PLANNER_PAUSE }))
        run->resume_ms = ring->machines.now_ms + chance(run, 200);
    if (!run->has_one_group && strikes(run, ORDER_GROUPS))
        ring_order(ring, (struct pl_planner_order){ PL_PLANNER_GROUPS, .count = (uint16_t)chance(run, 5) });
    if (strikes(run, ORDER_LEAD))
        ring_order(
            ring, (struct pl_planner_order){ PL_PLANNER_LEAD, .node = ring_any_node(ring)->machine->number });
}

/* As the leader of a cluster without the ring does, at any moment before or after `ring on`. */
static void take_in(struct run *run, struct replica *leader)
{
    struct pl_members members = pl_shard_members(leader->shard);
    uint16_t number = ring_any_node(&run->ring)->machine->number;

    if (members.old_voter_count > 0 || members.learner_count == PL_LEARNERS_MAX ||
        pl_members_has(&members, number) || pl_shard_may_have_ring(leader->shard))
        return;
    members.learners[members.learner_count++] = number;
    (void)pl_shard_change_members(leader->shard, &members);
}

static void disturb_leader(struct run *run)
{
    bool hands_over = strikes(run, HAND_OVER),
         takes_in = run->ring.newest.version == 0 && strikes(run, OLD_JOIN);
    struct replica *leader = hands_over || takes_in ? ring_find_leader(&run->ring, any_group(run)) : NULL;

    if (leader != NULL && hands_over)
        (void)pl_shard_leave(leader->shard);
    if (leader != NULL && takes_in)
        take_in(run, leader);
}

static void flood(struct run *run, const struct pl_move *move)
{
    if (move->state != PL_MOVE_COPYING && move->state != PL_MOVE_ASKING)
        return;
    run->ring.flood_until_ms = run->ring.machines.now_ms + 200 + chance(run, 400);
    run->ring.flooded = move->other;
}

static void freeze(struct run *run, struct replica *leader)
{
    if (leader == NULL)
        return;
    machine_freeze(leader->machine);
    run->ring.events[RING_FREEZES]++;
}

/* The steps of a move or a transaction take only moments, which faults at random times would seldom hit. */
static void disturb_group(struct run *run, uint16_t group)
{
    struct machines *machines = &run->ring.machines;
    struct replica *leader = ring_find_leader(&run->ring, group);
    uint64_t way = chance(run, 7);

    if (leader == NULL)
        return;
    if (way == 0)
        crash(run, ring_node_of(leader->machine));
    else if (way == 1)
        machines_cut_links(machines, leader->machine->place);
    else if (way == 2)
        leader->machine->paused_until_ms = machines->now_ms + chance(run, 1000);
    else if (way == 3)
        leader->machine->full_until_ms = machines->now_ms + chance(run, 1000);
    else if (way == 4)
        freeze(run, leader);
    else
        (void)pl_shard_leave(leader->shard);
}

static void disturb_move(struct run *run, uint16_t group)
{
    const uint16_t sides[] = { group, group, run->ring.groups[group].move.other, PL_META_GROUP };

    disturb_group(run, sides[chance(run, 4)]);
}

/* The schema stays as it is meanwhile, so that a barrier can succeed while the queues lag. */
static void begin_outage(struct run *run, uint16_t group)
{
    struct ring *ring = &run->ring;

    run->has_outage = false;
    ring->unreachable = group;
    ring->outage_until_ms = ring->machines.now_ms + OUTAGE_MS;
    ring->schema.due_ms = ring->outage_until_ms;
    ring->barrier.due_ms = ring->machines.now_ms + PL_CROSS_GROUP_WAIT_MS;
    ring->barrier.pause_ms = 100;
}

static void disturb_transaction(struct run *run)
{
    struct ring *ring = &run->ring;

    if (ring->transacting != RING_NOBODY && chance(run, 1000) < run->aimed_at_commits)
        disturb_group(run, chance(run, 2) == 0 ? ring->transacting : any_group(run));
    if (run->has_outage && ring_is_spread(ring) &&
        chance(run, ring->transacting != RING_NOBODY ? 8 : 300) == 0)
        begin_outage(run, ring->transacting != RING_NOBODY ? ring->transacting : any_group(run));
    ring->transacting = RING_NOBODY;
}

static void disturb_step(struct run *run)
{
    struct ring *ring = &run->ring;
    uint16_t group = ring->stepped;
    bool is_handed_off = ring->partitions[ring->last_moved].owner == RING_NOBODY;

    if (group == RING_NOBODY)
        return;
    ring->stepped = RING_NOBODY;
    if (chance(run, is_handed_off ? 400 : 1000) < run->aimed)
        disturb_move(run, group);
    if (chance(run, 1000) < run->floods)
        flood(run, &ring->groups[group].move);
    if (is_handed_off && chance(run, 8) == 0)
        ring->schema.due_ms = 0;
}

/* A replica that lags then may lack partitions when reads are no longer routed. */
static bool is_gathering(const struct pl_ring *newest)
{
    return newest->group_count == 2 && newest->groups[1].is_dissolving;
}

/* Two leaders may keep their majorities and still not reach each other. Mostly both ways. */
static void cut_pair(struct run *run)
{
    struct machines *machines = &run->ring.machines;
    uint64_t until_ms = machines->now_ms + chance(run, RUN_MS);
    uint16_t ends[2];

    for (int i = 0; i < 2; i++) {
        const struct replica *leader =
            chance(run, 3) != 0 ? ring_find_leader(&run->ring, any_group(run)) : NULL;

        ends[i] = (leader != NULL ? leader->machine : ring_any_node(&run->ring)->machine)->place;
    }
    if (ends[0] == ends[1])
        return;
    machines->cut_until_ms[ends[0]][ends[1]] = until_ms;
    if (chance(run, 3) != 0)
        machines->cut_until_ms[ends[1]][ends[0]] = until_ms;
    run->ring.events[RING_PAIR_CUTS]++;
}

static void restart(struct run *run, struct ring_node *node)
{
    if (node->machine->dir == NULL)
        return;
    crash(run, node);
    start(run, node);
    run->ring.events[RING_AIMED_RESTARTS]++;
}

/* A follower's journal may call committed what its leader has not applied. */
static void restart_follower(struct run *run)
{
    uint16_t group = any_group(run);
    const struct replica *leader = ring_find_leader(&run->ring, group);
    struct ring_node *node = ring_any_node(&run->ring);

    if (leader != NULL && replica_leads_slowly(leader) && node->machine != leader->machine &&
        machine_replica(node->machine, group) != NULL)
        restart(run, node);
}

/*
 * Of 1000 acknowledged writes, `restarts` are followed by a restart of their node, which loses its watermarks. As often, a
 * millisecond is tried for the restart of a follower.
 */
static void restart_aimed(struct run *run)
{
    struct ring_node *acknowledger = run->ring.just_acknowledged;

    run->ring.just_acknowledged = NULL;
    if (run->restarts == 0)
        return;
    if (acknowledger != NULL && chance(run, 1000) < run->restarts)
        restart(run, acknowledger);
    else if (run->ring.newest.version != 0 && chance(run, 1000) < run->restarts)
        restart_follower(run);
}

static void strike(struct run *run)
{
    struct machines *machines = &run->ring.machines;

    if (run->end_ms == 0) {
        give_orders(run);
        return;
    }
    if (run->has_many_commits && !ring_is_spread(&run->ring))
        return;
    run->ring.events[RING_SPREAD_MS] += ring_is_spread(&run->ring);
    if (strikes(run, CUT))
        machines_cut_links(machines, choose_victim(run)->machine->place);
    if (run->pair_cuts > 0 && chance(run, 100000) < run->pair_cuts)
        cut_pair(run);
    if (strikes(run, PAUSE))
        choose_victim(run)->machine->paused_until_ms = machines->now_ms + chance(run, 1500);
    if (strikes(run, FREEZE))
        freeze(run, ring_find_leader(&run->ring, any_group(run)));
    if (strikes(run, SLOW_DISK))
        choose_victim(run)->machine->slow_until_ms = machines->now_ms + chance(run, 1000);
    if (strikes(run, FULL_DISK))
        ring_any_node(&run->ring)->machine->full_until_ms = machines->now_ms + chance(run, 1500);
    if (strikes(run, CRASH))
        crash(run, choose_victim(run));
    for (uint16_t i = strikes(run, BLACKOUT) ? machines->count : 0; i > 0; i--)
        crash(run, &run->ring.nodes[i]);
    if (run->ring.calm_ms != 0 && is_gathering(&run->ring.newest) && machines->now_ms % 100 == 0 &&
        chance(run, 2) == 0)
        choose_victim(run)->machine->slow_until_ms = machines->now_ms + 200;
    if (strikes(run, DEAFNESS))
        ring_any_node(&run->ring)->deaf_until_ms = machines->now_ms + chance(run, 1500);
    if (strikes(run, OLD_RPC))
        ring_repeat_old_rpc(&run->ring);
    restart_aimed(run);
    disturb_step(run);
    disturb_transaction(run);
    disturb_leader(run);
    disturb_ring(run);
    give_orders(run);
}

static void pass_ms(struct run *run)
{
    struct machines *machines = &run->ring.machines;

    machines_pass_ms(machines);
    for (uint16_t i = 1; i <= machines->count && !failed(run); i++) {
        struct ring_node *node = &run->ring.nodes[i];

        if (machine_runs(node->machine)) {
            ring_server_pass_ms(node);
            ring_node_pass_ms(node);
        } else if (node->machine->dir == NULL && !node->is_dead && chance(run, run->down_ms) == 0) {
            start(run, node);
        }
    }
    if (!machines->healed && !failed(run))
        strike(run);
    if (machines->needs_admission && !failed(run))
        ring_copies_pass_ms(&run->ring);
    if (failed(run))
        return;
    if (run->ring.newest.is_paused && machines->now_ms >= run->resume_ms && machines->now_ms % 20 == 0)
        ring_order(&run->ring, (struct pl_planner_order){ PL_PLANNER_RESUME });
    ring_schema_pass_ms(&run->ring);
    ring_barrier_pass_ms(&run->ring);
    if (run->ring.archive != NULL)
        ring_archive_pass_ms(&run->ring);
    if (run->ring.is_silent)
        return;
    ring_clients_pass_ms(&run->ring);
    ring_reactions_pass_ms(&run->ring);
    ring_tellers_pass_ms(&run->ring);
    if (run->ring.has_scans)
        ring_snapshots_pass_ms(&run->ring);
}

/* ---- the end ------------------------------------------------------------------------------------------ */

/* One dead node may stay so, and its replica must be rebuilt unasked. But a drain waits unless three others remain. */
static void heal(struct run *run)
{
    struct machines *machines = &run->ring.machines;
    uint32_t alive = machines->count, staying = 0;

    for (uint16_t i = 1; i <= machines->count; i++)
        staying += !run->ring.may_leave[machines->at[i].number];
    machines->healed = true;
    run->ring.think_ms = run->ring.teller_think_ms = CALM_THINK_MS;
    if (run->ring.calm_ms != 0)
        run->ring.calm_ms = machines->now_ms + RECOVERY_MS;
    memset(machines->cut_until_ms, 0, sizeof machines->cut_until_ms);
    for (uint16_t i = 1; i <= machines->count; i++) {
        struct ring_node *node = &run->ring.nodes[i];

        node->machine->slow_until_ms = node->machine->paused_until_ms = node->machine->full_until_ms = 0;
        node->deaf_until_ms = 0;
        node->is_dead =
            node->is_dead && alive == machines->count && chance(run, 3) != 0 && staying > RING_VOTERS;
        alive -= node->is_dead;
    }
}

/* The load goes on meanwhile. */
static void settle(struct run *run)
{
    uint64_t writes = run->ring.events[RING_WRITES];
    const char *unrest = "";

    for (int i = 0; i < SETTLE_MS && !failed(run) && unrest != NULL; i++) {
        pass_ms(run);
        if (i % 20 == 0)
            unrest = run->ring.events[RING_WRITES] < writes + RING_CLIENTS ? "writes fail"
                                                                           : ring_find_unrest(&run->ring);
    }
    if (unrest != NULL)
        RING_FAIL(&run->ring, "and %d ms after healing, %s", SETTLE_MS, unrest);
    if (!failed(run))
        ring_check_remains(&run->ring);
}

static bool is_verified(const struct ring *ring)
{
    for (const struct ring_counter *counter = ring->counters; counter < ring->counters + RING_COUNTERS;
         counter++)
        if (!ring_counter_is_verified(counter))
            return false;
    return ring->has_backup;
}

/* No acknowledged write is lost or done twice, in the table or in its stream. */
static void verify(struct run *run)
{
    struct ring *ring = &run->ring;

    ring->is_resting = true;
    ring->think_ms = 5;
    for (int i = 0; i < RING_CLIENTS; i++) {
        ring->clients[i].doing = RING_IDLE;
        ring->clients[i].due_ms = 0;
    }
    for (int i = 0; i < RING_COUNTERS; i++)
        ring->counters[i].is_verified = false;
    for (int waited_ms = 0; !failed(run) && !is_verified(ring); pass_ms(run))
        if (++waited_ms == REST_MS)
            RING_FAIL(ring,
                      "the counters or their stream cannot be read, or no barrier succeeds, within %d ms",
                      REST_MS);
}

static void drain(struct run *run)
{
    struct ring *ring = &run->ring;
    const char *leftover;

    ring->is_silent = true;
    for (int waited_ms = 0; !failed(run) && (leftover = ring_find_leftover(ring)) != NULL; waited_ms += 20) {
        if (waited_ms >= REST_MS)
            RING_FAIL(ring, "and %d ms after the last request, %s", REST_MS, leftover);
        for (int i = 0; i < 20; i++)
            pass_ms(run);
    }
    if (!failed(run))
        ring_check_data(ring);
    ring_history_check(ring);
}

static void end_archive(struct run *run)
{
    uint64_t end_ms = run->ring.machines.now_ms;

    for (int waited_ms = 0; !failed(run) && !ring_archive_has_reached(&run->ring, end_ms); pass_ms(run))
        if (++waited_ms == REST_MS)
            RING_FAIL(&run->ring, "the archive does not catch up within %d ms", REST_MS);
    ring_archive_end(&run->ring);
}

/* ---- the run ------------------------------------------------------------------------------------------ */

/* Only the operator acts, and every request must succeed. */
static void draw_calm(struct run *run)
{
    run->density[ORDER_MOVE] = 500 + (uint32_t)chance(run, 4000);
    run->density[ORDER_GROUPS] = (uint32_t)chance(run, 50);
    run->down_ms = 1;
    run->ring.events[RING_CALM] = 1;
}

static void draw_faults(struct run *run)
{
    static const uint32_t most[FAULTS] = {
        [CRASH] = 80,        [BLACKOUT] = 8,       [CUT] = 40,        [PAUSE] = 30,      [SLOW_DISK] = 30,
        [FULL_DISK] = 40,    [HAND_OVER] = 80,     [DEATH] = 60,      [LOST_DISK] = 60,  [DRAIN] = 100,
        [NEW_ZONE] = 40,     [OLD_JOIN] = 3000,    [DEAFNESS] = 300,  [OLD_RPC] = 20000, [ORDER_MOVE] = 8000,
        [ORDER_PAUSE] = 500, [ORDER_GROUPS] = 100, [ORDER_LEAD] = 50, [FREEZE] = 200,
    };
    struct machines *machines = &run->ring.machines;
    uint64_t density = 1 + chance(run, 10);

#define DRAW(most) (chance(run, 2) == 0 ? 0 : (uint32_t)(chance(run, most) * density / 5))
    for (int i = 0; i < FAULTS; i++)
        run->density[i] = DRAW(most[i]);
    machines->loss = DRAW(60);
    machines->doubled = DRAW(100);
    machines->late = DRAW(40);
    machines->delay_ms = DRAW(30);
    run->ring.torn = DRAW(20);
    run->ring.long_turn_ms = DRAW(3000);
    run->aimed = (uint32_t)chance(run, 200);
    run->aimed_at_commits = DRAW(30);
    run->restarts = DRAW(20);
    run->has_outage = chance(run, 16) == 0;
    run->density[FREEZE] += 20;
    run->ring.has_faults = true;
    run->ring.calm_ms = UINT64_MAX;
    run->density[ORDER_MOVE] += 500;
    run->floods = machines->keep_log_bytes == 0 ? 0 : DRAW(600);
#undef DRAW
    machines->slow_sync_ms = 100 + (uint32_t)chance(run, 900);
    machines->crashes_at_start = run->density[CRASH] > 0;
    run->down_ms = 1 + (uint32_t)chance(run, 400);
}

/*
 * Under all faults at once, few transactions across groups commit. Here the faults begin when the data is spread, and many follow a
 * step of a transaction. The upgrade comes after the first such commit.
 */
static void draw_many_commits(struct run *run)
{
    run->has_many_commits = run->ring.has_faults = true;
    run->has_one_group = false;
    run->upgrade_ms = RUN_MS;
    run->density[ORDER_MOVE] = 500;
    run->density[CRASH] = run->density[CUT] = 50;
    run->aimed_at_commits = 10;
    run->down_ms = 400;
    run->ring.calm_ms = UINT64_MAX;
    run->ring.teller_think_ms = 20;
    run->ring.hot_branches = RING_BRANCHES;
}

/* Faults keep transactions from meeting. So half of these seeds have none, except for some restarts. */
static void draw_uneven(struct run *run)
{
    struct ring *ring = &run->ring;

    if (chance(run, 2) == 0)
        draw_faults(run);
    if (chance(run, 4) == 0)
        run->restarts = 10 + (uint32_t)chance(run, 40);
    ring->has_faults |= run->restarts > 0;
    ring->has_shared_adds = chance(run, 4) == 0 && !ring->has_claims;
    ring->calm_ms = UINT64_MAX;
    ring->found_ms = 0;
    ring->think_ms = 10 + (uint32_t)chance(run, 100);
    ring->teller_think_ms = 5 + (uint32_t)chance(run, 40);
    ring->hot_branches = 3 + (uint32_t)chance(run, RING_BRANCHES - 2);
    ring->readers = chance(run, 2) == 0 ? 0 : 4 + (uint32_t)chance(run, 4);
    run->has_one_group = false;
    run->density[ORDER_MOVE] = (uint32_t)chance(run, 500);
    run->down_ms += 1;
    run->end_ms = 0;
}

/* The tellers' accounts are in three groups, as the faults of transactions that only read need it. */
static bool is_wide(const struct ring *ring)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < ring->hot_branches; i++) {
        uint16_t owner = ring->partitions[ring->branch_partitions[i]].owner;
        uint32_t first = 0;

        while (ring->partitions[ring->branch_partitions[first]].owner != owner)
            first++;
        count += first == i && owner != RING_NOBODY;
    }
    return count >= 3;
}

/* The ring grows undisturbed, and only then gets its speeds and faults. */
static void spread_and_slow_down(struct run *run)
{
    struct ring *ring = &run->ring;

    while (!failed(run) && !is_wide(ring) && ring->machines.now_ms < RUN_MS)
        pass_ms(run);
    run->end_ms = ring->machines.now_ms + RUN_MS;
    machines_draw_speeds(&ring->machines, ring->readers > 0 ? MACHINES_SLOW_GROUPS : MACHINES_SLOW_LINKS);
    ring->late_ms = chance(run, 4) == 0 ? 0 : 8U * ring->machines.speeds.slow_ms;
}

/*
 * A deposed leader that has taken a write can answer nothing behind it, whether it asks for a confirmation or not. So once the
 * accounts are spread, hardly anything is written, and leaders are frozen in the middle of transactions that only read.
 */
static void depose_idle_leaders(struct run *run)
{
    struct ring *ring = &run->ring;

    while (!failed(run) && (!is_wide(ring) || ring_find_unrest(ring) != NULL) &&
           ring->machines.now_ms < RUN_MS)
        pass_ms(run);
    run->end_ms = ring->machines.now_ms + RUN_MS;
    run->density[FREEZE] = 200;
    ring->think_ms = RUN_MS;
    ring->teller_think_ms = 50;
    ring->readers = 8;
}

static void draw_deposed(struct run *run)
{
    struct ring *ring = &run->ring;

    run->has_one_group = false;
    run->down_ms = 1;
    run->upgrade_ms = 1;
    run->end_ms = 0;
    ring->has_faults = true;
    ring->calm_ms = UINT64_MAX;
    ring->found_ms = 0;
    ring->teller_think_ms = CALM_THINK_MS;
    ring->hot_branches = RING_BRANCHES;
    ring->schema.pause_ms = ring->barrier.pause_ms = 0;
}

/* The tables need the newest feature, so the faults wait for them. */
static void create_new_tables(struct run *run)
{
    struct ring *ring = &run->ring;

    run->end_ms = 0;
    run->upgrade_ms = 1;
    if (ring->has_claims) {
        ring->think_ms = 10 + (uint32_t)chance(run, 50);
        ring->schema.pause_ms = 100 + (uint32_t)chance(run, 1000);
    } else {
        ring->think_ms = ring->teller_think_ms = CALM_THINK_MS; /* so that the time goes to the calls */
    }
    while (!failed(run) && !ring->schema.has_accounts) {
        pass_ms(run);
        if (ring->machines.now_ms % (SETTLE_MS / 4) == 0)
            run->upgrade_ms = 1; /* a leader may have crashed with the request */
        if (ring->machines.now_ms > SETTLE_MS)
            RING_FAIL(ring, "the tables are not created");
    }
    run->end_ms = ring->is_uneven ? 0 : ring->machines.now_ms + RUN_MS;
}

/* ---- links of limited rate ---------------------------------------------------------------------------- */

enum { BALLAST_ITEMS = 2000, NARROW_MS_MAX = 120000, NARROW_SLACK_MS = 2000 };

/* The server's own sizes of pages, and no faults. */
static void draw_narrow(struct run *run)
{
    struct ring *ring = &run->ring;

    run->has_one_group = false;
    run->down_ms = 1;
    ring->machines.count = 4;
    ring->machines.page_bytes = 0;
    ring->machines.keep_log_bytes = 0;
    ring->machines.segment_bytes = 1 << 20;
    ring->replace_after_ms = 20000;
    ring->scribble_bytes = 100;
    ring->teller_think_ms = CALM_THINK_MS;
    ring->schema.pause_ms = 100;
    ring->barrier.pause_ms = 0;
    ring->has_ballast = true;
}

static void wait_narrow(struct run *run, uint64_t since_ms, const char *what)
{
    pass_ms(run);
    if (run->ring.machines.now_ms > since_ms + NARROW_MS_MAX)
        RING_FAIL(&run->ring, "%s takes over %d ms", what, NARROW_MS_MAX);
}

static void fill_with_ballast(struct run *run)
{
    struct ring *ring = &run->ring;

    ring->think_ms = CALM_THINK_MS;
    while (!failed(run) && (!ring_is_spread(ring) || ring_find_unrest(ring) != NULL))
        wait_narrow(run, 0, "spreading the ring");
    ring->think_ms = 2;
    for (ring->ballast_left = BALLAST_ITEMS; !failed(run) && ring->ballast_left > 0;)
        wait_narrow(run, 0, "filling the ring");
    ring->think_ms = CALM_THINK_MS;
    for (int i = 0; i < CALM_THINK_MS; i++)
        pass_ms(run);
}

/* All requests must succeed meanwhile. */
static void move_over_narrow_links(struct run *run)
{
    struct ring *ring = &run->ring;
    struct pl_planner_order order = { PL_PLANNER_MOVE, .partition = (uint16_t)chance(run, RING_PARTITIONS) };
    uint64_t since_ms = ring->machines.now_ms, needed_ms;

    do
        order.group = any_group(run);
    while (order.group == ring->partitions[order.partition].owner);
    while (!failed(run) && !ring_order(ring, order))
        wait_narrow(run, since_ms, "ordering a move");
    while (!failed(run) && ring->partitions[order.partition].owner != order.group)
        wait_narrow(run, since_ms, "a move");
    needed_ms = ring->groups[order.group].move.copied_bytes / ring->machines.link_bytes_per_ms;
    if (ring->machines.now_ms - since_ms > needed_ms * 3 / 2 + NARROW_SLACK_MS)
        RING_FAIL(ring, "a move takes %llu ms, and its link needs %llu",
                  (unsigned long long)(ring->machines.now_ms - since_ms), (unsigned long long)needed_ms);
}

static void copy_over_narrow_links(struct run *run)
{
    struct ring *ring = &run->ring;
    uint64_t since_ms = ring->machines.now_ms, copies = ring->machines.copies;

    ring->has_faults = true;
    ring->calm_ms = UINT64_MAX;
    while (!failed(run) && !may_lose_node(run))
        wait_narrow(run, since_ms, "completing all groups");
    if (!failed(run))
        replace_disk(run, ring_node_of(ring_find_leader(ring, PL_META_GROUP)->machine));
    while (!failed(run) && ring->machines.copies == copies)
        wait_narrow(run, since_ms, "a copy");
}

static void transfer_over_narrow_links(struct run *run)
{
    fill_with_ballast(run);
    run->ring.machines.link_bytes_per_ms = 125;
    if (!failed(run))
        move_over_narrow_links(run);
    copy_over_narrow_links(run);
    run->ring.machines.link_bytes_per_ms = 0;
}

/* ---- settings ----------------------------------------------------------------------------------------- */

/* Small logs, pages and times, so that all of them turn over within a run. */
static void draw_settings(struct run *run)
{
    struct ring *ring = &run->ring;
    struct machines *machines = &ring->machines;

    machines->count = (uint16_t)(4 + chance(run, chance(run, 2) == 0 ? 2 : MACHINES_MAX - 3));
    machines->founders =
        (struct pl_members){ .voters = { 1, 2, 3 }, .voter_count = chance(run, 2) == 0 ? 1 : RING_VOTERS };
    machines->keep_log_bytes = chance(run, 3) == 0 ? 0 : 1 + chance(run, 16 << 10);
    machines->segment_bytes = 32 << 10;
    machines->page_bytes = 50 + (uint32_t)chance(run, 3000);
    machines->checkpoint_ms = 200 + (uint32_t)chance(run, 1500);
    machines->settings.stream_retention_ms = chance(run, 3) == 0 ? 100 + (uint32_t)chance(run, 1000) : 0;
    machines->settings.ttl_sweep_ms = 200;
    run->has_one_group = chance(run, 5) == 0;
    ring->replace_after_ms = run->has_one_group && chance(run, 8) == 0 ? 20000 : 800 + chance(run, 1000);
    ring->found_ms = chance(run, 400);
    ring->think_ms = 30 + (uint32_t)chance(run, 220);
    ring->teller_think_ms = chance(run, 4) == 0 ? 10 : 20 + (uint32_t)chance(run, 100);
    ring->hot_branches = 2 + (uint32_t)chance(run, RING_BRANCHES - 1);
    if (ring->has_shared_adds) {
        ring->teller_think_ms = 10 + ring->teller_think_ms / 4; /* so that holders meet */
        ring->hot_branches = 2 + ring->hot_branches % 2;
    }
    ring->scribble_bytes = chance(run, 3) == 0 ? 2000 : 100;
    ring->schema.pause_ms = chance(run, 5) == 0 ? 0 : 100 + (uint32_t)chance(run, 1500);
    ring->barrier.pause_ms = chance(run, 2) == 0 ? 0 : 50 + (uint32_t)chance(run, 600);
    run->zones = (uint32_t)chance(run, 5);
    run->upgrade_ms = chance(run, 3) != 0 ? 1 : 1 + chance(run, 2 * RUN_MS);
}

/* With the default, fewer than six nodes get several groups only if they are large machines. */
static void draw_groups(struct run *run, uint64_t seed, uint16_t i)
{
    const char *asked = getenv("PL_GROUPS");
    uint32_t count = run->ring.machines.count;
    struct ring_node *node = &run->ring.nodes[i];

    node->has_set_groups = asked != NULL ? strcmp(asked, "default") != 0 : seed % DEFAULT_GROUPS_SEEDS != 0;
    node->has_set_groups |= run->needs_many_groups;
    if (run->has_one_group)
        node->groups = 0;
    else if (run->needs_many_groups)
        node->groups = 1;
    else if (node->has_set_groups)
        node->groups = i <= 2 || chance(run, count) < 2;
    else
        node->groups = count < 6 ? 2 : 1;
}

static void begin(struct run *run, uint64_t seed, enum ring_variant variant, const char *folder)
{
    struct ring *ring = &run->ring;
    struct machines *machines = &ring->machines;

    machines->random = seed * UINT64_C(0x9E3779B97F4A7C15) + 1;
    machines->wall_ms = NEW_YEAR_2026_MS;
    machines->partition_count = RING_PARTITIONS;
    machines->is_lazy = true;
    machines->finished = ring_server_finished;
    machines->opened = ring_node_opened;
    machines->role = ring_node_publish_role;
    machines->turned = ring_node_turned;
    machines->closing = ring_server_closing;
    machines->noted = ring_node_noted;
    ring_truth_init(ring);
    ring_clients_init(ring);
    run->end_ms = RUN_MS;
    run->needs_many_groups = ring->is_uneven || variant == RING_NARROW || variant == RING_DEPOSED;
    draw_settings(run);
    if (variant == RING_MANY_COMMITS)
        draw_many_commits(run);
    else if (ring->is_uneven)
        draw_uneven(run);
    else if (variant == RING_NARROW)
        draw_narrow(run);
    else if (variant == RING_DEPOSED)
        draw_deposed(run);
    else if (chance(run, 16) == 0 && !machines->needs_admission)
        draw_calm(run);
    else
        draw_faults(run);
    if (seed % PAIR_CUT_SEEDS == 0 && run->ring.events[RING_CALM] == 0 && variant != RING_NARROW &&
        variant != RING_DEPOSED && (!ring->is_uneven || run->aimed > 0))
        run->pair_cuts = 50 + (uint32_t)chance(run, 200);
    if (variant == RING_PLAIN && run->ring.events[RING_CALM] == 0 && chance(run, 4) == 0)
        machines_draw_speeds(machines, MACHINES_SLOW_DISKS);
    for (uint16_t i = 1; i <= machines->count; i++)
        ring->nodes[i].machine = &machines->at[i];
    if (variant == RING_WITH_ARCHIVE || variant == RING_MANY_COMMITS ||
        (variant == RING_UNIQUE && seed % UNIQUE_ARCHIVE_SEEDS == 0))
        ring_archive_begin(ring, folder);
    machines_open(machines, folder, (uint32_t)chance(run, 20));
    for (uint16_t i = 1; i <= machines->count; i++) {
        draw_groups(run, seed, i);
        draw_zone(run, &ring->nodes[i]);
        ring_node_begin(&ring->nodes[i]);
    }
}

static bool has_faults(const struct run *run)
{
    const struct ring *ring = &run->ring;

    return ring->machines.now_ms < run->end_ms || ring->machines.now_ms < ring->outage_until_ms ||
           (ring->copy.node != NULL && ring->copy.put_back_ms != 0);
}

void ring_run(uint64_t seed, enum ring_variant variant, const char *folder, uint64_t events[RING_EVENTS],
              char failure[512])
{
    struct run *run = calloc(1, sizeof *run);

    if (run == NULL)
        abort();
    run->ring.machines.needs_admission = variant == RING_WITH_OLD_COPIES;
    run->ring.has_shared_adds = variant == RING_SHARED_ADDS;
    run->ring.has_scans = variant == RING_WITH_SCANS;
    run->ring.has_bulk = variant == RING_LARGE;
    run->ring.has_claims = variant == RING_UNIQUE;
    run->ring.has_schedule = variant == RING_SCHEDULE;
    run->ring.is_uneven =
        variant == RING_UNEVEN || ((variant == RING_WITH_SCANS || variant == RING_UNIQUE) && seed % 2 == 1);
    begin(run, seed, variant, folder);
    if (variant == RING_WITH_SCANS && !run->ring.is_uneven)
        run->density[ORDER_GROUPS] = 200; /* so that it often comes back to one group */
    if (ring_has_new_tables(&run->ring))
        create_new_tables(run);
    if (run->ring.is_uneven)
        spread_and_slow_down(run);
    if (variant == RING_NARROW)
        transfer_over_narrow_links(run);
    if (variant == RING_DEPOSED)
        depose_idle_leaders(run);
    while (has_faults(run) && !failed(run))
        pass_ms(run);
    ring_copies_end(&run->ring);
    heal(run);
    settle(run);
    verify(run);
    drain(run);
    if (run->ring.archive != NULL)
        end_archive(run);
    run->ring.events[RING_ONE_GROUP] = run->ring.last_group == 0;
    run->ring.events[RING_MS] = run->ring.machines.now_ms;
    memcpy(failure, run->ring.machines.failure, sizeof run->ring.machines.failure);
    for (int i = 0; i < RING_EVENTS; i++)
        events[i] += run->ring.events[i];
    for (uint16_t i = 1; i <= run->ring.machines.count; i++)
        crash(run, &run->ring.nodes[i]);
    machines_close(&run->ring.machines);
    ring_clients_deinit(&run->ring);
    ring_tellers_deinit(&run->ring);
    ring_truth_deinit(&run->ring);
    for (int i = 0; i < RING_OLD_RPCS; i++)
        pl_buf_deinit(&run->ring.old_rpcs[i]);
    free(run);
}
