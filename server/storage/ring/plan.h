/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RING_PLAN_H
#define PL_STORAGE_RING_PLAN_H

#include "storage/ring/planner.h"

/** Private to the planner: what one call knows, and the parts that make its step. */
enum {
    PL_PLAN_REPLICAS = 3,
    PL_PLAN_STALLED_MS = 10000, /* what has begun is given up when a node or leader is missing this long */
    PL_PLAN_STAY_WINDOWS = 12,  /* how long a pinned partition or a new replica stays */
};

/** The arrays are in the order of the metadata. A part that changes nodes or groups ends the call. */
struct pl_ring_plan {
    struct pl_ring *ring;
    const struct pl_planner_view *view;
    struct pl_planner_step *step;
    uint32_t active, missing; /* nodes */
    uint64_t bytes;           /* of one replica of each group */
    struct pl_plan_node {
        const struct pl_ring_node *listed;
        const struct pl_planner_node *now;
        uint32_t held; /* replicas */
        uint32_t load; /* those that stay. Groups become equally large, so this stands for its partitions */
        int64_t room_bytes;      /* that it may still fill, once the copies and moves under way have ended */
        uint64_t promised_bytes; /* of that, what its empty groups will need */
    } nodes[PL_RING_SLOTS];
    uint32_t owned[PL_RING_GROUPS_MAX];
};

/** A group, with what its leader and its replicas have reported. */
struct pl_plan_group {
    struct pl_ring_group *listed;
    const struct pl_board_group *board; /* zeroes if nothing is known */
    bool has_leader;
    bool is_stalled; /* it has had no leader for PL_PLAN_STALLED_MS */
    bool is_current; /* the leader has seen the present replicas, and is not changing the members */
    uint64_t bytes;  /* the size of a new replica */
    uint32_t count, voters, staying;
    struct pl_plan_replica {
        struct pl_ring_replica *listed;
        struct pl_plan_node *node;
        const char *name;
        struct pl_replica_health health; /* zeroes if it has not reported */
        bool is_up, is_fit, is_leader, is_voter, is_learner, is_whole;
    } replicas[PL_RING_REPLICAS_MAX];
};

/* ---- plan.c ------------------------------------------------------------------------------------------- */

void pl_plan_init(struct pl_ring_plan *plan, struct pl_ring *ring, const struct pl_planner_view *view,
                  struct pl_planner_step *step);
void pl_plan_look(struct pl_ring_plan *plan, const struct pl_ring_group *listed, struct pl_plan_group *out);

/** Never NULL: a node that was not heard of is down. */
const struct pl_planner_node *pl_plan_seen(const struct pl_planner_view *view, uint16_t node);
/* Each returns NULL if there is none. */
struct pl_plan_node *pl_plan_find_node(struct pl_ring_plan *plan, uint16_t node);
const struct pl_plan_replica *pl_plan_replica_on(const struct pl_plan_group *group, uint16_t node);
/** An active node that could get a vote in the group, now or when it is back. */
const struct pl_plan_node *pl_plan_find_spare(const struct pl_ring_plan *plan,
                                              const struct pl_plan_group *group, uint16_t except);
const struct pl_plan_replica *pl_plan_find_missing_voter(const struct pl_plan_group *group, uint16_t except);

/** The place of a listed group in the metadata. */
uint32_t pl_plan_index_of(const struct pl_ring_plan *plan, uint16_t group);
/** It owns nothing and is in no move, so removing it loses nothing. */
bool pl_plan_is_empty(const struct pl_ring_plan *plan, const struct pl_ring_group *group);
/** So many nodes are missing that the cause is the network or a whole zone, and copying data would not help. */
bool pl_plan_is_repair_paused(const struct pl_ring_plan *plan);
bool pl_plan_is_overdue(const struct pl_ring_plan *plan, const struct pl_plan_node *node);
bool pl_plan_is_stalled(const struct pl_ring_plan *plan, const struct pl_plan_node *node);
/** Less than PL_PLAN_STAY_WINDOWS ago. 0 stands for never. */
bool pl_plan_is_recent(const struct pl_ring_plan *plan, uint32_t wall_s);
/** How many voters a group needs before it may own partitions. */
uint32_t pl_plan_voters_needed(const struct pl_ring_plan *plan);
/** As in "g2 has no leader: n4, n5 are missing". Returns `rc`. */
int pl_plan_say_leaderless(const struct pl_plan_group *group, int rc, struct pl_reason *why);

/**
 * Make the step, or add to one that changes the metadata. With several groups the text names `group`, which may be NULL.
 * Returns true, as does each part below that has made a step.
 */
bool pl_plan_decide(struct pl_ring_plan *plan, enum pl_planner_action action,
                    const struct pl_ring_group *group, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* ---- planner_disks.c ---------------------------------------------------------------------------------- */

/** Part of pl_plan_init(). */
void pl_plan_measure_disks(struct pl_ring_plan *plan);
bool pl_plan_has_room(const struct pl_plan_node *node, uint64_t bytes);
bool pl_plan_can_take_replica(const struct pl_plan_node *node, uint64_t bytes);
/** What a new replica needs. One of an empty group needs room for a group of average size. */
uint64_t pl_plan_replica_bytes(const struct pl_ring_plan *plan, const struct pl_plan_group *group);
/** Take note of a replica, or of a move, that the metadata has got. */
void pl_plan_reserve_replica(struct pl_ring_plan *plan, const struct pl_plan_group *group,
                             struct pl_plan_node *node, uint64_t has_bytes);
void pl_plan_reserve_move(struct pl_ring_plan *plan, const struct pl_ring_move *move);

/* ---- planner_nodes.c ---------------------------------------------------------------------------------- */

bool pl_plan_admit_nodes(struct pl_ring_plan *plan);
bool pl_plan_update_nodes(struct pl_ring_plan *plan);
bool pl_plan_explain_nodes(struct pl_ring_plan *plan);

/* ---- planner_groups.c --------------------------------------------------------------------------------- */

/** The groups that are not dissolving. */
uint32_t pl_plan_count_staying(const struct pl_ring_plan *plan);
uint32_t pl_plan_groups_max(const struct pl_ring_plan *plan);
uint32_t pl_plan_groups_wanted(const struct pl_ring_plan *plan);
bool pl_plan_remove_groups(struct pl_ring_plan *plan);
bool pl_plan_arrange_groups(struct pl_ring_plan *plan);
bool pl_plan_explain_groups(struct pl_ring_plan *plan);

/* ---- planner_replicas.c ------------------------------------------------------------------------------- */

bool pl_plan_retire_replicas(struct pl_ring_plan *plan);
bool pl_plan_place_replicas(struct pl_ring_plan *plan);
bool pl_plan_balance_replicas(struct pl_ring_plan *plan);
bool pl_plan_explain_replicas(struct pl_ring_plan *plan, const struct pl_plan_group *group);

/* ---- planner_members.c -------------------------------------------------------------------------------- */

/** The node that should lead the group; 0: any. */
uint16_t pl_plan_preferred_leader(const struct pl_ring_plan *plan, const struct pl_plan_group *group);
bool pl_plan_change_members(struct pl_ring_plan *plan, const struct pl_plan_group *group);
bool pl_plan_return_lead(struct pl_ring_plan *plan, const struct pl_plan_group *group);

/* ---- planner_moves.c ---------------------------------------------------------------------------------- */

enum pl_plan_readiness {
    PL_PLAN_READY,
    PL_PLAN_SOON,  /* it becomes ready without anybody's help */
    PL_PLAN_STUCK, /* a node must return, or get disk space */
};

/** Can the group receive a partition of that size? If not, `why` says so; it may be NULL. */
enum pl_plan_readiness pl_plan_check_target(struct pl_ring_plan *plan, const struct pl_plan_group *target,
                                            uint64_t bytes, struct pl_reason *why);
/** The disk space that the partition takes, as far as it is known. For partition 0, which never moves, the average. */
uint64_t pl_plan_partition_bytes(const struct pl_ring_plan *plan, const struct pl_plan_group *group,
                                 uint16_t partition);
/** Its home receives a partition already. */
bool pl_plan_is_home_busy(const struct pl_ring_plan *plan, const struct pl_ring_group *target);
/** False: no epoch is left. */
bool pl_plan_begin_move(struct pl_ring_plan *plan, uint16_t partition, uint16_t to, bool is_pinned);
/** The dissolving group has somewhere to put its partitions, now or soon. */
bool pl_plan_can_dissolve(struct pl_ring_plan *plan, const struct pl_plan_group *group);
bool pl_plan_may_begin_moves(const struct pl_ring_plan *plan);
/** The planner moves it only if its group is dissolved. */
bool pl_plan_must_stay(const struct pl_ring_plan *plan, uint16_t partition);
/** Every group has its share of partitions, and none is moving. */
bool pl_plan_has_shared_out(struct pl_ring_plan *plan);
/** Let the groups become equal in their number of partitions again. */
void pl_plan_even_out(struct pl_ring_plan *plan);
bool pl_plan_move_partitions(struct pl_ring_plan *plan);
uint32_t pl_plan_moves_left(struct pl_ring_plan *plan);
bool pl_plan_explain_moves(struct pl_ring_plan *plan);

/* ---- planner_usage.c ---------------------------------------------------------------------------------- */

bool pl_plan_limit_hot(struct pl_ring_plan *plan);
/** Only after pl_plan_limit_hot() has found nothing to do. */
bool pl_plan_balance_usage(struct pl_ring_plan *plan);

#endif
