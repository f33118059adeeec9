/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_DUE_CALLS_H
#define PL_NODE_WORKER_DUE_CALLS_H

#include "node/worker/worker.h"

/**
 * Submits a group's scheduled calls (model/schedule.h) when they are due, as ordinary calls. A second submission is harmless, so
 * nothing here is stored or agreed on. Each procedure has a *lane*, with a cursor in each partition:
 *
 *     the shard's notes ─▸ cursors ─▸ an entry that is due ─▸ flight: get the item ─▸ CALL ─▸ is the entry gone?
 *                                                                                      └─ failed ─▸ CALL that replaces the item
 *
 * It belongs to the dispatcher (tasks.h), except where a function says otherwise.
 */
struct pl_due_calls;

/** `options` outlives it. Other threads call `wake` when there is work for pl_due_calls_dispatch(). NULL: no memory. */
struct pl_due_calls *pl_due_calls_new(const struct pl_workers_options *options, void (*wake)(void *state),
                                      void *state);
/** It must be stopped. NULL is allowed. */
void pl_due_calls_free(struct pl_due_calls *calls);

/** Wait for the calls under way, and let go of the replica. A second call does nothing. */
void pl_due_calls_stop(struct pl_due_calls *calls);

/** Take replies, and submit what is due. With a `term` of 0 nothing is. Returns the milliseconds until there may be more to do. */
uint64_t pl_due_calls_dispatch(struct pl_due_calls *calls, uint64_t term);

/** True once all calls that are due at `wall_ms` have run, or have to wait. Any thread. */
bool pl_due_calls_have_run(struct pl_due_calls *calls, int64_t wall_ms);

/** The dead letters of a table in these partitions; 0 unless it is a schedule. Any thread. */
int64_t pl_due_calls_count_dead(const struct pl_replica *replica, const struct pl_table *table,
                                struct pl_span span);

/** Add `schedule` to the STATS of such a table. Any thread. */
void pl_due_calls_stats(struct pl_due_calls *calls, const struct pl_table *table, struct pl_span span,
                        struct cJSON *json);

#endif
