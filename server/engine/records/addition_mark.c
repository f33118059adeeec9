/* SPDX-License-Identifier: MIT */
#include "engine/records/addition_mark.h"

#include "engine/records/change.h"
#include "model/key.h"

enum { SEQUENCE_AT = PL_KEY_SPACE_BYTES, ID_AT = SEQUENCE_AT + 8, KEY_BYTES = ID_AT + 8 };
enum { FORMAT = 1, ITEM_ID_AT = 1, GUARD_ID_AT = 9, RECEIPT_ID_AT = 17, MADE_AT = 25, VALUE_BYTES = 33 };

static struct pl_bytes make_key(uint8_t key[KEY_BYTES], struct pl_marked_record record, uint64_t id)
{
    pl_put_be16(key, record.partition);
    key[2] = PL_KIND_ADDITION_MARK;
    pl_put_be32(key + PL_KEY_KIND_BYTES, record.trigger_id);
    pl_put_be64(key + SEQUENCE_AT, record.sequence);
    pl_put_be64(key + ID_AT, id);
    return pl_bytes(key, KEY_BYTES);
}

void pl_addition_mark_put(struct pl_buf *change, struct pl_marked_record record,
                          const struct pl_addition_mark *mark)
{
    uint8_t key[KEY_BYTES], value[VALUE_BYTES] = { FORMAT };

    pl_put_le64(value + ITEM_ID_AT, mark->item_id);
    pl_put_le64(value + GUARD_ID_AT, mark->guard_id);
    pl_put_le64(value + RECEIPT_ID_AT, mark->receipt_id);
    pl_put_le64(value + MADE_AT, (uint64_t)mark->made_ms);
    pl_change_put(change, make_key(key, record, mark->id), pl_bytes(value, sizeof value));
}

void pl_addition_mark_delete(struct pl_buf *change, struct pl_marked_record record,
                             const struct pl_addition_mark *mark)
{
    uint8_t key[KEY_BYTES];

    pl_change_delete(change, make_key(key, record, mark->id));
}

static int read_mark(struct pl_bytes key, struct pl_bytes value, struct pl_addition_mark *out)
{
    if (key.len != KEY_BYTES || value.len != VALUE_BYTES || value.data[0] != FORMAT)
        return PL_ECORRUPT;
    *out = (struct pl_addition_mark){ .id = pl_get_be64(key.data + ID_AT),
                                      .item_id = pl_get_le64(value.data + ITEM_ID_AT),
                                      .guard_id = pl_get_le64(value.data + GUARD_ID_AT),
                                      .receipt_id = pl_get_le64(value.data + RECEIPT_ID_AT),
                                      .made_ms = (int64_t)pl_get_le64(value.data + MADE_AT) };
    return 0;
}

int pl_addition_marks_find(struct pl_snapshot *snapshot, struct pl_marked_record from, uint64_t *sequence)
{
    uint8_t first[KEY_BYTES];
    struct pl_bytes key, value;
    int rc = pl_snapshot_seek_in(snapshot, make_key(first, from, 0), PL_KEY_KIND_BYTES, &key, &value);

    if (rc != 0)
        return rc;
    if (!pl_bytes_has_prefix(key, pl_bytes(first, SEQUENCE_AT)))
        return PL_ENOTFOUND;
    if (key.len != KEY_BYTES)
        return PL_ECORRUPT;
    *sequence = pl_get_be64(key.data + SEQUENCE_AT);
    return 0;
}

int pl_addition_marks_each(struct pl_snapshot *snapshot, struct pl_marked_record record,
                           int (*visit)(void *state, const struct pl_addition_mark *mark), void *state)
{
    uint8_t first[KEY_BYTES];
    struct pl_addition_mark mark;
    struct pl_bytes key, value;
    int rc = pl_snapshot_seek_in(snapshot, make_key(first, record, 0), PL_KEY_KIND_BYTES, &key, &value);

    while (rc == 0 && pl_bytes_has_prefix(key, pl_bytes(first, ID_AT))) {
        rc = read_mark(key, value, &mark);
        if (rc == 0)
            rc = visit(state, &mark);
        if (rc != 0)
            return rc;
        rc = pl_snapshot_next(snapshot, &key, &value);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}
