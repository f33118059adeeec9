/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_PIPELINE_H
#define PL_ENGINE_SHARD_PIPELINE_H

#include "engine/shard/batch.h"
#include "engine/shard/shard.h"

/**
 * Batches on their way through the journal, and the operations that wait in them.
 *
 *     append ─▸ gathering ─▸ seal ─▸ in flight ┄▸ end_sync ─▸ durable ─▸ (applier.h) ─▸ retire ─▸ take
 *
 * While one batch is in flight on the sync worker, the next one gathers. An operation waits in its batch until that
 * is applied, so no client learns of a write that is not durable.
 *
 * An entry costs syncs and messages on every member, however few writes it has. An entry is *crowded*
 * if it is small and has several operations, which shows that many clients write a little each. One follower gets it late
 * (pl_consensus_set_lazy()), and the next small batch gathers until it is applied. The entries of a lone client and large entries are
 * not delayed.
 */
struct pl_pipeline;

/** NULL: no memory. */
struct pl_pipeline *pl_pipeline_new(void);
/** NULL is allowed. */
void pl_pipeline_free(struct pl_pipeline *pipeline);

/** Call this once, when the journal is open. */
void pl_shard_start_pipeline(struct pl_shard *shard);

/**
 * Add a change to the gathering batch, to the journal and to the overlay of writes in flight. `change` is copied. A
 * failure leaves all three as they were.
 */
int pl_shard_append(struct pl_shard *shard, uint16_t partition, struct pl_bytes change,
                    enum pl_journal_use use, struct pl_reason *why);

/** Publish `tables` when the gathering batch is applied. Takes a reference of its own, and returns the batch's number. */
uint64_t pl_shard_attach_tables(struct pl_shard *shard, struct pl_tables *tables);

/**
 * The operation has its reply, and pl_shard_take() may return it at once. Whoever has raised `op->holds` calls this once more,
 * and only the last call counts.
 */
void pl_shard_finish(struct pl_shard *shard, struct pl_operation *op);

/** The operation has its reply, which must wait until everything that it may have read is applied, and the lead is confirmed. */
void pl_shard_finish_when_durable(struct pl_shard *shard, struct pl_operation *op);

/** Let pl_shard_take() return operations that the shard has not evaluated. */
void pl_shard_hand_back(struct pl_shard *shard, struct pl_operation_queue operations);

/** The number of the batch with this leader's newest change; 0: it has made none. */
uint64_t pl_shard_changed_batch(const struct pl_shard *shard);

/**
 * The number of a batch whose application also proves that this node leads now (confirmation.h). That takes a round if the
 * batch gets no change.
 */
uint64_t pl_shard_confirming_batch(struct pl_shard *shard);

/** Another group's index entries have joined the gathering batch. A client of that group waits for them. */
void pl_shard_count_delivery(struct pl_shard *shard);

/** Send the gathering batch to the disk, unless another one is in flight, or it is small and awaits a commit or a pause's end. */
void pl_shard_seal(struct pl_shard *shard);

/** True if this leader's last entry was crowded. */
bool pl_shard_is_crowded(const struct pl_shard *shard);

/** True if that entry is also not applied yet, so that new writes cannot leave at once. */
bool pl_shard_awaits_commit(const struct pl_shard *shard);

/** The pause between two entries (commit_pause.h). Zeroes: the leader is not that busy. */
struct pl_shard_pause {
    bool is_pausing; /* the shard needs a turn after `left_ns`, which may be 0 by now */
    uint64_t left_ns;
    size_t missing_writes; /* or when so many more have come */
};
struct pl_shard_pause pl_shard_pause(const struct pl_shard *shard);

/** Like pl_shard_seal(), but also for an empty batch, and with a sync in every sync mode. */
void pl_shard_force_sync(struct pl_shard *shard);

/** While this is set, writes are finished without a sync. Only for a single node, whose caller then forces one. */
void pl_shard_defer_syncs(struct pl_shard *shard, bool defers);

/** True if the journal is in memory, where pl_shard_run_sync() takes less time than waking another thread. */
bool pl_shard_syncs_at_once(const struct pl_shard *shard);

/** Start the syncs that are due by the clock. */
void pl_shard_tick_pipeline(struct pl_shard *shard, uint64_t now_ns);

/** False: a leader must wait for the disk or its followers before it evaluates another write. */
bool pl_shard_pipeline_has_room(struct pl_shard *shard);

/** True if no batch has content, and no finished operation waits to be taken. */
bool pl_shard_pipeline_is_empty(const struct pl_shard *shard);

/** True if a sync is in flight, or an operation has not been taken yet. */
bool pl_shard_pipeline_has_waiting(const struct pl_shard *shard);

/** Of the state with the writes in flight (engine/records/front.h). NULL unless the shard leads. */
struct pl_fronts *pl_shard_fronts(struct pl_shard *shard);

/* Each is valid until the next seal, end of a sync or retirement. Only the gathering batch is never NULL. */
const struct pl_batch *pl_shard_gathering(const struct pl_shard *shard);
const struct pl_batch *pl_shard_in_flight(const struct pl_shard *shard);
struct pl_batch *pl_shard_oldest_durable(const struct pl_shard *shard);

/** The number of the newest batch that needs no more waiting for. */
uint64_t pl_shard_applied_batch(const struct pl_shard *shard);

/** Finish the operations of the oldest durable batch, which is applied or was lost, and recycle it. */
void pl_shard_retire_oldest(struct pl_shard *shard);

/** Leadership is lost: drop the gathering batch, and mark the others as lost. The applier finds out their outcome. */
void pl_shard_lose_batches(struct pl_shard *shard);

/** The shard has failed: finish all operations whose batches will not be applied. */
void pl_shard_fail_batches(struct pl_shard *shard);

/** The result of the last pl_shard_run_prepare(). */
int pl_shard_prepare_error(const struct pl_shard *shard);

#endif
