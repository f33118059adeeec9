/* SPDX-License-Identifier: MIT */
#ifndef PL_CLUSTER_GROUPS_H
#define PL_CLUSTER_GROUPS_H

#include "cluster/roster.h"

/** A ring's groups as a roster shows them: the metadata, joined with what nodes and replicas have reported. */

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
    uint32_t replicas, votes, groups_led;
    uint32_t partitions, partitions_led;
    uint64_t bytes;
    uint32_t copies, copied_percent; /* the replicas that lack data, and their mean progress */
};
struct pl_holdings pl_groups_held_by(const struct pl_roster *roster, const struct pl_roster_node *node);

#endif
