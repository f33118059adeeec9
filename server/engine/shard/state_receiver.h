/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_STATE_RECEIVER_H
#define PL_ENGINE_SHARD_STATE_RECEIVER_H

#include "engine/shard/shard.h"

/**
 * The receiving side of a state transfer (storage/raft/state_transfer.h). Checkpoints keep its progress, so it continues
 * after a restart:
 *
 *     no state ─▸ heads as of entry A ─▸ pages ─▸ entries after A are applied ─▸ complete
 *
 * While pages arrive, entries after A only go into the journal. The state is complete when it has the newest entry
 * that any page may contain.
 */
struct pl_state_receiver;

/** NULL: no memory. */
struct pl_state_receiver *pl_state_receiver_new(void);
/** NULL is allowed. */
void pl_state_receiver_free(struct pl_state_receiver *receiver);

/** The progress, which is stored with the heads (heads.h). Lives as long as the shard. */
struct pl_state_transfer *pl_shard_transfer(const struct pl_shard *shard);

/** True until the state is complete. */
bool pl_shard_is_receiving(const struct pl_shard *shard);

/** True while there is nothing that a checkpoint could keep. */
bool pl_shard_has_no_heads(const struct pl_shard *shard);

/** True while pages are missing, so that no entry can be applied. */
bool pl_shard_lacks_records(const struct pl_shard *shard);

/** The entry at which the last transfer began; the log here has no older ones. 0: there was none. */
uint64_t pl_shard_transfer_start_entry(const struct pl_shard *shard);

/** Call this when a member's files are open: it begins or resumes a transfer if the state needs one. */
void pl_shard_begin_copying(struct pl_shard *shard);

/** Call this after applying entries: the state may be complete now. */
void pl_shard_heed_copy(struct pl_shard *shard);

/** True if the state has become complete, and no checkpoint says so yet. */
bool pl_shard_transfer_needs_checkpoint(const struct pl_shard *shard);

/** Call the first when a checkpoint freezes the state or a start has loaded one, and the second when that checkpoint is durable. */
void pl_shard_freeze_copy(struct pl_shard *shard);
void pl_shard_end_copy(struct pl_shard *shard);

/** True if the last checkpoint is a member's, and no state transfer has been under way since it began. */
bool pl_shard_log_continues_store(const struct pl_shard *shard);

#endif
