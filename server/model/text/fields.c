/* SPDX-License-Identifier: MIT */
#include "model/text/fields.h"

#include <xxhash.h>

struct pl_text_strings pl_text_strings_of(struct pl_item item, struct pl_bytes name)
{
    struct pl_value value;

    if (!pl_item_find(item, name, &value))
        return (struct pl_text_strings){ .type = PL_TYPE_L };
    if (value.type == PL_TYPE_L || value.type == PL_TYPE_SS)
        return (struct pl_text_strings){ .type = value.type, .rest = value.payload };
    return (struct pl_text_strings){ .type = PL_TYPE_L, .rest = value.whole }; /* as a list of one value */
}

bool pl_text_strings_take(struct pl_text_strings *strings, struct pl_bytes *out)
{
    struct pl_value value;

    if (strings->type == PL_TYPE_SS)
        return pl_element_take(&strings->rest, out);
    while (pl_value_take(&strings->rest, &value)) {
        if (value.type == PL_TYPE_S) {
            *out = value.payload;
            return true;
        }
    }
    return false;
}

uint64_t pl_text_fields_hash(const struct pl_text_fields *fields, struct pl_item item)
{
    uint64_t hash = 0;
    struct pl_value value;

    for (uint32_t i = 0; i < fields->count; i++)
        if (pl_item_find(item, fields->list[i].name, &value))
            hash = XXH3_64bits_withSeed(value.whole.data, value.whole.len, hash + i);
    return hash;
}
