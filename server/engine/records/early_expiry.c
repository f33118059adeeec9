/* SPDX-License-Identifier: MIT */
#include "engine/records/early_expiry.h"

#include "engine/records/change.h"
#include "engine/records/region_record.h"

enum { TAG_AT = PL_KEY_PREFIX_BYTES, HASHES_AT = TAG_AT + 1, KEY_BYTES = PL_EARLY_EXPIRY_KEY_BYTES };
enum tag { IMAGE, KEPT };

static struct pl_bytes prefix_of(uint8_t key[KEY_BYTES], const struct pl_table *table, uint16_t partition,
                                 enum tag tag)
{
    pl_put_be16(key, partition);
    key[2] = PL_KIND_REGION;
    pl_put_be32(key + 3, table->versions_id);
    pl_put_be64(key + 7, UINT64_MAX);
    key[TAG_AT] = (uint8_t)tag;
    return pl_bytes(key, HASHES_AT);
}

static struct pl_bytes key_of(uint8_t key[KEY_BYTES], const struct pl_version_work *work, enum tag tag)
{
    prefix_of(key, work->table, work->partition, tag);
    pl_put_be64(key + HASHES_AT, pl_key_hash(work->pk));
    pl_put_be64(key + HASHES_AT + 8, pl_key_hash(work->tail));
    return pl_bytes(key, KEY_BYTES);
}

static size_t begin_record(const struct pl_version_work *work, enum tag tag, struct pl_timestamp at,
                           struct pl_buf *change)
{
    uint8_t key[KEY_BYTES];
    size_t begun = pl_change_begin_put(change, key_of(key, work, tag));

    pl_fields_put(change, at.time_us, 8);
    pl_fields_put(change, at.incarnation, 8);
    return begun;
}

static struct pl_timestamp take_timestamp(struct pl_fields *in)
{
    struct pl_timestamp at = { .time_us = pl_fields_take_u64(in) };

    at.incarnation = pl_fields_take_u64(in);
    return at;
}

/* ---- images ------------------------------------------------------------------------------------------- */

struct spread {
    uint64_t sequence, writer, source;
    bool is_lacking;
};

static void note_lack(void *state, const struct pl_region_channel *channel)
{
    struct spread *spread = state;

    if (channel->other != spread->writer && channel->other != spread->source &&
        (spread->sequence == 0 || channel->acknowledged < spread->sequence))
        spread->is_lacking = true;
}

int pl_image_set(const struct pl_version_work *work, struct pl_timestamp at, struct pl_item item,
                 uint64_t sequence, uint64_t source, struct pl_buf *change)
{
    struct spread spread = { sequence, at.incarnation, source };
    int rc = pl_region_each_channel(work->view, work->table, work->partition, work->partition_count,
                                    note_lack, &spread);
    size_t begun;

    if (rc != 0 || !spread.is_lacking)
        return rc;
    begun = begin_record(work, IMAGE, at, change);
    pl_buf_append_bytes(change, item.bytes);
    pl_change_end_put(change, begun);
    return pl_buf_status(change);
}

int pl_image_get(const struct pl_version_work *work, struct pl_timestamp at, struct pl_item *out)
{
    uint8_t key[KEY_BYTES];
    struct pl_fields in = { 0 };
    int rc = pl_write_view_get(work->view, key_of(key, work, IMAGE), &in.rest);

    if (rc != 0)
        return rc;
    at.is_expired = false;
    if (pl_timestamp_compare(take_timestamp(&in), at) != 0)
        return in.failed ? PL_ECORRUPT : PL_ENOTFOUND;
    return pl_item_check(in.rest, out) == 0 ? 0 : PL_ECORRUPT;
}

int pl_image_delete(const struct pl_version_work *work, struct pl_buf *change)
{
    uint8_t bytes[KEY_BYTES];
    struct pl_bytes key = key_of(bytes, work, IMAGE), value;
    int rc = pl_write_view_get(work->view, key, &value);

    if (rc == 0)
        pl_change_delete(change, key);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* ---- kept items --------------------------------------------------------------------------------------- */

void pl_kept_set(const struct pl_version_work *work, struct pl_timestamp at, struct pl_buf *change)
{
    size_t begun = begin_record(work, KEPT, at, change);

    pl_fields_put_sized(change, work->pk);
    pl_buf_append_bytes(change, work->tail);
    pl_change_end_put(change, begun);
}

static int seek_next(struct pl_kept_walk *walk, struct pl_snapshot *snapshot, struct pl_bytes prefix)
{
    struct pl_bytes last = pl_bytes(walk->key, KEY_BYTES), key, value;
    int rc = pl_snapshot_seek_in(snapshot, pl_bytes_has_prefix(last, prefix) ? last : prefix,
                                 PL_KEY_KIND_BYTES, &key, &value);

    if (rc == 0 && pl_bytes_equal(key, last))
        rc = pl_snapshot_next(snapshot, &key, &value);
    if (rc != 0 || !pl_bytes_has_prefix(key, prefix))
        return rc != 0 ? rc : PL_ENOTFOUND;
    if (key.len != KEY_BYTES)
        return PL_ECORRUPT;
    memcpy(walk->key, key.data, KEY_BYTES);
    return 0;
}

int pl_kept_next(struct pl_kept_walk *walk, uint16_t partition, struct pl_version_work *work,
                 struct pl_timestamp *at)
{
    uint8_t prefix[KEY_BYTES];
    struct pl_fields in = { 0 };
    struct pl_bytes pk;
    int rc;

    /* A change that is in flight may have replaced or deleted the record. */
    do {
        rc = seek_next(walk, work->view->snapshot, prefix_of(prefix, work->table, partition, KEPT));
        if (rc != 0)
            return rc;
        rc = pl_write_view_get(work->view, pl_bytes(walk->key, KEY_BYTES), &in.rest);
    } while (rc == PL_ENOTFOUND);
    if (rc != 0)
        return rc;
    *at = take_timestamp(&in);
    pk = pl_fields_take_sized(&in);
    return in.failed || pk.len == 0 ? PL_ECORRUPT : pl_version_locate(work, pk, in.rest);
}

void pl_kept_delete(const struct pl_kept_walk *walk, struct pl_buf *change)
{
    pl_change_delete(change, pl_bytes(walk->key, KEY_BYTES));
}
