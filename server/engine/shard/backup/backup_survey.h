/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_BACKUP_SURVEY_H
#define PL_ENGINE_SHARD_BACKUP_SURVEY_H

#include "engine/shard/backup/backup_losses.h"

/** Where the log of a replica at rest ends. */
struct pl_backup_log {
    uint16_t member_id; /* 0: its state is incomplete, and the rest is not set */
    uint64_t last_term, last_entry;
    struct pl_members members; /* as of that entry */
};

/** Shard's thread. */
struct pl_backup_log pl_backup_survey_log(const struct pl_shard *shard);

/** What a replica at rest can give to a backup that is made from several (node/backup/offline_backup.h). */
struct pl_backup_survey {
    /**
     * By partition; 0: it has no complete copy. Of two copies the one with the higher rank is newer, then by `applied_entry`.
     * An odd rank is that of a copy that was handed off.
     */
    uint64_t *ranks;
    struct pl_remains *remains; /* by partition */
    struct pl_backup_move {
        uint32_t epoch; /* 0: the group has had no move */
        uint16_t partition, other_group;
    } last_move;
    uint64_t applied_entry;
    uint64_t catalog_version;
    struct pl_buf catalog; /* see pl_catalog_pack() */
    bool has_queued;       /* index entries */
    bool is_partial;       /* a salvage has left damage out of it */
};

/**
 * Shard's thread. Also appends what its COMMIT records list (engine/execute/lock.h) to `prepares`, each
 * followed by the time of its commit as a u64. `out` is zeroed, and is
 * deinitialized after a failure too. PL_ENOMEM, PL_EIO, PL_ECORRUPT.
 */
int pl_backup_survey(struct pl_shard *shard, struct pl_buf *prepares, struct pl_backup_survey *out);
void pl_backup_survey_deinit(struct pl_backup_survey *survey);

#endif
