/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_BACKUP_SALVAGE_H
#define PL_ENGINE_SHARD_BACKUP_SALVAGE_H

#include "engine/catalog/catalog.h"
#include "engine/shard/backup_overlay.h"

/** Makes a consistent backup of a store that has lost records (storage/store/rescue.h), and says what they were. */

/** True if the shard was opened for a salvage, and damage was found in any of the replicas that it reads. */
bool pl_shard_has_losses(const struct pl_shard *shard);
/** After recovery: true if some of that was in this shard's own store. */
bool pl_shard_is_partial(const struct pl_shard *shard);

/** After recovery. PL_ECORRUPT: a member of a cluster may have lost its catalog, its partitions or its place in the log. */
int pl_shard_check_losses(const struct pl_shard *shard, struct pl_reason *why);

/** Before change `index` of the journal is applied: if the partition's head may be lost, let it continue there. */
void pl_shard_repair_head(struct pl_shard *shard, uint16_t partition, uint64_t index);

struct pl_backup_salvage {
    struct pl_shard *shard;
    struct pl_snapshot *snapshot; /* its walk is used */
    const struct pl_ownership *ownership;
    struct pl_backup_overlay *overlay; /* gets the counts of the records that are left */
    struct pl_catalog
        *catalog;          /* a table with losses gets new indexes and expiries, which are to be filled */
    struct pl_buf *change; /* gets the effects of that */
};

/** Also appends to the rescue's report. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
int pl_backup_salvage(const struct pl_backup_salvage *salvage);

#endif
