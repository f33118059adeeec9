/* SPDX-License-Identifier: MIT */
#include "engine/execute/retry.h"

#include "engine/records/backlog.h"
#include "engine/records/change.h"
#include "engine/records/progress.h"

enum { SLOT = 0xFF, DUE_AT = PL_PROGRESS_KEY_BYTES, SEQUENCE_AT = DUE_AT + 8, KEY_BYTES = SEQUENCE_AT + 8 };

static struct pl_bytes make_key(uint8_t key[KEY_BYTES], uint32_t trigger_id, const struct pl_retry *retry)
{
    pl_progress_key(key, retry->letter.partition, trigger_id, SLOT);
    pl_put_be64(key + DUE_AT, (uint64_t)retry->due_ms);
    pl_put_be64(key + SEQUENCE_AT, retry->letter.sequence);
    return pl_bytes(key, KEY_BYTES);
}

void pl_retry_put(struct pl_buf *change, uint32_t trigger_id, const struct pl_retry *retry)
{
    uint8_t key[KEY_BYTES];
    size_t begun = pl_change_begin_put(change, make_key(key, trigger_id, retry));

    pl_dead_letter_encode(&retry->letter, change);
    pl_change_end_put(change, begun);
}

void pl_retry_delete(struct pl_buf *change, uint32_t trigger_id, const struct pl_retry *retry)
{
    uint8_t key[KEY_BYTES];

    pl_change_delete(change, make_key(key, trigger_id, retry));
}

int pl_retry_read(struct pl_bytes key, struct pl_bytes value, struct pl_retry *out)
{
    if (key.len != KEY_BYTES ||
        pl_dead_letter_read(pl_bytes(key.data, PL_DEAD_LETTER_KEY_BYTES), value, &out->letter) != 0)
        return PL_ECORRUPT;
    out->due_ms = (int64_t)pl_get_be64(key.data + DUE_AT);
    out->letter.sequence = pl_get_be64(key.data + SEQUENCE_AT);
    return 0;
}

int pl_retry_record(const struct pl_retry *retry, uint32_t stream_id, struct pl_stream_record *out)
{
    uint8_t key[PL_STREAM_KEY_BYTES];

    return pl_stream_record_read(
        pl_stream_key(key, retry->letter.partition, stream_id, retry->letter.sequence), retry->letter.record,
        out);
}

bool pl_retry_is_wanted(const struct pl_global *global, const struct pl_trigger *declared,
                        const struct pl_stream_record *record)
{
    struct pl_trigger rules = *declared;

    rules.created_ms = 0; /* it is set anew when the trigger comes back from another region */
    return pl_backlog_wants(global, &rules, record);
}

int pl_retry_restore_record(struct pl_bytes key, struct pl_bytes value, struct pl_buf *out)
{
    uint8_t stream_key[PL_STREAM_KEY_BYTES];
    struct pl_retry retry;

    if (pl_retry_read(key, value, &retry) != 0 || key.data[2] != PL_KIND_TRIGGER ||
        (uint8_t)key.data[DUE_AT - 1] != SLOT)
        return 0;
    pl_buf_append(out, value.data, value.len - retry.letter.record.len);
    return pl_stream_restore_record(
        pl_stream_key(stream_key, retry.letter.partition, 0, retry.letter.sequence), retry.letter.record,
        out);
}

int pl_retry_next(struct pl_snapshot *snapshot, uint32_t trigger_id, struct pl_retry *retry)
{
    uint8_t after[KEY_BYTES + 1] = { 0 };
    struct pl_bytes key, value;
    int rc;

    make_key(after, trigger_id, retry);
    rc = pl_snapshot_seek_in(snapshot, pl_bytes(after, sizeof after), PL_KEY_KIND_BYTES, &key, &value);
    if (rc != 0)
        return rc;
    return pl_bytes_has_prefix(key, pl_bytes(after, DUE_AT)) ? pl_retry_read(key, value, retry)
                                                             : PL_ENOTFOUND;
}
