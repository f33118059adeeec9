/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_FRESH_LETTER_H
#define PL_ENGINE_RECORDS_FRESH_LETTER_H

#include "engine/records/progress.h"

/**
 * A dead letter is *fresh* until its trigger handles a later record of the same item, which *overtakes* it. A tracked letter
 * (engine/execute/dead_letter.h) has this record for as long as it is fresh. These records lie between the trigger's checkpoints and
 * its retries, and need PL_FEATURE_RELEASE_7.
 *
 *     key     partition u16 ▸ TRIGGER ▸ trigger id u32 ▸ 0 u64 ▸ FE ▸ hash of the item's key u64 ▸ sequence u64   (big-endian)
 *     value   01
 */
struct pl_fresh_letter {
    uint16_t partition;
    uint32_t trigger_id;
    uint64_t item_hash, sequence;
};

enum { PL_FRESH_LETTER_KEY_BYTES = PL_PROGRESS_KEY_BYTES + 8 + 8 };

struct pl_bytes pl_fresh_letter_key(uint8_t key[PL_FRESH_LETTER_KEY_BYTES], struct pl_fresh_letter letter);

/** Whether a key of a trigger's keyspace is that of such a record. */
bool pl_fresh_letter_is_key(struct pl_bytes key);

/** These append an effect. Failures show in pl_buf_status(). */
void pl_fresh_letter_put(struct pl_buf *change, struct pl_fresh_letter letter);
void pl_fresh_letter_delete(struct pl_buf *change, struct pl_fresh_letter letter);

/* The snapshot of these two must be renewed, and have no other walk. Both can fail with PL_ECORRUPT and PL_EIO. */

/** 0 if the trigger has a fresh letter in this partition, and otherwise PL_ENOTFOUND. */
int pl_fresh_letters_exist(struct pl_snapshot *snapshot, uint16_t partition, uint32_t trigger_id);

/** Append the effects that overtake the item's letters before `later`. PL_ELIMIT: `change` has reached `bytes_max`, and more remain. */
int pl_fresh_letters_overtake(struct pl_snapshot *snapshot, struct pl_fresh_letter later, size_t bytes_max,
                              struct pl_buf *change);

#endif
