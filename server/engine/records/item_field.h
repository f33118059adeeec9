/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_ITEM_FIELD_H
#define PL_ENGINE_RECORDS_ITEM_FIELD_H

#include "base/fields.h"
#include "model/item.h"

/** An item that may be absent, as a field of a record (base/fields.h): 0 u8, or 1 u8 ▸ length u32 ▸ item. */

/** `item` may be NULL. */
static inline void pl_item_field_put(struct pl_buf *out, const struct pl_item *item)
{
    pl_fields_put(out, item != NULL, 1);
    if (item != NULL)
        pl_fields_put_sized(out, item->bytes);
}

/** False if it is absent or malformed. `out` is a view. */
static inline bool pl_item_field_take(struct pl_fields *in, struct pl_item *out)
{
    if (!pl_fields_take_bool(in))
        return false;
    pl_fields_require(in, pl_item_check(pl_fields_take_sized(in), out) == 0);
    return !in->failed;
}

#endif
