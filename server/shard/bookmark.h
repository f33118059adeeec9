/* SPDX-License-Identifier: MIT */
#ifndef PL_SHARD_BOOKMARK_H
#define PL_SHARD_BOOKMARK_H

#include "shard/background_work.h"

/**
 * How far a cluster's backfill has come, so that the next leader goes on there. One record (catalog.h has its key), which follows
 * the changes that it covers in the log:
 *
 *     value   fill id u32 ▸ partition u32 ▸ items done u64 ▸ the last key seen in that partition
 */

/** Append the effect that stores where `job` is. Failures show in pl_buf_status(). */
void pl_bookmark_put(const struct pl_background_work *job, struct pl_buf *change);

/** Move a backfill that has not begun to its bookmark, if it has one. PL_ENOMEM, PL_EIO and PL_ECORRUPT leave it unmoved. */
int pl_bookmark_resume(struct pl_background_work *job, const struct pl_write_view *view);

#endif
