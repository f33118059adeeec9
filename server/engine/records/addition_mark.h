/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_ADDITION_MARK_H
#define PL_ENGINE_RECORDS_ADDITION_MARK_H

#include "storage/store/state.h"

/**
 * A mark says that a trigger has stored one addition for a stream record, or may have (node/procedure/additions.h).
 * It lies in the record's partition, and stays until the record is handled or its dead letter is deleted.
 *
 *     key     partition u16 ▸ ADDITION_MARK ▸ trigger id u32 ▸ sequence u64 ▸ id u64          (big-endian)
 *     value   01 ▸ item id u64 ▸ guard id u64 ▸ receipt id u64 ▸ made at ms u64               (little-endian)
 *
 * Marks need no feature. An older release stores, copies and moves them like any other keys, and never reads them.
 */
struct pl_addition_mark {
    uint64_t id, item_id, guard_id;
    uint64_t receipt_id; /* 0: its request had no receipt */
    int64_t made_ms;
};

/** The stream record that a mark belongs to. */
struct pl_marked_record {
    uint16_t partition;
    uint32_t trigger_id;
    uint64_t sequence;
};

/** These append an effect. Failures show in pl_buf_status(). */
void pl_addition_mark_put(struct pl_buf *change, struct pl_marked_record record,
                          const struct pl_addition_mark *mark);
void pl_addition_mark_delete(struct pl_buf *change, struct pl_marked_record record,
                             const struct pl_addition_mark *mark);

/* The snapshot of these two must be renewed, and have no other walk. Both can fail with PL_ECORRUPT and PL_EIO. */

/** The sequence number of the partition's first record with marks, from `from` on. PL_ENOTFOUND: there is none. */
int pl_addition_marks_find(struct pl_snapshot *snapshot, struct pl_marked_record from, uint64_t *sequence);

/** Call `visit` for each mark of the record. If that fails, the walk ends with its error. */
int pl_addition_marks_each(struct pl_snapshot *snapshot, struct pl_marked_record record,
                           int (*visit)(void *state, const struct pl_addition_mark *mark), void *state);

#endif
