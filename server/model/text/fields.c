/* SPDX-License-Identifier: MIT */
#include "model/text/fields.h"

#include <xxhash.h>

/* The part of a path from `*at` to its next dot or bracket. */
static struct pl_bytes take_step(struct pl_bytes path, size_t *at)
{
    size_t start = *at;

    while (*at < path.len && path.data[*at] != '.' && path.data[*at] != '[')
        ++*at;
    return pl_bytes(path.data + start, *at - start);
}

/* `step` is a position and its closing bracket. */
static bool find_element(struct pl_bytes list, struct pl_bytes step, struct pl_value *out)
{
    uint64_t position = 0;

    if (step.len < 2 || step.data[step.len - 1] != ']')
        return false;
    for (size_t i = 0; i + 1 < step.len; i++) {
        if (step.data[i] < '0' || step.data[i] > '9' || position > list.len)
            return false;
        position = 10 * position + (uint64_t)(step.data[i] - '0');
    }
    while (pl_value_take(&list, out))
        if (position-- == 0)
            return true;
    return false;
}

static bool find_field(struct pl_item item, struct pl_bytes name, struct pl_value *out)
{
    size_t at = 0;
    struct pl_bytes first;
    bool is_found;

    if (pl_item_find(item, name, out))
        return true;
    first = take_step(name, &at);
    for (is_found = at < name.len && pl_item_find(item, first, out); is_found && at < name.len;) {
        if (name.data[at++] == '.')
            is_found = out->type == PL_TYPE_M && pl_map_find(out->payload, take_step(name, &at), out);
        else
            is_found = out->type == PL_TYPE_L && find_element(out->payload, take_step(name, &at), out);
    }
    return is_found;
}

struct pl_text_strings pl_text_strings_of(struct pl_item item, struct pl_bytes name)
{
    struct pl_value value;

    if (!find_field(item, name, &value))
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
        if (find_field(item, fields->list[i].name, &value))
            hash = XXH3_64bits_withSeed(value.whole.data, value.whole.len, hash + i);
    return hash;
}
