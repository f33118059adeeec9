/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_UNIT_RING_MODEL_H
#define PL_TESTS_UNIT_RING_MODEL_H

#include "storage/ring/planner.h"

#include "test.h"

/**
 * Groups that elect, copy, move partitions and report, around the real planner and board. Every step of the planner is
 * checked against what is true. Node N is called "nN". With `chance` set, groups act late, by old metadata, and their
 * reports are late.
 */
enum {
    REPLACE_AFTER_MS = 60000,
    ROUNDS_MAX = 3000,
    PARTITIONS = 64,
    PARTITION_KIB = 1 << 14,
    IDS_MAX = 1024
};

struct model_group {
    struct pl_ring_group listed; /* as its leader has seen it */
    struct pl_group_report truth, sent;
    uint16_t leader, sender; /* nodes */
    bool is_led;
};

static struct pl_ring ring;
static struct pl_planner_view view;
static struct pl_planner_step step;
static struct model_group groups[IDS_MAX];
static bool is_whole[UINT16_MAX + 1], lacks_modules[PL_PLANNER_NODES_MAX + 1];
static bool is_copying, are_moves_slow; /* new replicas do not become whole; targets copy for ever */
static uint16_t true_owners[PARTITIONS];
static uint32_t moved[IDS_MAX], received[IDS_MAX]; /* partitions, by the group that gave and took them */
static uint32_t usage_of[PARTITIONS][PL_USAGE_KINDS];
static uint64_t file_bytes[UINT16_MAX + 1]; /* by replica: as last reported */
static uint64_t chance, seed;
static uint8_t default_groups;
static bool sets_groups; /* from the fourth node on, so that three nodes have one group */

#define REQUIRE(condition) CHECK_MSG(condition, "seed %llu: %s", (unsigned long long)seed, step.text.text)

static inline bool happens(uint32_t percent)
{
    return chance == 0 || test_random(&chance) % 100 < percent;
}

static inline struct pl_planner_node *node(uint16_t id)
{
    return &view.nodes[id - 1];
}

static inline uint16_t add_node(char zone)
{
    uint16_t id = (uint16_t)++view.node_count;

    *node(id) = (struct pl_planner_node){ .identity = { .id = id,
                                                        .groups = default_groups,
                                                        .has_set_groups =
                                                            default_groups != 1 || (sets_groups && id > 3),
                                                        .zone = { zone == '-' ? '\0' : zone } },
                                          .is_up = true,
                                          .up_ms = REPLACE_AFTER_MS,
                                          .is_fit = true,
                                          .disk_free_bytes = UINT64_C(1) << 40,
                                          .wants_to_join = true };
    snprintf(node(id)->identity.name, sizeof node(id)->identity.name, "n%u", id);
    return id;
}

/* ---- groups ------------------------------------------------------------------------------------------- */

static inline struct pl_usage measure(uint16_t group)
{
    struct pl_partition_usage owned[PARTITIONS];
    uint32_t count = 0;

    for (uint16_t p = 0; p < (uint16_t)PARTITIONS; p++)
        if (true_owners[p] == group)
            owned[count++] = (struct pl_partition_usage){ p, { usage_of[p][0], usage_of[p][1] } };
    return pl_usage_sum_up(owned, count, groups[group].truth.move_epoch);
}

static inline void hear(const struct pl_ring_group *listed, const struct pl_ring_replica *replica,
                        const struct pl_group_report *lead)
{
    struct pl_usage usage = measure(listed->id);
    uint64_t live_bytes = is_whole[replica->id] ? usage.total[PL_USAGE_KIB] * UINT64_C(1024) : 0;
    struct pl_replica_report report = { .usage = usage,
                                        .id = replica->id,
                                        .group = listed->id,
                                        .lead = *lead,
                                        .health = { .is_whole = is_whole[replica->id],
                                                    .is_fit = true,
                                                    .lacks_modules = lacks_modules[replica->node],
                                                    .live_bytes = live_bytes } };

    file_bytes[replica->id] = live_bytes;
    report.health.store_bytes = file_bytes[replica->id];
    pl_board_hear(&view.board, replica->node, &report, view.now_ms);
}

static inline void report(const struct pl_ring_group *listed, const struct pl_group_report *lead,
                          uint16_t leader)
{
    static const struct pl_group_report follows;

    for (const struct pl_ring_replica *at = listed->replicas; at < listed->replicas + listed->replica_count;
         at++)
        if (node(at->node)->is_up)
            hear(listed, at, at->node == leader ? lead : &follows);
}

static inline void elect(const struct pl_ring_group *listed, struct model_group *group)
{
    const struct pl_members *members = &group->truth.members;
    uint16_t candidate = 0;
    int up = 0;

    for (int i = 0; i < members->voter_count; i++) {
        uint16_t id = pl_ring_find_replica(listed, members->voters[i])->node;

        up += node(id)->is_up;
        if (node(id)->is_up && (candidate == 0 || id == group->leader))
            candidate = id;
    }
    if (2 * up > members->voter_count && (!group->is_led || candidate != group->leader)) {
        group->leader = candidate;
        group->truth.term++;
    }
    group->is_led = 2 * up > members->voter_count;
}

static inline void copy_data(const struct pl_ring_group *listed, struct model_group *group)
{
    memset(group->truth.whole, 0, sizeof group->truth.whole);
    for (uint32_t i = 0, count = 0; i < listed->replica_count; i++) {
        const struct pl_ring_replica *replica = &listed->replicas[i];

        if (!pl_members_has(&group->truth.members, replica->id))
            continue;
        is_whole[replica->id] |= node(replica->node)->is_up && !is_copying && happens(50);
        if (is_whole[replica->id])
            group->truth.whole[count++] = replica->id;
    }
}

static inline void take_part(const struct pl_ring_move *move, uint16_t id)
{
    struct pl_group_report *truth = &groups[id].truth;
    bool is_cancelled = move->state == PL_RING_MOVE_CANCELLED;

    if (id == move->from) {
        if (move->state == PL_RING_MOVE_GAINED) {
            truth->move_epoch = move->epoch;
            truth->move_state = PL_MOVE_GIVEN;
        }
    } else if (truth->move_epoch != move->epoch) {
        truth->move_epoch = move->epoch;
        truth->move_state = PL_MOVE_COPYING;
    } else if (truth->move_state == PL_MOVE_COPYING && (is_cancelled || !are_moves_slow)) {
        truth->move_state = is_cancelled || !happens(95) ? PL_MOVE_ABORTED : PL_MOVE_ASKING;
    } else if (truth->move_state == PL_MOVE_ASKING && groups[move->from].is_led) {
        REQUIRE(true_owners[move->partition] == move->from);
        true_owners[move->partition] = id;
        truth->move_state = PL_MOVE_GAINED;
        moved[move->from]++;
        received[id]++;
    }
}

static inline bool lists_nodes(const struct pl_ring_group *listed)
{
    for (uint32_t i = 0; i < listed->replica_count; i++)
        if (pl_ring_find_node(&ring, listed->replicas[i].node) == NULL)
            return false;
    return true;
}

/* The leader has its own report and its own version of the metadata. */
static inline void ask_as_leader(struct pl_ring_group *listed, const struct model_group *group,
                                 struct pl_planner_step *out)
{
    struct pl_board_group *board = &view.board.groups[listed - ring.groups], heard = *board;
    struct pl_ring_group newest = *listed;

    report(listed, &group->truth, group->leader);
    *listed = group->listed;
    pl_planner_next_in_group(&ring, listed->id, &view, out);
    *listed = newest;
    *board = heard;
}

static inline bool lead(struct pl_ring_group *listed, struct model_group *group)
{
    struct pl_planner_step own;

    if (happens(50) || group->truth.version == 0 || !lists_nodes(&group->listed)) {
        group->listed = *listed;
        group->truth.version = ring.version;
    }
    ask_as_leader(listed, group, &own);
    if (own.action == PL_PLAN_TRANSFER) {
        REQUIRE(pl_members_has_voter(&group->truth.members, own.heir));
        group->leader = pl_ring_find_replica(listed, own.heir)->node;
        group->truth.term++;
    } else if (own.action == PL_PLAN_MEMBERS) {
        for (int i = 0; i < own.members.voter_count; i++)
            REQUIRE(is_whole[own.members.voters[i]]);
        REQUIRE(pl_members_has_voter(&own.members, pl_ring_replica_on(listed, group->leader)->id));
        group->truth.members = own.members;
    }
    return own.action != PL_PLAN_NOTHING;
}

/* True if it has changed. */
static inline bool run_group(struct pl_ring_group *listed)
{
    struct model_group *group = &groups[listed->id];
    const struct pl_ring_move *move = pl_ring_move_of(&ring, listed->id);
    struct pl_group_report before = group->truth;
    bool was_led = group->is_led;

    if (listed->founder != 0 && group->truth.members.voter_count == 0) {
        group->truth.members = (struct pl_members){ .voters = { listed->founder }, .voter_count = 1 };
        is_whole[listed->founder] = true;
    }
    elect(listed, group);
    if (group->is_led && happens(70)) {
        copy_data(listed, group);
        lead(listed, group);
        if (move != NULL)
            take_part(move, listed->id);
    }
    if (happens(60) || group->sender != group->leader) {
        group->sent = group->truth;
        group->sender = group->leader;
    }
    report(listed, &group->sent, group->is_led ? group->sender : 0);
    return was_led != group->is_led || !pl_group_report_equal(&before, &group->truth);
}

/* ---- the planner -------------------------------------------------------------------------------------- */

static inline void check_group(const struct pl_ring_group *listed)
{
    const struct pl_members *members = &groups[listed->id].truth.members;

    for (int i = 0; i < members->voter_count; i++)
        REQUIRE(pl_ring_find_replica(listed, members->voters[i]) != NULL);
    for (int i = 0; i < members->learner_count; i++)
        REQUIRE(pl_ring_find_replica(listed, members->learners[i]) != NULL);
    REQUIRE(listed->id < IDS_MAX && listed->version <= ring.version);
}

static inline void check_moves(void)
{
    for (const struct pl_ring_move *move = ring.moves; move < ring.moves + ring.move_count; move++) {
        REQUIRE(move->epoch > PL_FIRST_EPOCH && move->epoch <= ring.last_epoch);
        REQUIRE(pl_ring_find_group(&ring, move->to)->founder == 0);
        REQUIRE(groups[move->to].truth.members.voter_count > 1 || view.voters == 1 ||
                groups[0].truth.members.voter_count == 1);
    }
    for (uint32_t p = 0; p < PARTITIONS; p++) {
        const struct pl_ring_move *move = pl_ring_move_of(&ring, true_owners[p]);

        REQUIRE(ring.owners[p].group == true_owners[p] || (move != NULL && move->partition == p));
    }
}

/* Decoding checks that the metadata does not contradict itself. */
static inline void commit(void)
{
    static struct pl_ring decoded;
    struct pl_buf bytes = { 0 };
    int rc;

    pl_ring_encode(&ring, &bytes);
    rc = pl_ring_decode(pl_buf_view(&bytes), &decoded, NULL);
    pl_buf_deinit(&bytes);
    REQUIRE(rc == 0);
    check_moves();
    pl_board_follow(&view.board, &ring, view.now_ms);
}

/* Only of a node that a test has given a size. */
static inline void fill_disk(struct pl_planner_node *at)
{
    uint64_t used = 0;

    for (uint32_t i = 0; i < ring.group_count; i++) {
        const struct pl_ring_replica *replica = pl_ring_replica_on(&ring.groups[i], at->identity.id);

        used += replica == NULL ? 0 : file_bytes[replica->id];
    }
    REQUIRE(used <= at->disk_bytes / 10 * 9);
    at->disk_free_bytes = at->disk_bytes - used;
}

/* True if anything has changed. */
static inline bool run_round(void)
{
    uint64_t version = ring.version;
    bool changed = false;

    for (uint16_t id = 1; id <= (uint16_t)view.node_count; id++) {
        node(id)->wants_to_join &= pl_ring_find_node(&ring, id) == NULL;
        if (node(id)->is_up && happens(70))
            node(id)->ring_version = version;
    }
    for (uint32_t i = 0; i < ring.group_count; i++)
        changed = run_group(&ring.groups[i]) || changed;
    for (uint32_t i = 0; i < view.node_count; i++)
        if (view.nodes[i].disk_bytes != 0)
            fill_disk(&view.nodes[i]);
    if (groups[PL_META_GROUP].is_led) {
        pl_planner_next(&ring, &view, &step);
        REQUIRE(ring.version == version + (step.action == PL_PLAN_METADATA) &&
                step.action <= PL_PLAN_METADATA);
    }
    for (uint32_t i = 0; i < ring.group_count; i++)
        check_group(&ring.groups[i]);
    if (ring.version != version)
        commit();
    return changed || ring.version != version;
}

/* Runs until the planner rests or waits. No time passes. */
static inline void settle(void)
{
    for (int i = 0; run_round(); i++)
        REQUIRE(i < ROUNDS_MAX);
}

static inline void pass_time(uint64_t ms)
{
    view.now_ms += ms;
    view.wall_s = (uint32_t)(1 + view.now_ms / 1000);
    for (struct pl_planner_node *at = view.nodes; at < view.nodes + view.node_count; at++) {
        at->missing_ms = at->is_up ? 0 : at->missing_ms + ms;
        at->up_ms = at->is_up ? at->up_ms + ms : 0;
    }
}

static inline int obey(struct pl_planner_order order, struct pl_reason *why)
{
    uint64_t version = ring.version;
    int rc = pl_planner_obey(&ring, &order, &view, why);

    REQUIRE(ring.version == version + (rc == 1));
    if (rc == 1)
        commit();
    return rc;
}

static inline void found(struct pl_members members)
{
    CHECK(pl_planner_found(&ring, &members, PARTITIONS, &view, NULL) == 0);
    memset(groups, 0, sizeof groups);
    memset(is_whole, 0, sizeof is_whole);
    memset(true_owners, 0, sizeof true_owners);
    memset(file_bytes, 0, sizeof file_bytes);
    for (uint32_t p = 0; p < PARTITIONS; p++) {
        usage_of[p][PL_USAGE_WRITES] = 0;
        usage_of[p][PL_USAGE_KIB] = PARTITION_KIB;
    }
    view.board.group_count = 0;
    groups[PL_META_GROUP].truth.members = members;
    for (int i = 0; i < members.voter_count; i++)
        is_whole[members.voters[i]] = true;
    commit();
}

static inline void forget_moves(void)
{
    memset(moved, 0, sizeof moved);
    memset(received, 0, sizeof received);
}

/* A node for each letter, in that zone; `-` is none. The first founds the ring. Each should lead `count` groups. */
static inline void begin_with(const char *zones, uint8_t count, uint32_t voters)
{
    view = (struct pl_planner_view){ .now_ms = 1,
                                     .wall_s = 1,
                                     .balance_min_writes = 1000,
                                     .voters = voters,
                                     .replace_after_ms = REPLACE_AFTER_MS };
    is_copying = are_moves_slow = false;
    chance = 0;
    default_groups = count;
    sets_groups = true;
    memset(lacks_modules, 0, sizeof lacks_modules);
    forget_moves();
    while (*zones != '\0')
        add_node(*zones++);
    found((struct pl_members){ .voters = { 1 }, .voter_count = 1 });
    settle();
}

/* As if all nodes were restarted without --groups. Later ones lack it too. */
static inline void unset_groups(void)
{
    sets_groups = false;
    for (uint16_t id = 1; id <= (uint16_t)view.node_count; id++)
        node(id)->identity.has_set_groups = false;
    settle();
}

static inline void lose(uint16_t id, uint64_t missing_ms)
{
    node(id)->is_up = false;
    node(id)->missing_ms = missing_ms;
    settle();
}

static inline void drain(uint16_t id)
{
    CHECK(obey((struct pl_planner_order){ .kind = PL_PLANNER_DRAIN, .node = id }, NULL) == 1);
    settle();
}

/* The ring rests, its groups are equally large, and each is led by its home. */
static inline void check_balanced(void)
{
    REQUIRE(step.action == PL_PLAN_NOTHING && ring.move_count == 0 &&
            pl_planner_moves_left(&ring, &view) == 0);
    for (const struct pl_ring_group *group = ring.groups; group < ring.groups + ring.group_count; group++) {
        REQUIRE(pl_ring_count_owned(&ring, group->id) - PARTITIONS / ring.group_count <= 1);
        REQUIRE(ring.group_count == 1 ? group->home == 0 : pl_ring_replica_on(group, group->home) != NULL);
        REQUIRE(ring.group_count == 1 || view.voters == 1 || group->guest != 0 ||
                groups[group->id].leader == group->home);
    }
}

#define CHECK_WAITS(part)                                                                                    \
    CHECK_MSG(step.action == PL_PLAN_WAIT && strstr(step.text.text, part) != NULL, "%s", step.text.text)

#endif
