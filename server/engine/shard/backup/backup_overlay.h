/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_BACKUP_OVERLAY_H
#define PL_ENGINE_SHARD_BACKUP_OVERLAY_H

#include "engine/records/inflight.h"
#include "engine/records/ownership.h"
#include "engine/shard/shard.h"

/**
 * Changes that only a backup has, over its snapshot. The shard itself is not changed. Zeroes may be deinitialized, and after
 * any failure that is all that may be done. All functions belong to the shard's thread.
 */
struct pl_backup_overlay {
    struct pl_inflight *records; /* replace those of the snapshot */
    struct pl_arena arena;       /* has their bytes */
    struct pl_counters *counters;
    struct pl_sequences sequences;
};

/** Begin with the shard's counters and sequences. PL_ENOMEM. */
int pl_backup_overlay_init(struct pl_backup_overlay *overlay, struct pl_shard *shard);
void pl_backup_overlay_deinit(struct pl_backup_overlay *overlay);

/** Apply a change (engine/records/change.h), which is copied. PL_ENOMEM. */
int pl_backup_overlay_apply(struct pl_backup_overlay *overlay, struct pl_bytes change);

/**
 * Apply the writes of the locks in the owned partitions that `prepares` names, in the form that
 * backup_survey.h gives. Global indexes are left incomplete. Uses the snapshot's walk. PL_ENOMEM, PL_EIO, PL_ECORRUPT.
 */
int pl_backup_overlay_resolve(struct pl_backup_overlay *overlay, struct pl_shard *shard,
                              struct pl_snapshot *snapshot, const struct pl_ownership *ownership,
                              struct pl_bytes prepares);

#endif
