/* SPDX-License-Identifier: MIT */
#include "model/text/entry.h"

static bool find(struct pl_item item, const struct pl_key_attribute *attribute, struct pl_value *out)
{
    return pl_item_find(item, attribute->name, out) && out->type == attribute->type;
}

bool pl_text_entry_tenant(const struct pl_index *index, struct pl_item item, struct pl_buf *out)
{
    struct pl_value value;

    if (index->keys.partition_count == 0)
        return true;
    if (!find(item, &index->keys.partition[0], &value))
        return false;
    pl_key_append_component(out, value);
    return true;
}

void pl_text_entry_filters(const struct pl_index *index, struct pl_item item, struct pl_buf *out)
{
    struct pl_bytes rest = item.bytes, name;
    struct pl_value value;

    for (const char *from = rest.data; pl_attribute_take(&rest, &name, &value); from = rest.data) {
        const struct pl_key_attribute *attribute = pl_index_find_attribute(index, name);

        if (attribute != NULL && attribute->type == value.type)
            pl_buf_append(out, from, (size_t)(rest.data - from));
    }
}

static bool is_same_in(const struct pl_key_attribute *attributes, uint8_t count, struct pl_item a,
                       struct pl_item b)
{
    for (uint8_t i = 0; i < count; i++) {
        struct pl_value in_a, in_b;
        bool has = find(a, &attributes[i], &in_a);

        if (has != find(b, &attributes[i], &in_b) || (has && !pl_value_equal(in_a, in_b)))
            return false;
    }
    return true;
}

bool pl_text_entry_is_same(const struct pl_index *index, struct pl_item a, struct pl_item b)
{
    const struct pl_text_index *text = index->text;

    return is_same_in(index->keys.partition, index->keys.partition_count, a, b) &&
           is_same_in(text->filters, text->filter_count, a, b) &&
           pl_text_fields_hash(&text->fields, a) == pl_text_fields_hash(&text->fields, b);
}
