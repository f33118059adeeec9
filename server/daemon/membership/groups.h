/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_GROUPS_H
#define PL_DAEMON_MEMBERSHIP_GROUPS_H

#include "daemon/membership/roster.h"

/** A ring's groups as a roster shows them: the metadata, joined with what nodes and replicas have reported. */

static inline bool pl_groups_are_several(const struct pl_roster *roster)
{
    return roster->ring.group_count > 1;
}

struct pl_replica_view {
    const struct pl_roster_node *node;
    bool is_up; /* its node is heard */
    bool is_voter, is_leaving;
    struct pl_replica_health health; /* zeroes if it has not reported */
    uint64_t heard_ms;               /* monotonic: when it last did; 0: never */
};

/** Good as long as the roster is unchanged. It points into itself, so it cannot be copied. */
struct pl_group_view {
    uint16_t id;
    uint32_t owned, writes_per_second;
    uint64_t bytes;   /* of the largest replica */
    bool has_data;    /* it owns a partition, or is in a move */
    bool is_changing; /* its voters are being changed, or not known */
    uint32_t count, voters;
    struct pl_replica_view replicas[PL_RING_REPLICAS_MAX];
    const struct pl_replica_view *leader; /* NULL: none is heard */
};

/** A group that is not listed has no replicas. */
void pl_groups_look(const struct pl_roster *roster, uint16_t group, struct pl_group_view *out);

/** NULL: the node has none. */
const struct pl_replica_view *pl_groups_replica_on(const struct pl_group_view *group,
                                                   const struct pl_roster_node *node);

/** The sums over a node's replicas. */
struct pl_holdings {
    uint32_t votes;
    uint32_t partitions, partitions_led;
    uint64_t bytes;
    uint32_t copies, copied_percent; /* the replicas that lack data, and their mean progress */
    bool is_unfit, lacks_modules;    /* any of them */
};
struct pl_holdings pl_groups_held_by(const struct pl_roster *roster, const struct pl_roster_node *node);

/* The checks pass over groups without data, which can be founded again. health.h judges group 0 more closely. */

/** What keeps the replica from leading or from being relied on, as in "n2 ..."; NULL: nothing. */
const char *pl_groups_find_problem(const struct pl_roster *roster, const struct pl_replica_view *replica);

/** 0 if all groups can rely on the node's votes. Otherwise PL_EINVALID, and `why` names it and its problem. */
int pl_groups_check_node(const struct pl_roster *roster, const struct pl_roster_node *node,
                         struct pl_reason *why);

/**
 * 0 if any one node may stop. Otherwise PL_EINVALID with the first problem. With `before`, an earlier copy of the roster, each
 * voter must have reported after `since_ms`, and must have applied more than its leader had then (pl_node_probe_groups()).
 */
int pl_groups_check(const struct pl_roster *roster, const struct pl_roster *before, uint64_t since_ms,
                    struct pl_reason *why);

/** The verdict on the whole cluster from recent evidence: pl_health_check() and pl_groups_check(). */
int pl_groups_check_all(const struct pl_roster *roster, struct pl_reason *why);

/** 0 if every group keeps a healthy majority without this node. Otherwise PL_EINVALID with the first problem. */
int pl_groups_check_without_self(const struct pl_roster *roster, struct pl_reason *why);

/** True if this node does not hear another voter of one of its groups. An election there would need that link. */
bool pl_groups_misses_partner(const struct pl_roster *roster);

#endif
