/* SPDX-License-Identifier: MIT */
#include "engine/records/job_record.h"

#include "engine/records/change.h"
#include "model/key.h"

#include <xxhash.h>

enum { ID_AT = 3, DIGEST_AT = 7, KEY_BYTES = DIGEST_AT + 16 };
enum {
    FORMAT = 1,
    FAILURES_AT = 2,
    VERSION_AT = 6,
    SCHEDULE_AT = 14,
    DUE_AT = 22,
    RETRY_AT = 30,
    VALUE_BYTES = 38
};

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

int pl_job_record_decode(struct pl_bytes value, struct pl_job_record *out)
{
    if (value.len != VALUE_BYTES || value.data[0] != FORMAT || (uint8_t)value.data[1] > PL_JOB_RETRYING)
        return PL_ECORRUPT;
    *out = (struct pl_job_record){ .state = (enum pl_job_state)value.data[1],
                                   .failures = pl_get_le32(value.data + FAILURES_AT),
                                   .version = pl_get_le64(value.data + VERSION_AT),
                                   .schedule = pl_get_le64(value.data + SCHEDULE_AT),
                                   .due_s = (int64_t)pl_get_le64(value.data + DUE_AT),
                                   .retry_ms = (int64_t)pl_get_le64(value.data + RETRY_AT) };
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

void pl_job_update_append(const struct pl_job_update *update, uint16_t partition, struct pl_buf *change)
{
    const struct pl_job_record *record = &update->record;
    uint8_t key[KEY_BYTES], value[VALUE_BYTES] = { FORMAT, (uint8_t)record->state };

    pl_put_le32(value + FAILURES_AT, record->failures);
    pl_put_le64(value + VERSION_AT, record->version);
    pl_put_le64(value + SCHEDULE_AT, record->schedule);
    pl_put_le64(value + DUE_AT, (uint64_t)record->due_s);
    pl_put_le64(value + RETRY_AT, (uint64_t)record->retry_ms);
    pl_change_put(change, make_key(key, partition, update->name), pl_bytes(value, sizeof value));
}
