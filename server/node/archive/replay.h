/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_ARCHIVE_REPLAY_H
#define PL_NODE_ARCHIVE_REPLAY_H

#include "storage/disk/disk.h"

/**
 * Turns what the ARCHIVE verb has returned into a backup of one moment (engine/shard/backup/backup.h). It fills one store for each
 * group, so it needs as much disk space as the data. One thread uses it, and every call may wait for the disk.
 *
 *     open ─▸ add the pages of one base ─▸ add the log ─▸ finish ─▸ read ... ─▸ close
 *
 * After a failure it can only be closed.
 */
struct pl_archive_replay;

/**
 * The backup will have the changes that were stamped up to and including `at_ms`. `folder` exists and is empty, and the caller
 * removes it after closing. `disk` must outlive the replay.
 */
int pl_archive_replay_open(const struct pl_disk *disk, const char *folder, int64_t at_ms,
                           struct pl_archive_replay **out, struct pl_reason *why);

/**
 * Add the decoded `data` of one reply to PAGE or LOG, which is lent during the call. It names its own group. A group's pages come
 * in their order, and then its log in its order. Groups may alternate. Log that is older than the base, newer than `at_ms` or
 * repeated is skipped.
 *
 * PL_ECORRUPT: it is damaged, or something is missing before it. PL_EFORMAT: a newer release made it. PL_EFULL, PL_EIO, PL_ENOMEM.
 */
int pl_archive_replay_add(struct pl_archive_replay *replay, struct pl_bytes data, struct pl_reason *why);

/**
 * Append the manifest of the backup. With a `table`, which must last until the close, it has only that table's items.
 * PL_EINVALID: that time cannot be reproduced from what was added, and `why` says what is missing. PL_ENOTABLE.
 */
int pl_archive_replay_finish(struct pl_archive_replay *replay, struct pl_bytes table, struct pl_buf *manifest,
                             struct pl_reason *why);

/** Replace `block` with the next one (storage/disk/backup_block.h). The last block has no records. */
int pl_archive_replay_read(struct pl_archive_replay *replay, struct pl_buf *block, bool *last);

/** NULL is allowed. */
void pl_archive_replay_close(struct pl_archive_replay *replay);

#endif
