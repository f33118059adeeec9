/* SPDX-License-Identifier: MIT */
#include "engine/records/addition_mark.h"

#include "engine/records/change.h"
#include "model/key.h"

enum { SEQUENCE_AT = PL_KEY_SPACE_BYTES, ID_AT = SEQUENCE_AT + 8, KEY_BYTES = ID_AT + 8 };

/* The lowest key that a mark of the record can have. */
static struct pl_bytes make_key(uint8_t key[KEY_BYTES], struct pl_marked_record record)
{
    pl_put_be16(key, record.partition);
    key[2] = PL_KIND_ADDITION_MARK;
    pl_put_be32(key + PL_KEY_KIND_BYTES, record.trigger_id);
    pl_put_be64(key + SEQUENCE_AT, record.sequence);
    pl_put_be64(key + ID_AT, 0);
    return pl_bytes(key, KEY_BYTES);
}

int pl_addition_marks_find(struct pl_snapshot *snapshot, struct pl_marked_record from, uint64_t *sequence)
{
    uint8_t first[KEY_BYTES];
    struct pl_bytes key, value;
    int rc = pl_snapshot_seek_in(snapshot, make_key(first, from), PL_KEY_KIND_BYTES, &key, &value);

    if (rc != 0)
        return rc;
    if (!pl_bytes_has_prefix(key, pl_bytes(first, SEQUENCE_AT)))
        return PL_ENOTFOUND;
    if (key.len != KEY_BYTES)
        return PL_ECORRUPT;
    *sequence = pl_get_be64(key.data + SEQUENCE_AT);
    return 0;
}

int pl_addition_marks_delete(struct pl_snapshot *snapshot, struct pl_marked_record record,
                             struct pl_buf *change)
{
    uint8_t first[KEY_BYTES];
    struct pl_bytes key, value;
    int rc = pl_snapshot_seek_in(snapshot, make_key(first, record), PL_KEY_KIND_BYTES, &key, &value);

    while (rc == 0 && pl_bytes_has_prefix(key, pl_bytes(first, ID_AT))) {
        pl_change_delete(change, key);
        rc = pl_snapshot_next(snapshot, &key, &value);
    }
    return rc == 0 || rc == PL_ENOTFOUND ? pl_buf_status(change) : rc;
}
