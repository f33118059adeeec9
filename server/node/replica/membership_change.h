/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_REPLICA_MEMBERSHIP_CHANGE_H
#define PL_NODE_REPLICA_MEMBERSHIP_CHANGE_H

#include "node/replica/replica.h"

/*
 * Decides who is a member of a replica's group, and who votes, while the ring is off. Call these on any thread but the
 * shard's.
 */

enum { PL_MEMBERS_MAX = 5 }; /* of a cluster without the ring */

/** Another node that is heard now. */
struct pl_connected_node {
    uint16_t node;
    uint16_t in_place_of; /* a member with the same name, which it replaces; 0: none */
};

/**
 * Report the other nodes that are connected, a few times a second. A leader adds new ones as learners. Once enough of
 * them have the complete state for `voters` (1 or 3) to vote, all get their votes in one step. Returns at once.
 */
void pl_membership_update(struct pl_replica *replica, const struct pl_connected_node *connected,
                          uint32_t count, uint32_t voters);

/**
 * Begin to change the members to `to`. Waits for the shard's next turn. False: the members are no longer `from`,
 * another change is under way, or this replica does not lead. If both are NULL, the entry changes nothing.
 */
bool pl_membership_change(struct pl_replica *replica, const struct pl_members *from,
                          const struct pl_members *to);

#endif
