/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_BUCKET_H
#define PL_ENGINE_RECORDS_BUCKET_H

#include "engine/records/place.h"
#include "model/record.h"

/**
 * Changes several items under one shortened key (model/record.h) with a single effect. pl_place_set() cannot do that within one
 * change: each of its effects would be made from the stored bucket, and would undo the one before.
 *
 *     open ─▸ set, for full keys in ascending order ─▸ close
 *
 * It owns nothing, so it may be abandoned. Zeroes are a closed bucket. The places' bytes must live until it is closed.
 */
struct pl_bucket {
    struct pl_place last;           /* that was set */
    struct pl_record_cursor stored; /* the items after it */
    struct pl_buf *made;            /* the new record up to it; NULL: closed */
};

/** `scratch` is in use until the bucket is closed. PL_EIO, PL_ECORRUPT. */
int pl_bucket_open(struct pl_bucket *bucket, struct pl_bytes key, const struct pl_write_view *view,
                   struct pl_buf *scratch);

/** True if the bucket is open, and `place` can be set next. */
bool pl_bucket_takes(const struct pl_bucket *bucket, const struct pl_place *place);

/** Put `item` at `place` or, with NULL, remove what is there. True if an item was there, which `old` then views. */
bool pl_bucket_set(struct pl_bucket *bucket, const struct pl_place *place, const struct pl_item *item,
                   struct pl_item *old);

/** Append the effect to `change`, unless the bucket is closed already. PL_ENOMEM. */
int pl_bucket_close(struct pl_bucket *bucket, struct pl_buf *change);

#endif
