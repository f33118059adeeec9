/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_CHECKPOINT_H
#define PL_ENGINE_SHARD_CHECKPOINT_H

#include "engine/shard/shard.h"

/**
 * Decides when the applied state goes from memory into the store, and takes each checkpoint through its phases:
 *
 *     none ─▸ begun ┄▸ recorded in the journal ┄▸ durable: the journal is trimmed ─▸ none
 *              ▴ ▾
 *            waiting for space or memory
 *
 * Between two checkpoints the same worker compacts the store (storage/store/compaction.h). Each step goes through these phases too, but
 * freezes nothing, and its record repeats the journal position of the last one. While a checkpoint waits for space, its tries
 * alternate with such steps.
 */
struct pl_checkpointer;

/** NULL: no memory. */
struct pl_checkpointer *pl_checkpointer_new(void);
/** NULL is allowed. */
void pl_checkpointer_free(struct pl_checkpointer *checkpointer);

/** Call this once, after recovery. */
void pl_shard_start_checkpoints(struct pl_shard *shard);

/** Begin a checkpoint if one is due, or retry one that waits. Call it on each tick. */
void pl_shard_begin_checkpoint(struct pl_shard *shard, uint64_t now_ns);

/** Begin a checkpoint that should not wait for a tick. Call it before each turn of a shard that has runs, or is beyond memory. */
void pl_shard_begin_urgent_checkpoint(struct pl_shard *shard);

/** Call this after each sync: a checkpoint ends when its record is durable. */
void pl_shard_finish_checkpoint(struct pl_shard *shard);

/** Take a checkpoint on this thread, if it can and must be done. The shard must be idle, and gets no further turn. */
int pl_shard_last_checkpoint(struct pl_shard *shard, struct pl_reason *why);

bool pl_shard_is_checkpointing(const struct pl_shard *shard);

/** True while a checkpoint has frozen writes that are not all in the store, or a step of compaction keeps one from beginning. */
bool pl_shard_is_flushing(const struct pl_shard *shard);

/** True if a stage of a flush has ended, and the next one is ready or running. */
bool pl_shard_has_next_stage(const struct pl_shard *shard);
bool pl_shard_is_compacting(const struct pl_shard *shard);

/** Tell the worker how fast it may write. Call it after each turn. */
void pl_shard_pace_worker(struct pl_shard *shard);

/** Begin no further compaction until the next start, and let the worker finish at full speed. */
void pl_shard_stop_compaction(struct pl_shard *shard);

/** True if the state has changed since the last checkpoint began. */
bool pl_shard_is_dirty(const struct pl_shard *shard);
void pl_shard_mark_dirty(struct pl_shard *shard);

/** How much of the journal was applied since the last checkpoint began. */
uint64_t pl_shard_unflushed_bytes(const struct pl_shard *shard);

/* The hooks of pl_shard_on_checkpoint(). */
bool pl_shard_has_hooks(const struct pl_shard *shard);
/** Call the hooks of this checkpoint. With a failure, also those that wait for the next one. */
void pl_shard_tell_flushed(struct pl_shard *shard, int rc);
/** Fail the hooks that wait for the next checkpoint. */
void pl_shard_tell_waiting(struct pl_shard *shard, int rc);

#endif
