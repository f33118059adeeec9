/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MAINTENANCE_CLEANUP_H
#define PL_ENGINE_MAINTENANCE_CLEANUP_H

#include "engine/execute/writer.h"
#include "engine/maintenance/finished.h"
#include "engine/maintenance/walk.h"

/*
 * Deletes the records of a dropped table, index, trigger or stream, which the catalog lists as garbage. After an
 * interruption it starts again at the first partition.
 *
 * A keyspace of a damaged store, or one that has many records in sorted runs, gets one marker instead (storage/store/discards.h).
 */

/** Point an empty `walk` at the catalog's first garbage. False: there is none. */
bool pl_cleanup_begin(struct pl_walk *walk, const struct pl_finished *finished,
                      const struct pl_writer *writer);

/**
 * Delete a few hundred records at most. The view must be renewed. Returns 0 if there are more, and 1 when the garbage
 * is removed from the catalog. After an error the step may be repeated.
 */
int pl_cleanup_step(struct pl_walk *walk, struct pl_writer *writer);

#endif
