/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_REPLICA_FETCHER_H
#define PL_NODE_REPLICA_FETCHER_H

#include "model/operation.h"
#include "storage/store/state.h"

/**
 * A replica's thread that waits for the disk on behalf of others. It reads the pages of all cold operations that have come
 * meanwhile at the same time, so one thread keeps the disk busy. Long walks take turns (engine/execute/cold.h), so operations
 * come back in any order. A failure is left for the real read to find. But a walk is given up if its client has left or its deadline
 * has passed, and then `parked->rc` is set.
 */
struct pl_fetcher;

/** `fetched` gets a list linked by `next`, on the fetcher's thread. `replica_state` must outlive the fetcher. */
int pl_fetcher_start(struct pl_state *replica_state, uint32_t partition_count,
                     void (*fetched)(void *state, struct pl_operation *first), void *state,
                     struct pl_fetcher **out);

/** Give back what was submitted, walks with PL_ECLOSED, and free the fetcher. NULL is allowed. */
void pl_fetcher_stop(struct pl_fetcher *fetcher);

/** Hand over a list of parked operations (node/router/parking.h), linked by `next`. Any thread. */
void pl_fetcher_submit(struct pl_fetcher *fetcher, struct pl_operation *first, struct pl_operation *last);

/** Count an operation whose thread fetches for itself. Any thread. NULL is allowed. */
void pl_fetcher_count_other(struct pl_fetcher *fetcher);

/** How many operations have been fetched for. Any thread. NULL is allowed. */
uint64_t pl_fetcher_count(struct pl_fetcher *fetcher);

#endif
