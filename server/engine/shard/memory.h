/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_MEMORY_H
#define PL_ENGINE_SHARD_MEMORY_H

#include "engine/shard/shard.h"

/**
 * Keeps the writes that are not in the store yet within the shard's share of the node's memory budget.
 *
 * A flush writes each page once, however many writes have touched it. So the larger the store is, the more writes a
 * checkpoint should gather. The rest of the share takes the writes that arrive during the flush. It is released in step with
 * the flush's progress, so writers that are too fast slow down to its pace and do not stop:
 *
 *     share   │ frozen: up to 5/8                    │ active: a quarter at once ┊ the rest as the flush advances │
 *
 * The disk limits those writes too. A flush into LMDB frees no page before a checkpoint, so if it ran out of space, not even a DROP
 * would help. Checkpoints therefore become smaller as the disk fills.
 */
struct pl_memory_limits {
    uint64_t share_bytes;
    uint64_t checkpoint_bytes; /* of journal between two checkpoints */
    uint64_t flush_disk_bytes; /* that one flush into LMDB should need at most */
    bool is_store_large; /* a checkpoint of few writes would write a page for each of them, or a tiny run */
    bool has_runs;
    bool
        is_beyond_memory; /* LMDB's tree is larger than the machine's memory. Then at most half of the share is frozen */
};

/** Compute the limits again, because the store, the free disk space and the number of shards change. */
void pl_shard_set_memory_limits(struct pl_shard *shard, const struct pl_store_room *room);

/** True if so much was applied since the last checkpoint began that the next one is due. */
bool pl_shard_memory_needs_checkpoint(const struct pl_shard *shard);

/** True if that checkpoint should not wait for a tick, because the writes take as much of the budget as one sorted run may. */
bool pl_shard_memory_urges_checkpoint(const struct pl_shard *shard);

/** An upper estimate of the disk space that flushing all writes in memory needs. */
uint64_t pl_shard_memory_disk_bytes(const struct pl_shard *shard);

/** True if the writes since the last checkpoint began have used up their part of the free disk space. */
bool pl_shard_memory_outgrows_disk(const struct pl_shard *shard);

/** False: the present flush must advance before more is written into memory. */
bool pl_shard_memory_has_room(const struct pl_shard *shard);

/** True if there is so much room that work which can wait takes none from clients' writes. */
bool pl_shard_memory_has_slack(const struct pl_shard *shard);

#endif
