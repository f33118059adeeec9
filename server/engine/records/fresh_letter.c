/* SPDX-License-Identifier: MIT */
#include "engine/records/fresh_letter.h"

#include "engine/records/change.h"

enum { SLOT = 0xFE, HASH_AT = PL_PROGRESS_KEY_BYTES, SEQUENCE_AT = HASH_AT + 8 };

struct pl_bytes pl_fresh_letter_key(uint8_t key[PL_FRESH_LETTER_KEY_BYTES], struct pl_fresh_letter letter)
{
    pl_progress_key(key, letter.partition, letter.trigger_id, SLOT);
    pl_put_be64(key + HASH_AT, letter.item_hash);
    pl_put_be64(key + SEQUENCE_AT, letter.sequence);
    return pl_bytes(key, PL_FRESH_LETTER_KEY_BYTES);
}

bool pl_fresh_letter_is_key(struct pl_bytes key)
{
    return key.len == PL_FRESH_LETTER_KEY_BYTES && (uint8_t)key.data[HASH_AT - 1] == SLOT;
}

void pl_fresh_letter_put(struct pl_buf *change, struct pl_fresh_letter letter)
{
    uint8_t key[PL_FRESH_LETTER_KEY_BYTES];

    pl_change_put(change, pl_fresh_letter_key(key, letter), pl_str("\1"));
}

void pl_fresh_letter_delete(struct pl_buf *change, struct pl_fresh_letter letter)
{
    uint8_t key[PL_FRESH_LETTER_KEY_BYTES];

    pl_change_delete(change, pl_fresh_letter_key(key, letter));
}

int pl_fresh_letters_exist(struct pl_snapshot *snapshot, uint16_t partition, uint32_t trigger_id)
{
    uint8_t first[PL_PROGRESS_KEY_BYTES];
    struct pl_bytes prefix = pl_progress_key(first, partition, trigger_id, SLOT), key, value;
    int rc = pl_snapshot_seek_in(snapshot, prefix, PL_KEY_KIND_BYTES, &key, &value);

    return rc == 0 && !pl_bytes_has_prefix(key, prefix) ? PL_ENOTFOUND : rc;
}

int pl_fresh_letters_overtake(struct pl_snapshot *snapshot, struct pl_fresh_letter later, size_t bytes_max,
                              struct pl_buf *change)
{
    uint8_t bytes[PL_FRESH_LETTER_KEY_BYTES];
    struct pl_bytes end = pl_fresh_letter_key(bytes, later), key, value;
    int rc = pl_snapshot_seek_in(snapshot, pl_bytes(bytes, SEQUENCE_AT), PL_KEY_KIND_BYTES, &key, &value);

    while (rc == 0 && pl_bytes_compare(key, end) < 0) {
        if (change->len >= bytes_max)
            return PL_ELIMIT;
        pl_change_delete(change, key);
        rc = pl_snapshot_next(snapshot, &key, &value);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}
