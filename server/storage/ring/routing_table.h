/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RING_ROUTING_TABLE_H
#define PL_STORAGE_RING_ROUTING_TABLE_H

#include "storage/ring/metadata.h"

#include <stdatomic.h>

/**
 * Where replicas and partitions are, for threads that must not wait for a lock. One thread at a time updates it, and any
 * may use the other functions. Zeroes are the table of a cluster whose ring is off: there each member's id is its node's
 * number. It is large, but only the pages that are used take memory.
 */
struct pl_routing_table {
    atomic_bool is_ring;
    atomic_bool is_spread; /* the ring has more than one group */
    atomic_ullong
        crossings; /* counts this node's writes that may have reached other groups than the one that replied */
    atomic_ullong index_crossings; /* counts those instead that have changed only global indexes there */
    atomic_ushort nodes[UINT16_MAX + 1];          /* by replica id; 0: not known */
    atomic_ullong owners[PL_RING_PARTITIONS_MAX]; /* epoch << 16 | group */
    atomic_uint targets[PL_RING_PARTITIONS_MAX];  /* 1 + the group that it moves to; 0: none */
};

/** Call this before `old`, which the last call was given, is replaced. For the first call it is zeroes, or `ring`. */
void pl_routing_table_update(struct pl_routing_table *table, const struct pl_ring *old,
                             const struct pl_ring *ring);

/** 0: it is not known, or retired. */
uint16_t pl_routing_table_node_of(const struct pl_routing_table *table, uint16_t replica);

/** The member that is on this node; 0: none. */
uint16_t pl_routing_table_member_on(const struct pl_routing_table *table, const struct pl_members *members,
                                    uint16_t node);

/** The same members, by the numbers of their nodes. Unknown replicas are left out. */
struct pl_members pl_routing_table_nodes_of(const struct pl_routing_table *table,
                                            const struct pl_members *members);

/** Where to send a request for a partition. */
struct pl_route {
    uint16_t group;
    uint32_t epoch; /* a replica that owns the partition in an older epoch may lack this node's writes */
    bool is_moving;
    uint16_t other; /* while it moves: the group to try when `group` refuses */
};

/** Only the groups know when a move takes effect, so after an odd number of `refusals` the route leads to the target. */
struct pl_route pl_routing_table_route(const struct pl_routing_table *table, uint16_t partition,
                                       uint32_t refusals);

/** A reply has shown that `group` owns the partition in `epoch`. Older news is ignored. False: that epoch has another owner, which stays. */
bool pl_routing_table_learn(struct pl_routing_table *table, uint16_t partition, uint16_t group,
                            uint32_t epoch);

#endif
