/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_TURN_H
#define PL_ENGINE_SHARD_TURN_H

#include "engine/execute/leader_turn.h"
#include "engine/shard/shard.h"

/** The operations that wait for pl_shard_turn(). */
struct pl_turn_queue;

/** NULL: no memory. */
struct pl_turn_queue *pl_turn_queue_new(void);
/** NULL is allowed. */
void pl_turn_queue_free(struct pl_turn_queue *queue);

size_t pl_shard_queue_length(const struct pl_shard *shard);

/** Put operations at the front of the queue, whatever their kind. */
void pl_shard_submit_first(struct pl_shard *shard, struct pl_operation_queue operations);

/** True if a loop that began at `start_ns` has had its share of a turn, and must leave the rest of its work to the next. */
bool pl_shard_must_yield(const struct pl_shard *shard, uint64_t start_ns);

/** While this is on, a turn joins consecutive puts into one change where it can (load.h). Call it between turns. */
void pl_shard_join_puts(struct pl_shard *shard, bool joins);

#endif
