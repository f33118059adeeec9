/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_BACKUP_SALVAGE_H
#define PL_ENGINE_SHARD_BACKUP_SALVAGE_H

#include "engine/catalog/catalog.h"
#include "engine/shard/backup/backup_overlay.h"

/** Makes a consistent backup of a store that has lost records (backup_losses.h), and says what they were. */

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
