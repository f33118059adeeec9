/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_ROUTER_HOT_KEYS_H
#define PL_NODE_ROUTER_HOT_KEYS_H

#include "base/clock.h"
#include "model/operation.h"
#include "node/router/sketch.h"

#include <pthread.h>

/**
 * The partition keys that get most requests, and those that use most capacity. There is a sketch of each
 * (node/router/sketch.h) for every table and every global index, because these have their own partition keys. Every
 * minute all weights are halved, so keys that are no longer used disappear.
 *
 *     router's thread ─▸ note ─▸ its own sketches ─┐
 *     router's thread ─▸ note ─▸ its own sketches ─┴─▸ gathered when somebody asks
 *
 * Up to some thousand operations a second, a router notes all of them. Above that it notes a random sample,
 * and each operation in it counts for as many as it was chosen from. A router's lock is contended only while
 * somebody gathers. Memory is bounded: PL_HOT_TABLES_MAX sketches of each kind, PL_HOT_KEYS_MAX keys in each.
 *
 * A node sees only the requests that its own replicas run. In a ring, node/router/metrics_sum.h adds up the nodes' hot keys.
 */
enum {
    PL_HOT_TABLES_MAX = 64,
    PL_HOT_KEYS_MAX = 64,
    PL_HOT_HALF_LIFE_S = 60,
};

/** The sketches of all routers of a node. */
struct pl_hot_keys_set {
    pthread_mutex_t lock; /* of the list */
    struct pl_hot_keys *first;
    _Atomic uint64_t noted_ns; /* when an operation was last noted, by the monotonic clock */
};
void pl_hot_keys_set_init(struct pl_hot_keys_set *set);
void pl_hot_keys_set_deinit(struct pl_hot_keys_set *set); /* every router's sketches must be freed before */

/** The sketches of one router, in `set`, which outlives them. NULL: no memory. */
struct pl_hot_keys *pl_hot_keys_new(struct pl_hot_keys_set *set, const struct pl_clock *clock);
void pl_hot_keys_free(struct pl_hot_keys *hot); /* NULL is allowed */

/** Note `op`, which is finished. Its router's thread. Without memory it is not counted. */
void pl_hot_keys_note(struct pl_hot_keys *hot, const struct pl_operation *op);

/**
 * Add what all routers noted of the table or global index `id` to two sketches. They have enough room, and
 * the caller frees them. Weights of `capacity` are half units. PL_ENOMEM. Any thread.
 */
int pl_hot_keys_gather(struct pl_hot_keys_set *set, uint32_t id, struct pl_sketch **requests,
                       struct pl_sketch **capacity);

/** Note each child of the operation, or else the operation itself. */
void pl_hot_keys_note_parts(struct pl_hot_keys *hot, const struct pl_operation *op);

#endif
