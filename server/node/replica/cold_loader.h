/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_REPLICA_COLD_LOADER_H
#define PL_NODE_REPLICA_COLD_LOADER_H

#include "model/operation.h"
#include "storage/store/state.h"

/**
 * A replica's thread that waits for the disk on behalf of others. It reads the pages of all cold operations that have come
 * meanwhile at the same time, so one thread keeps the disk busy. Long walks take turns (engine/execute/cold.h), so operations
 * come back in any order. A failure is left for the real read to find. But a walk is given up if its client has left or its deadline
 * has passed, and then `cold->rc` is set.
 */
struct pl_cold_loader;

/** `loaded` gets a list linked by `next`, on the loader's thread. `replica_state` must outlive the loader. */
int pl_cold_loader_start(struct pl_state *replica_state, uint32_t partition_count,
                         void (*loaded)(void *state, struct pl_operation *first), void *state,
                         struct pl_cold_loader **out);

/** Give back what was submitted, walks with PL_ECLOSED, and free the loader. NULL is allowed. */
void pl_cold_loader_stop(struct pl_cold_loader *loader);

/** Hand over a list of cold operations (node/router/cold_queue.h), linked by `next`. Any thread. */
void pl_cold_loader_submit(struct pl_cold_loader *loader, struct pl_operation *first,
                           struct pl_operation *last);

/** Count an operation whose thread loads for itself. Any thread. NULL is allowed. */
void pl_cold_loader_count_other(struct pl_cold_loader *loader);

/** How many operations have been loaded for. Any thread. NULL is allowed. */
uint64_t pl_cold_loader_count(struct pl_cold_loader *loader);

#endif
