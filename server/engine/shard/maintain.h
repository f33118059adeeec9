/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_MAINTAIN_H
#define PL_ENGINE_SHARD_MAINTAIN_H

#include "engine/shard/shard.h"

/** Lend the leader's writer to its maintenance (engine/maintenance/scheduler.h) for one step. True: another can follow at once. */
bool pl_shard_maintain(struct pl_shard *shard, bool has_queued_clients);

/** Maintenance makes way only for those operations. The writes of triggers and jobs are background work themselves. */
bool pl_has_client_operation(const struct pl_operation_queue *operations);

/** Bring pl_state_has_spare_room() up to date. Followers need it too, because any replica can answer DESCRIBE. */
void pl_shard_estimate_flush(const struct pl_shard *shard);

/** See pl_maintenance_hasten(). */
void pl_shard_hasten_timed_work(struct pl_shard *shard);

/** For work that makes its own changes, on a leader. */
struct pl_writer pl_shard_writer(struct pl_shard *shard);

/** Delete all request tokens, so that a repeated transaction is applied again. Only for a single server. */
int pl_shard_forget_tokens(struct pl_shard *shard);

/** Without threads, between two turns: how long until merging the store's runs needs a tick. UINT64_MAX: not before another write. */
uint64_t pl_shard_compaction_wait_ms(const struct pl_shard *shard);

/** The meta group's leader has received PL_GROUP_RPC_STOP_FILL, whose body is a fill id u32. The sender repeats it until it has had its effect. */
void pl_shard_take_stop_report(struct pl_shard *shard, struct pl_bytes body);

/** See pl_maintenance_expire_until(). */
bool pl_shard_expire_until(struct pl_shard *shard, int64_t wall_ms);

/** The wall clock was moved on purpose, so histories get no gap for this step. */
void pl_shard_accept_clock_step(struct pl_shard *shard, int64_t step_ms);

/** The clock of a database without tables was put back on purpose: forget when jobs have run, and the times of histories. */
int pl_shard_forget_times(struct pl_shard *shard);

#endif
