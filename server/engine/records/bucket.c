/* SPDX-License-Identifier: MIT */
#include "engine/records/bucket.h"

#include "engine/records/change.h"

int pl_bucket_open(struct pl_bucket *bucket, struct pl_bytes key, const struct pl_write_view *view,
                   struct pl_buf *scratch)
{
    struct pl_bytes record;
    int rc = pl_write_view_get(view, key, &record);

    *bucket = (struct pl_bucket){ .last = { key, pl_str("") }, .stored.done = true, .made = scratch };
    pl_buf_clear(scratch);
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    return pl_record_open(record, &bucket->stored) == 0 && bucket->stored.bucket ? 0 : PL_ECORRUPT;
}

bool pl_bucket_takes(const struct pl_bucket *bucket, const struct pl_place *place)
{
    return bucket->made != NULL && pl_bytes_equal(place->key, bucket->last.key) &&
           pl_bytes_compare(place->full, bucket->last.full) > 0;
}

bool pl_bucket_set(struct pl_bucket *bucket, const struct pl_place *place, const struct pl_item *item,
                   struct pl_item *old)
{
    struct pl_record_cursor ahead = bucket->stored;
    struct pl_record_entry entry;
    int order = -1;

    while (order < 0 && pl_record_next(&ahead, &entry)) {
        order = pl_bytes_compare(entry.full_key, place->full);
        if (order < 0)
            pl_record_extend_bucket(bucket->made, entry.full_key, &entry.item);
        if (order == 0)
            *old = entry.item;
        if (order <= 0)
            bucket->stored = ahead;
    }
    if (item != NULL)
        pl_record_extend_bucket(bucket->made, place->full, item);
    bucket->last = *place;
    return order == 0;
}

int pl_bucket_close(struct pl_bucket *bucket, struct pl_buf *change)
{
    struct pl_buf *made = bucket->made;
    struct pl_record_entry entry;

    if (made == NULL)
        return 0;
    bucket->made = NULL;
    while (pl_record_next(&bucket->stored, &entry))
        pl_record_extend_bucket(made, entry.full_key, &entry.item);
    if (pl_buf_status(made) != 0)
        return PL_ENOMEM;
    if (made->len == 0)
        pl_change_delete(change, bucket->last.key);
    else
        pl_change_put(change, bucket->last.key, pl_buf_view(made));
    return pl_buf_status(change);
}
