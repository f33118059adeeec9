/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_HEALTH_H
#define PL_ENGINE_SHARD_HEALTH_H

#include "engine/shard/shard.h"

/**
 * Whether the shard can take writes. Reads go on in all of these states, and several may hold at once.
 *
 *     writes are taken ◂──────────────────────────────────────────────────────────────────────────────┐
 *       ├─ little space on the disk or in the journal ▸ full ───── there is space again ──────────────┤
 *       ├─ a checkpoint lacks space or memory ────────▸ starved ── a later checkpoint succeeds ───────┤
 *       ├─ a checkpoint needs a damaged page ─────────▸ damaged ── its table is dropped ──────────────┤
 *       ├─ no memory to apply a durable batch ────────▸ stuck ──── a later pl_shard_apply() succeeds ─┘
 *       └─ the disk fails, or data is damaged ────────▸ failed     until the next start
 *
 *     state     what a client gets
 *     full      PL_EFULL for writes that make the store larger. Deletes work
 *     starved   as full, with PL_ENOMEM when memory was missing. Deletes are refused too once memory is full
 *     damaged   PL_EREADONLY for all but the removal of a table, index or backup
 *     stuck     PL_ENOMEM for new writes. Those in the batch wait, and get PL_EUNSURE when that takes too long
 *     failed    PL_EREADONLY for new writes, PL_EUNSURE for those on their way to the disk
 *
 * A member of a cluster also watches its disk (enum pl_shard_health), and leaves the lead to healthy nodes.
 */
struct pl_health;

/** What is in memory needs about so many times its bytes in the store, where pages are not full. */
enum { PL_FLUSH_FACTOR = 2 };

/** NULL: no memory. */
struct pl_health *pl_health_new(void);
/** NULL is allowed. */
void pl_health_free(struct pl_health *health);

/** Take no more writes, because it is not known what the disk holds. The process must end. `why` may be NULL. */
void pl_shard_fail(struct pl_shard *shard, int rc, const struct pl_reason *why);
bool pl_shard_has_failed(const struct pl_shard *shard);

void pl_shard_set_stuck(struct pl_shard *shard, bool is_stuck);

/** `rc` is PL_EFULL, PL_ENOMEM or PL_ECORRUPT, or 0 after a checkpoint that had none of these. */
void pl_shard_set_starved(struct pl_shard *shard, int rc);
bool pl_shard_is_starved(const struct pl_shard *shard);
bool pl_shard_is_stopped_by_damage(const struct pl_shard *shard);

/** 0, PL_EREADONLY if the shard has failed, or PL_ENOMEM if it is stuck. */
int pl_shard_check_running(const struct pl_shard *shard);

/** 0, or the error for every operation. Unlike pl_shard_check_running(), it includes a starved shard with full memory. */
int pl_shard_check_writable(const struct pl_shard *shard);
/** The same for one operation. One that may remove damage passes. */
int pl_shard_check_writable_for(const struct pl_shard *shard, const struct pl_operation *op);

/** 0, or the error for a write that makes the store larger. */
int pl_shard_check_space(const struct pl_shard *shard);

/** Measure the free space, if that is due. Call it on each tick. */
void pl_shard_watch_space(struct pl_shard *shard, uint64_t now_ns);
/** The same after each MiB of writes, because a fast client writes many between two ticks. Call it on each turn. */
void pl_shard_watch_growth(struct pl_shard *shard);
/** The same at once. */
void pl_shard_measure_space(struct pl_shard *shard);

/** Update a member's health, log a change, and tell the group. Call it on each tick. */
void pl_shard_watch_disk(struct pl_shard *shard, uint64_t now_ns);

/** Each tick outside a cluster, where no other replica can help: log once that a read or a merge has met damage. */
void pl_shard_report_damage(struct pl_shard *shard);
enum pl_shard_health pl_shard_disk_health(const struct pl_shard *shard);

/** A member's state differs from two other replicas that agree. It counts as corrupt until the next start. */
void pl_shard_reject_state(struct pl_shard *shard);

/** True for a member that could not create a journal segment for another reason than lack of space or memory. */
bool pl_shard_cannot_extend_journal(const struct pl_shard *shard);

#endif
