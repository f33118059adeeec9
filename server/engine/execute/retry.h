/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_RETRY_H
#define PL_ENGINE_EXECUTE_RETRY_H

#include "engine/execute/dead_letter.h"

/**
 * A record that an unordered trigger has set aside, to deliver it again later. Retries lie between the trigger's checkpoints and its
 * dead letters, in the order in which they are due. They need PL_FEATURE_DEFINITIONS_2.
 *
 *     key     partition u16 ▸ TRIGGER ▸ trigger id u32 ▸ 0 u64 ▸ FF ▸ due ms u64 ▸ sequence u64      (big-endian)
 *     value   as that of a dead letter, but with the time of the first failure
 */
struct pl_retry {
    int64_t due_ms;
    struct pl_dead_letter letter;
};

/** These append an effect. Failures show in pl_buf_status(). */
void pl_retry_put(struct pl_buf *change, uint32_t trigger_id, const struct pl_retry *retry);
void pl_retry_delete(struct pl_buf *change, uint32_t trigger_id, const struct pl_retry *retry);

/** PL_ECORRUPT if the bytes are no retry. The result has views into them. */
int pl_retry_read(struct pl_bytes key, struct pl_bytes value, struct pl_retry *out);

/** The record that it keeps. Unlike that of a dead letter, it may be `is_from_rejoin`. PL_ECORRUPT. */
int pl_retry_record(const struct pl_retry *retry, uint32_t stream_id, struct pl_stream_record *out);

/**
 * Does the trigger, as it is declared, still listen to a retry's record? Where it runs now does not matter, because no
 * other region would deliver the record. `global` is the table's, and may be NULL.
 */
bool pl_retry_is_wanted(const struct pl_global *global, const struct pl_trigger *declared,
                        const struct pl_stream_record *record);

/** As pl_stream_restore_record(), if this is a retry of such a record. */
int pl_retry_restore_record(struct pl_bytes key, struct pl_bytes value, struct pl_buf *out);

/**
 * Replace `*retry` by the next one in its partition, or by the first if it has nothing but the partition. The snapshot must be renewed,
 * and have no other walk. PL_ENOTFOUND, PL_ECORRUPT, PL_EIO.
 */
int pl_retry_next(struct pl_snapshot *snapshot, uint32_t trigger_id, struct pl_retry *retry);

#endif
