/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RING_PLANNER_H
#define PL_STORAGE_RING_PLANNER_H

#include "storage/ring/board.h"

/**
 * Decides the next step of the ring's self-management. These are pure functions of the metadata and of what a node has
 * heard, so any leader continues where another has stopped. The meta group's leader changes the metadata. Each group's
 * leader changes its own members to match it, and reports them. So a replica moves in these steps:
 *
 *     metadata: a new replica, the old one is leaving ─▸ add a learner ┄▸ it has all data ─▸ it takes the vote
 *                                                                   ─▸ metadata: the old one is retired
 */
enum { PL_PLANNER_NODES_MAX = PL_RING_SLOTS + 16 };

struct pl_planner_node {
    struct pl_ring_node identity; /* as it says itself; valid only while it is up, except for `id` */
    bool is_up;
    uint64_t missing_ms; /* since it was last heard */
    uint64_t up_ms;      /* for so long it has been heard without a break */
    bool is_fit;         /* it can open a replica, and has room for writes */
    uint64_t disk_bytes, disk_free_bytes;
    uint64_t ring_version; /* of the metadata that it has stored */
    bool wants_to_join;    /* it has seen the metadata, and has never been listed in it */
    uint16_t replaces;     /* the missing node whose name it takes; 0: none */
};

struct pl_planner_view {
    struct pl_planner_node nodes[PL_PLANNER_NODES_MAX];
    uint32_t node_count;
    struct pl_board board; /* it may list other groups and replicas than the metadata */
    uint64_t now_ms;       /* on the board's clock */
    uint32_t voters;       /* how many each group should have: 1 or 3 */
    uint64_t replace_after_ms;
    uint64_t balance_window_ms, balance_min_writes; /* as the settings say */

    /* pl_shard_plan() fills these in. */
    uint32_t wall_s;
    bool needs_maintenance; /* a backfill or cleanup is under way, which ends only while no partition moves */
};

enum pl_planner_action {
    PL_PLAN_NOTHING,  /* the ring is as it should be */
    PL_PLAN_WAIT,     /* it is not, but no step is possible now */
    PL_PLAN_METADATA, /* commit the changed metadata */
    PL_PLAN_MEMBERS,  /* change the group's members */
    PL_PLAN_TRANSFER, /* transfer the group's leadership */
};

struct pl_planner_step {
    enum pl_planner_action action;
    struct pl_members members; /* PL_PLAN_MEMBERS: replica ids */
    uint16_t heir;             /* PL_PLAN_TRANSFER: a replica id */
    bool is_stuck;             /* PL_PLAN_WAIT: for an operator, or for a node that may never return */
    struct pl_reason text;     /* for operators: what is done or awaited */
};

/**
 * The meta group's next step. For PL_PLAN_METADATA, `ring` becomes the next version; otherwise it is unchanged. What a
 * group's leader has to do is a PL_PLAN_WAIT here.
 */
void pl_planner_next(struct pl_ring *ring, const struct pl_planner_view *view, struct pl_planner_step *out);

/**
 * The next step of a group's leader, whose report on the board is current: PL_PLAN_MEMBERS, PL_PLAN_TRANSFER or none. It
 * never adds or promotes a replica that is leaving.
 */
void pl_planner_next_in_group(const struct pl_ring *ring, uint16_t group, const struct pl_planner_view *view,
                              struct pl_planner_step *out);

/** How many partitions must still move until the ring is balanced, including those under way. */
uint32_t pl_planner_moves_left(const struct pl_ring *ring, const struct pl_planner_view *view);

/** Make the first version from the members of a cluster. PL_EINVALID, with a sentence: a member is not up. */
int pl_planner_found(struct pl_ring *out, const struct pl_members *members, uint32_t partition_count,
                     const struct pl_planner_view *view, struct pl_reason *why);

/** What an operator asks for. */
struct pl_planner_order {
    enum {
        PL_PLANNER_DRAIN, /* `node` */
        PL_PLANNER_LEAD,  /* `node` leads the groups in which it votes, until their next election */
        PL_PLANNER_MOVE,  /* `partition` to `group` */
        PL_PLANNER_PAUSE, /* also cancels the moves under way */
        PL_PLANNER_RESUME,
        PL_PLANNER_GROUPS, /* `count` in the whole ring; 0: as the nodes say */
    } kind;
    uint16_t node, partition, group, count;
};

/**
 * 1: `ring` has become the next version. 0: the metadata says so already. PL_EINVALID, with cause and remedy: it cannot be
 * done. PL_EINUSE, with a sentence: it can be done later, such as when another move is over.
 */
int pl_planner_obey(struct pl_ring *ring, const struct pl_planner_order *order,
                    const struct pl_planner_view *view, struct pl_reason *why);

#endif
