/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_ARCHIVE_LOG_H
#define PL_ENGINE_SHARD_ARCHIVE_LOG_H

#include "engine/archive/request.h"
#include "engine/shard/shard.h"

/* The part of a group's log that the archive still lacks. Every replica keeps it, and the leader reads it for the archiver. */

/**
 * Fill `reply` with about `bytes` of what is applied and synced from `cursor` on, or set its state to trimmed or forked. The log must
 * have a stamp that is newer than the cursor. A damaged part counts as trimmed. PL_ENOMEM, PL_EIO.
 */
int pl_shard_read_log(struct pl_shard *shard, struct pl_archive_cursor cursor, uint32_t bytes,
                      struct pl_archive_reply *reply, struct pl_reason *why);

/** The same at any replica, which may lack the end of the log. PL_ENOTFOUND: it has nothing to give. */
int pl_shard_read_replica_log(struct pl_shard *shard, struct pl_archive_cursor cursor, uint32_t bytes,
                              struct pl_archive_reply *reply, struct pl_reason *why);

/** Nothing else needs the journal before `position`. Returns from where the archive does, within --archive-keep-mb. */
uint64_t pl_shard_keep_for_archive(struct pl_shard *shard, uint64_t position);

/** True if the applied state has stamps, and they are not turned off. */
bool pl_shard_is_archived(struct pl_shard *shard);

/** Update the archive's metrics, if that is due. Call it on each tick. */
void pl_shard_watch_archive(struct pl_shard *shard, uint64_t now_ns);

#endif
