/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_OWNERSHIP_H
#define PL_ENGINE_RECORDS_OWNERSHIP_H

#include "engine/records/counters.h"
#include "storage/store/state.h"

/**
 * Which partitions a group of a ring owns. This is the truth; the ring metadata only follows it. It changes in the same
 * log as the data. A snapshot also sees later changes, so a reader looks at it before and after:
 *
 *     key     partition 0 ▸ OWNER ▸ 0 u32
 *     value   for each partition: the epoch in which the group owns it, u32; 0: it does not
 *
 * Without the record, group 0 owns all partitions in epoch 1, and any other group owns none.
 */
struct pl_ownership {
    struct pl_bytes epochs; /* a view into the snapshot */
    uint32_t default_epoch;
};

/** The other records of kind OWNER. */
enum pl_owner_record { PL_OWNER_EPOCHS, PL_OWNER_MOVE, PL_OWNER_MEMBERS_VERSION };

/** The view lives for ever. */
struct pl_bytes pl_owner_key(enum pl_owner_record record);

/** The snapshot is renewed. PL_EIO, PL_ECORRUPT. */
int pl_ownership_read(struct pl_snapshot *snapshot, uint16_t group, struct pl_ownership *out);

/** 0: the group does not own the partition, or there is no such partition. */
static inline uint32_t pl_ownership_epoch(const struct pl_ownership *ownership, uint32_t partition)
{
    if (ownership->epochs.len == 0)
        return ownership->default_epoch;
    return partition < ownership->epochs.len / 4 ? pl_get_le32(ownership->epochs.data + 4 * (size_t)partition)
                                                 : 0;
}

/** True if the group owns every partition. */
bool pl_ownership_is_complete(const struct pl_ownership *ownership);

/** As pl_counters_total(), but only over the partitions that the group owns. */
struct pl_count pl_ownership_count(const struct pl_ownership *ownership, struct pl_counters *counters,
                                   uint32_t id);

/** Append the effect that stores `epochs`, but with `epoch` for `partition`. Failures show in pl_buf_status(). */
void pl_ownership_put(const uint32_t *epochs, uint32_t partition_count, uint16_t partition, uint32_t epoch,
                      struct pl_buf *change);

/** False for a record that stays with its group although its key begins with a partition. Jobs stay with group 0. */
bool pl_key_moves_with_partition(struct pl_bytes key);

/** True for the records of queues and transactions between groups, which no backup has. */
bool pl_key_is_between_groups(struct pl_bytes key);

#endif
