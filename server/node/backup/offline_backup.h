/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_BACKUP_OFFLINE_BACKUP_H
#define PL_NODE_BACKUP_OFFLINE_BACKUP_H

#include "node/node.h"

/**
 * A backup from the replicas of a cluster's directories at rest. It takes each partition from the newest copy that is owned or
 * handed off, and resolves the locks that any COMMIT record names. Unless one group has everything, the result is not of one
 * moment, and its global indexes are marked for rebuilding.
 *
 * The nodes have no threads. They are `node` and its `options.companions`, and belong to the calling thread.
 */
struct pl_offline_backup;

/**
 * Call this before any backup of a member at rest. It applies the newest log of each group to its end, in memory only, so the
 * replicas have every acknowledged write that is in the directories, and perhaps some that were still under way.
 *
 * `may_lack_writes`: a backup can be made, but nodes whose directories are not here may have acknowledged more.
 * PL_ENOMEM, PL_EIO, PL_ECORRUPT.
 */
int pl_offline_backup_prepare(struct pl_node *node, bool *may_lack_writes, struct pl_reason *why);

/**
 * As pl_backup_open(); `table` must last until it is closed. PL_EINVALID, with the partitions in `why`: no replica has those.
 */
int pl_offline_backup_open(struct pl_node *node, struct pl_bytes table, struct pl_buf *manifest,
                           struct pl_offline_backup **out, struct pl_reason *why);

/** One shard for each group of a database, all as of the same moment. They belong to the calling thread, and outlive the backup. */
struct pl_offline_cut {
    struct pl_shard *const *shards;
    uint32_t count, partition_count;
};

/** The same from such shards. Global indexes are rebuilt only if entries were on their way. PL_EMOVED: none has some partition. */
int pl_offline_backup_open_cut(const struct pl_offline_cut *cut, struct pl_bytes table,
                               struct pl_buf *manifest, struct pl_offline_backup **out,
                               struct pl_reason *why);

/** Replace `json` with the next row (backup.h). Fails as pl_backup_read(). */
int pl_offline_backup_read(struct pl_offline_backup *backup, struct pl_buf *json, bool *last);

/** The same, but `block` gets the block itself. */
int pl_offline_backup_read_block(struct pl_offline_backup *backup, struct pl_buf *block, bool *last);

/** NULL is allowed. */
void pl_offline_backup_close(struct pl_offline_backup *backup);

#endif
