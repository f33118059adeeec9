/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MAINTENANCE_BOOKMARK_H
#define PL_ENGINE_MAINTENANCE_BOOKMARK_H

#include "engine/maintenance/walk.h"
#include "engine/records/write_view.h"

/**
 * How far a cluster's backfill has come, so that the next leader goes on there. One record (engine/catalog/catalog.h has its key), which follows
 * the changes that it covers in the log:
 *
 *     value   fill id u32 ▸ partition u32 ▸ items done u64 ▸ the last key seen in that partition
 */

/** Append the effect that stores where the backfill `fill_id` is. Failures show in pl_buf_status(). */
void pl_bookmark_put(uint32_t fill_id, const struct pl_walk *walk, struct pl_buf *change);

/** Move a backfill that has not begun to its bookmark, if it has one. PL_ENOMEM, PL_EIO and PL_ECORRUPT leave it unmoved. */
int pl_bookmark_resume(uint32_t fill_id, struct pl_walk *walk, const struct pl_write_view *view);

#endif
