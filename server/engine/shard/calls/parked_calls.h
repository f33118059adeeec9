/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_PARKED_CALLS_H
#define PL_ENGINE_SHARD_PARKED_CALLS_H

#include "engine/shard/batch.h"
#include "engine/shard/shard.h"

/**
 * The calls that db:wait() has ended (engine/execute/wait.h), until they run again. Nothing of them is stored.
 * The opening comment of parked_calls.c has their states and their normal path.
 *
 * `shard->parked` is NULL until a call first waits. Shard's thread only.
 */
struct pl_parked_calls;

/** Calls that are still parked are dropped. NULL is allowed. */
void pl_parked_calls_free(struct pl_parked_calls *parked);

/** A CALL has its reply. True: it waits, and must not be handed out. */
bool pl_shard_keep_call(struct pl_shard *shard, struct pl_operation *call);

/** The batch has been applied. */
void pl_shard_notify_parked(struct pl_shard *shard, const struct pl_batch *batch);

/** Park, wake and interrupt calls. Call it in each turn, before the queue is served. */
void pl_shard_step_parked(struct pl_shard *shard);

/** The time until the next step is needed. UINT64_MAX if no call is parked. */
uint64_t pl_shard_parked_due_in_ms(const struct pl_shard *shard);

/** Interrupt all calls, and park no more. */
void pl_shard_stop_parking(struct pl_shard *shard);

#endif
