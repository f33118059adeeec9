/* SPDX-License-Identifier: MIT */
#include "engine/records/job_record.h"

#include "base/fields.h"
#include "engine/records/change.h"
#include "model/key.h"

#include <xxhash.h>

enum { ID_AT = 3, DIGEST_AT = 7, KEY_BYTES = DIGEST_AT + 16 };
enum { FORMAT = 1, FORMAT_WITH_RESULT = 2 };

uint16_t pl_job_record_partition(struct pl_bytes name, uint32_t partition_count)
{
    return pl_key_partition(XXH3_128bits(name.data, name.len).high64, partition_count);
}

static struct pl_bytes make_key(uint8_t key[KEY_BYTES], uint16_t partition, struct pl_bytes name)
{
    XXH128_hash_t digest = XXH3_128bits(name.data, name.len);

    pl_put_be16(key, partition);
    key[2] = PL_KIND_JOB;
    pl_put_be32(key + ID_AT, 0);
    pl_put_be64(key + DIGEST_AT, digest.high64);
    pl_put_be64(key + DIGEST_AT + sizeof digest.high64, digest.low64);
    return pl_bytes(key, KEY_BYTES);
}

/* `out` is zeroed, and has `size` bytes. */
static void take_text(struct pl_fields *in, char *out, size_t size)
{
    struct pl_bytes text = pl_fields_take_sized(in);

    pl_fields_require(in, text.len < size);
    if (!in->failed && text.len > 0)
        memcpy(out, text.data, text.len);
}

static void take_latest(struct pl_fields *in, struct pl_job_latest *latest)
{
    latest->exists = true;
    latest->failure_streak = pl_fields_take_u64(in);
    latest->due_s = (int64_t)pl_fields_take_u64(in);
    latest->ended_ms = (int64_t)pl_fields_take_u64(in);
    take_text(in, latest->node, sizeof latest->node);
    take_text(in, latest->error.text, sizeof latest->error.text);
}

int pl_job_record_decode(struct pl_bytes value, struct pl_job_record *out)
{
    struct pl_fields in = { .rest = value };
    struct pl_job_record record = { 0 };
    uint64_t format = pl_fields_take(&in, 1, FORMAT_WITH_RESULT);

    record.state = (enum pl_job_state)pl_fields_take(&in, 1, PL_JOB_RETRYING);
    record.failures = pl_fields_take_u32(&in);
    record.version = pl_fields_take_u64(&in);
    record.schedule = pl_fields_take_u64(&in);
    record.due_s = (int64_t)pl_fields_take_u64(&in);
    record.retry_ms = (int64_t)pl_fields_take_u64(&in);
    if (format == FORMAT_WITH_RESULT)
        take_latest(&in, &record.latest);
    if (in.failed || in.rest.len > 0 || format < FORMAT)
        return PL_ECORRUPT;
    *out = record;
    return 0;
}

/* `rc` and `value` are the result of looking up the key. */
static int decode_found(int rc, struct pl_bytes value, struct pl_job_record *out)
{
    if (rc != PL_ENOTFOUND)
        return rc != 0 ? rc : pl_job_record_decode(value, out);
    *out = (struct pl_job_record){ 0 };
    return 0;
}

int pl_job_record_get(struct pl_snapshot *snapshot, uint16_t partition, struct pl_bytes name,
                      struct pl_job_record *out)
{
    uint8_t key[KEY_BYTES];
    struct pl_bytes value = { 0 };
    int rc = pl_snapshot_get(snapshot, make_key(key, partition, name), &value);

    return decode_found(rc, value, out);
}

int pl_job_update_check(const struct pl_job_update *update, uint16_t partition,
                        const struct pl_write_view *view)
{
    uint8_t key[KEY_BYTES];
    struct pl_job_record stored;
    struct pl_bytes value = { 0 };
    int rc = pl_write_view_get(view, make_key(key, partition, update->name), &value);

    rc = decode_found(rc, value, &stored);
    if (rc != 0)
        return rc;
    return stored.version + 1 == update->record.version ? 0 : PL_EINUSE;
}

static void put_latest(struct pl_buf *value, const struct pl_job_latest *latest)
{
    pl_fields_put(value, latest->failure_streak, 8);
    pl_fields_put(value, (uint64_t)latest->due_s, 8);
    pl_fields_put(value, (uint64_t)latest->ended_ms, 8);
    pl_fields_put_sized(value, pl_str(latest->node));
    pl_fields_put_sized(value, pl_str(latest->error.text));
}

void pl_job_update_append(const struct pl_job_update *update, uint16_t partition, struct pl_buf *change)
{
    const struct pl_job_record *record = &update->record;
    struct pl_buf value = { 0 };
    uint8_t key[KEY_BYTES];

    pl_fields_put(&value, record->latest.exists ? FORMAT_WITH_RESULT : FORMAT, 1);
    pl_fields_put(&value, record->state, 1);
    pl_fields_put(&value, record->failures, 4);
    pl_fields_put(&value, record->version, 8);
    pl_fields_put(&value, record->schedule, 8);
    pl_fields_put(&value, (uint64_t)record->due_s, 8);
    pl_fields_put(&value, (uint64_t)record->retry_ms, 8);
    if (record->latest.exists)
        put_latest(&value, &record->latest);
    if (value.failed)
        change->failed = true;
    else
        pl_change_put(change, make_key(key, partition, update->name), pl_buf_view(&value));
    pl_buf_deinit(&value);
}
