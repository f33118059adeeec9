/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_BACKUP_LOSSES_H
#define PL_ENGINE_SHARD_BACKUP_LOSSES_H

#include "engine/records/ownership.h"
#include "engine/shard/shard.h"

/**
 * What a shard that was opened for a salvage has lost (storage/store/rescue.h), in terms of partitions. A loss counts for the
 * backup only once it is *accepted*, which means that its partition is taken from this shard. The state of all jobs goes with
 * partition 0.
 */

/** The prefix of a keyspace, or with the id 0 that of the whole kind. The result is a view of `room`. */
struct pl_bytes pl_loss_prefix(uint16_t partition, enum pl_key_kind kind, uint32_t id,
                               char room[PL_KEY_SPACE_BYTES]);

/** From recovery on. NULL: the shard was not opened for a salvage. */
struct pl_rescue_source *pl_shard_rescue_source(const struct pl_shard *shard);

/** True if this shard's own store has lost records. */
bool pl_shard_is_partial(const struct pl_shard *shard);

/** PL_ECORRUPT: a member of a cluster may have lost *metadata*: its catalog, its list of partitions or its place in the log. */
int pl_shard_check_losses(const struct pl_shard *shard, struct pl_reason *why);

/**
 * Once the heads are loaded: if metadata may be lost, let the shard wait for that of another replica. Until then it counts as
 * receiving a copy, so nothing reads its state. Fails as pl_shard_check_losses() if that would not help.
 */
int pl_shard_defer_metadata(struct pl_shard *shard, struct pl_reason *why);
bool pl_shard_awaits_metadata(const struct pl_shard *shard);

/** End that wait. `donor` is a replica that has its metadata, and has applied the same entries. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
int pl_shard_copy_metadata(struct pl_shard *shard, struct pl_shard *donor, struct pl_reason *why);

/** Before change `index` of the journal is applied: if the partition's head may be lost, let it continue there. */
void pl_shard_repair_head(struct pl_shard *shard, uint16_t partition, uint64_t index);

/** How much is left of a partition. Both are UINT64_MAX if it has no loss. */
struct pl_remains {
    uint64_t item_records, other_records;
};

/** Uses the walk of `snapshot`. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
int pl_shard_count_remains(const struct pl_shard *shard, struct pl_snapshot *snapshot, uint16_t partition,
                           struct pl_remains *out);

/** Accept the losses in the partitions of `taken`. Do this for all parts of a backup before any is opened. PL_ENOMEM. */
int pl_shard_accept_losses(const struct pl_shard *shard, const struct pl_ownership *taken);

/** True if a loss was accepted, in any shard of the salvage. */
bool pl_shard_has_losses(const struct pl_shard *shard);

#endif
