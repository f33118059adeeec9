/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_CROSS_GROUP_H
#define PL_ENGINE_SHARD_CROSS_GROUP_H

#include "engine/shard/shard.h"

/**
 * Joins a shard of a ring to the work between groups: index entries (outbox/) and transactions (two_phase/). None of it runs
 * unless `shard->crosses_groups`, which holds while there are several groups, and after that until nothing of it is left.
 */
struct pl_cross_group;

/** Only for a member. NULL: no memory. */
struct pl_cross_group *pl_cross_group_new(struct pl_shard *shard);
/** NULL is allowed. */
void pl_cross_group_free(struct pl_cross_group *x);

/** This replica is about to lead, and knows its partitions. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
int pl_shard_load_cross_group(struct pl_shard *shard);

/** The newest change has given the group this partition, or handed it off. */
void pl_shard_change_owner(struct pl_shard *shard, uint16_t partition);

/** False while the locks of a gained partition are not in memory. No other partition may move until then. */
bool pl_shard_has_loaded(const struct pl_shard *shard);

/** The leadership has ended. */
void pl_shard_lose_cross_group(struct pl_shard *shard);

/** From now on nothing waits for other groups. */
void pl_shard_stop_cross_group(struct pl_shard *shard);

/** Keep the body of a PL_GROUP_RPC_MESSAGES for the next turn. It is dropped if too much is waiting. */
void pl_shard_receive_messages(struct pl_shard *shard, uint16_t from, struct pl_bytes body);

/** In each turn of a member, after pl_shard_rebalance(). It may set `holds_writes`. True: it has left work for lack of time. */
bool pl_shard_step_cross_group(struct pl_shard *shard);

/**
 * Before an operation is evaluated. 0: go on, and call the next function afterwards. 1: it is taken, because it waits for a lock
 * or needs other groups. Otherwise its failure, which is PL_EMOVED if the group does not own its partition.
 */
int pl_shard_admit(struct pl_shard *shard, struct pl_operation *op);

/**
 * The evaluation of an admitted write or transaction has returned PL_ELOCKED (engine/execute/claims.h). 0: a two-phase commit has
 * taken it, and evaluates it again. PL_ENOMEM, PL_EOVERLOAD.
 */
int pl_shard_coordinate(struct pl_shard *shard, struct pl_operation *op);

/** The same for an expiry: see `expire_later` in engine/execute/writer.h. */
int pl_shard_coordinate_expiry(struct pl_shard *shard, const struct pl_table *table, struct pl_item keys,
                               uint64_t *count);

/** See pl_fetches_begin(). */
void pl_shard_fetch(struct pl_shard *shard, struct pl_operation *call);

/** The operation has succeeded. Its reply also waits for the index entries that it has queued. */
void pl_shard_await_entries(struct pl_shard *shard, struct pl_operation *op);

/** Call this before the last function, and the reply waits for all that the group has queued. */
void pl_shard_touch_queues(struct pl_shard *shard);

/** True if a transaction across groups holds locks here, or is coordinated here. */
bool pl_shard_has_transactions(const struct pl_shard *shard);

/** Before and after each append. See pl_outbox_reserve(). */
int pl_shard_reserve_queues(struct pl_shard *shard, struct pl_bytes change);
void pl_shard_note_queues(struct pl_shard *shard, struct pl_bytes change);

/** Call these before and after a step of a backfill. The first is false until the entries of the last step have arrived. */
bool pl_shard_begin_backfill_step(struct pl_shard *shard);
void pl_shard_end_backfill_step(struct pl_shard *shard);

/** Requests may be waiting for a router's read. Nothing signals its end, so give the shard a turn each millisecond. */
bool pl_shard_awaits_readers(const struct pl_shard *shard);

/** Up to date. Zeroes on a single server. */
struct pl_cross_group_stats pl_shard_cross_group_stats(const struct pl_shard *shard);

#endif
