/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_BACKLOG_H
#define PL_ENGINE_RECORDS_BACKLOG_H

#include "engine/records/stream.h"

/**
 * A trigger's backlog: the records of its table's stream that it wants, and that its checkpoints (progress.h) have not
 * passed. Trimming hides such records from the stream's readers, but does not delete them.
 */

/**
 * False when the trigger does not handle this kind of record, or was declared after it, and for a raw write. Also false for
 * another region's write, unless the trigger asks for those, or for the conflict that the write has caused. A write that this
 * region made before a restore, and that a rejoin has brought back, is wanted. `global` is the table's, and may be NULL.
 */
bool pl_backlog_wants(const struct pl_global *global, const struct pl_trigger *trigger,
                      const struct pl_stream_record *record);

/** The one of `parallel` slots that a record belongs to, by its partition key. PL_ENOMEM. */
int pl_backlog_slot(const struct pl_table *table, uint32_t parallel, const struct pl_stream_record *record,
                    struct pl_buf *scratch, uint8_t *out);

/**
 * The first record of the backlog in the walk's partition, with a sequence number of at most `last`. Ends the walk.
 * PL_ENOTFOUND: there is none. PL_ENOMEM, PL_ECORRUPT, PL_EIO.
 */
int pl_backlog_find_first(const struct pl_stream_walk *walk, const struct pl_table *table,
                          const struct pl_trigger *trigger, uint64_t last, struct pl_stream_record *out);

#endif
