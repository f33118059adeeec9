/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_ADVANCE_H
#define PL_NODE_ADVANCE_H

#include "base/error.h"

/**
 * Lets a test move the wall clock of a single server that has `has_movable_clock`. The monotonic clock stays, so that no running
 * function reaches its time limit. Any thread but the shard's may call these functions.
 */
struct pl_node;

/** Set `time_ms`, and zero the rest. */
struct pl_advance {
    int64_t time_ms;
    bool has_moved, holds_jobs;
    int64_t due_ms; /* it waits for the work up to this wall time */
};

/**
 * Wait for the expiry, jobs and triggers that are due, move the clock, and wait for them again. PL_EINUSE: `why` names work that
 * remains, so call it again. PL_EINVALID: the clock cannot move.
 *
 * After the move, jobs are held until expiry and the triggers have caught up, as they would have in real time.
 */
int pl_node_advance(struct pl_node *node, struct pl_advance *advance, struct pl_reason *why);

/** Call this after the last pl_node_advance(), whatever its result. It releases the jobs. */
void pl_node_end_advance(struct pl_node *node, struct pl_advance *advance);

/** How far the clock has been moved. */
int64_t pl_node_advanced_ms(const struct pl_node *node);

/** Put the clock back, after all tables were dropped. Fails as a write does. */
int pl_node_rewind(struct pl_node *node);

#endif
