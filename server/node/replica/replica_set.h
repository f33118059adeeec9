/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_REPLICA_REPLICA_SET_H
#define PL_NODE_REPLICA_REPLICA_SET_H

#include "node/replica/replica.h"

/**
 * The replicas that a node holds, by group. They come and go while other threads use them, so each use is counted:
 *
 *     add ─▸ get, put, get, put ... ─▸ remove ┄▸ (the last put) ─▸ remove returns, and the caller closes the replica
 *
 * A thread that keeps a reference for long watches `watchers`, and puts it back when the replica is no longer in the
 * set. All functions may be called from any thread.
 */
struct pl_replica_set {
    struct pl_watchers watchers; /* notified when a replica is added or removed */

    /* Private. */
    pthread_mutex_t lock;
    pthread_cond_t released;
    struct pl_replica *first;
};

void pl_replica_set_init(struct pl_replica_set *set);
/** It must be empty. */
void pl_replica_set_deinit(struct pl_replica_set *set);

/** The set has no replica of that group yet. */
void pl_replica_set_add(struct pl_replica_set *set, struct pl_replica *replica);

/** Waits until all references are put back. The caller must not have one. */
void pl_replica_set_remove(struct pl_replica_set *set, struct pl_replica *replica);

/** A new reference, or NULL if the set has no replica of the group. */
struct pl_replica *pl_replica_set_get(struct pl_replica_set *set, uint16_t group);

/** The same, by the replica's id. */
struct pl_replica *pl_replica_set_get_member(struct pl_replica_set *set, uint16_t member_id);

/** A new reference to each. Returns how many. */
uint32_t pl_replica_set_get_all(struct pl_replica_set *set, struct pl_replica *out[PL_RING_HELD_MAX]);

/** NULL is allowed. */
void pl_replica_set_put(struct pl_replica_set *set, struct pl_replica *replica);

#endif
