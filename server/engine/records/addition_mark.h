/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_ADDITION_MARK_H
#define PL_ENGINE_RECORDS_ADDITION_MARK_H

#include "storage/store/state.h"

/**
 * A mark says that a trigger of 0.6.0 or older has stored one addition for a stream record, in a run that committed in parts.
 * It lies in the record's partition, and stays until the record's dead letter is deleted. No later release writes marks.
 *
 *     key     partition u16 ▸ ADDITION_MARK ▸ trigger id u32 ▸ sequence u64 ▸ id u64          (big-endian)
 *     value   01 ▸ item id u64 ▸ guard id u64 ▸ receipt id u64 ▸ made at ms u64               (little-endian)
 *
 * The sample `addition_marks` in tests/formats/ has some.
 */

/** The stream record that a mark belongs to. */
struct pl_marked_record {
    uint16_t partition;
    uint32_t trigger_id;
    uint64_t sequence;
};

/* The snapshot of these two must be renewed, and have no other walk. Both can fail with PL_ECORRUPT and PL_EIO. */

/** The sequence number of the partition's first record with marks, from `from` on. PL_ENOTFOUND: there is none. */
int pl_addition_marks_find(struct pl_snapshot *snapshot, struct pl_marked_record from, uint64_t *sequence);

/** Append the effects that delete all marks of the record. PL_ENOMEM. */
int pl_addition_marks_delete(struct pl_snapshot *snapshot, struct pl_marked_record record,
                             struct pl_buf *change);

#endif
