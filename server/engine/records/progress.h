/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_PROGRESS_H
#define PL_ENGINE_RECORDS_PROGRESS_H

#include "engine/records/write_view.h"
#include "model/operation.h"
#include "model/tables.h"

/**
 * How far a trigger has come with one partition of its table's stream. A trigger with `parallel` has that
 * many slots in each partition. The records are assigned to them by their partition key, and each slot
 * advances on its own.
 *
 *     key     partition u16 ▸ TRIGGER ▸ trigger id u32 ▸ 0 u64 ▸ slot u8                      (big-endian)
 *     value   01 ▸ parallel u8 ▸ sequence u64                                                 (little-endian)
 *             02 ▸ parallel u8 ▸ sequence u64 ▸ failing since ms u64           (with PL_FEATURE_TRIGGER_BACKLOG)
 *
 * All of the slot's records up to `sequence` are done: handled, or kept as dead letters (dead_letter.h),
 * which stand behind these records in the same keyspace. Without a record none is done yet. `parallel` is the
 * number of slots when the record was written.
 */
enum { PL_PROGRESS_SLOTS_MAX = 10, PL_PROGRESS_KEY_BYTES = 2 + 1 + 4 + 8 + 1 };

/**
 * As `failing_since_ms`: a run of 0.6.0 or older, which committed in parts, has stored additions for the record `sequence` + 1.
 * That record must not run again.
 */
enum { PL_PROGRESS_PARTLY_APPLIED = 1 };

struct pl_progress {
    uint64_t sequence; /* 0: there is no record */
    uint8_t parallel;
    int64_t failing_since_ms; /* when the slot's next record first failed; 0: not known */
};

struct pl_bytes pl_progress_key(uint8_t key[PL_PROGRESS_KEY_BYTES], uint16_t partition, uint32_t trigger_id,
                                uint8_t slot);
/** PL_ECORRUPT when the bytes are no progress record. */
int pl_progress_read(struct pl_bytes value, struct pl_progress *out);

/** The applied progress of one slot. `out` is all zero when there is no record. */
int pl_progress_get(struct pl_snapshot *snapshot, uint16_t partition, uint32_t trigger_id, uint8_t slot,
                    struct pl_progress *out);

/** Where all slots of a partition stand. Their number may be that of an earlier definition of the trigger. */
struct pl_slot_positions {
    uint32_t parallel;
    uint64_t sequences[PL_PROGRESS_SLOTS_MAX];
};

/** The applied positions. Without any record there is one slot, at the beginning. PL_ECORRUPT, PL_EIO. */
int pl_slot_positions_get(struct pl_snapshot *snapshot, uint16_t partition, uint32_t trigger_id,
                          struct pl_slot_positions *out);
uint64_t pl_slot_positions_least(const struct pl_slot_positions *positions);

/** Append the effect that sets a slot's record or, with NULL, removes it. */
void pl_progress_put(struct pl_buf *change, uint16_t partition, uint32_t trigger_id, uint8_t slot,
                     const struct pl_progress *progress);

/**
 * The request of a PL_OP_UPDATE_PROGRESS. It moves a slot forward. The same change holds what the step has
 * written (the operation's children, all prepared writes) and its effects on dead letters. Either all of it
 * happens or nothing.
 *
 * PL_ENOTFOUND: the trigger no longer exists. PL_EINUSE: the slot does not stand at `from`, because somebody
 * else has moved it, or a dead letter is gone. Otherwise a child's failure, with its sentence.
 */
struct pl_progress_update {
    uint32_t table_id, trigger_id;
    bool moves; /* false: only the children and the effects are written */
    uint8_t slot;
    uint64_t from;
    struct pl_progress to;
    struct pl_bytes effects; /* of a change (change.h): dead letters, other slots */
    bool needs_letters;      /* the effects replace or delete dead letters, which must still be there */
    bool
        needs_retry; /* the first effect deletes a retry (engine/execute/retry.h), which must still be there */
    bool only_deletes;          /* so the effects need no disk space */
    struct pl_bytes needed_key; /* of a record that must still be there; empty: none */
};

/** Is the update allowed, as of the newest change? 0, PL_ENOTFOUND, PL_EINUSE, or a failure of the store. */
int pl_progress_update_check(const struct pl_progress_update *progress_update, uint16_t partition,
                             const struct pl_tables *tables, const struct pl_write_view *view);

/** Append the step itself. */
void pl_progress_update_append(const struct pl_progress_update *progress_update, uint16_t partition,
                               struct pl_buf *change);

#endif
