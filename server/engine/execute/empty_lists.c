/* SPDX-License-Identifier: MIT */
#include "engine/execute/empty_lists.h"

/* An empty map and an empty list are encoded alike, except for their tags. */
bool pl_empty_lists_make(struct pl_declared_types types, struct pl_arena *arena, struct pl_item *item)
{
    struct pl_bytes copy = pl_arena_copy(arena, item->bytes), rest = copy, name;
    struct pl_value value;

    while (copy.data != NULL && pl_attribute_take(&rest, &name, &value)) {
        const struct pl_declared_type *declared = pl_declared_types_find(types, name);

        if (declared == NULL || declared->type != PL_TYPE_L || value.type != PL_TYPE_M ||
            value.payload.len > 0)
            continue;
        *(char *)value.whole.data = PL_TYPE_L;
        item->bytes = copy;
    }
    return copy.data != NULL && item->bytes.data == copy.data;
}
