/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MAINTENANCE_RESTORE_H
#define PL_ENGINE_MAINTENANCE_RESTORE_H

#include "engine/execute/writer.h"
#include "engine/maintenance/step.h"
#include "engine/maintenance/walk.h"

/**
 * Fills a restored table, or a user's backup, from its origin (model/recovery.h). The source has the same keys, so each
 * partition fills its own part, while clients go on writing to the source:
 *
 *     wait for the locks from before the cut ─▸ copy the items ─▸ undo the history, from its end back to the cut
 *
 * Each write that the copy has seen is in the history by then, and an item's oldest record after the cut is undone last.
 * The target's writes maintain its indexes, and run no Lua. A record in the partition follows them in the log, so the work
 * continues there after a crash, a failover or a move. Repeating writes from that position does no harm.
 *
 *     key     partition u16 ▸ RESTORE ▸ fill id u32 ▸ 0 u64
 *     value   00 ▸ the last key that was copied  |  01 ▸ the last sequence number that was undone u64  |  02: complete
 */

/**
 * Handle about a thousand records of the walk's partition, or move the walk to the next one. The previous step must be
 * applied. `walk->done` counts the records. PL_STEP_IS_BLOCKED: a transaction must be resolved first. After an error the step may
 * be repeated.
 */
int pl_restore_step(struct pl_walk *walk, const struct pl_table *target, struct pl_writer *writer);

#endif
