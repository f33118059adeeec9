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

uint32_t pl_text_entry_filter_named(const struct pl_index *index, struct pl_bytes name)
{
    for (uint8_t i = 0; i < index->text->filter_count; i++)
        if (pl_bytes_equal(index->text->filters[i].name, name))
            return UINT32_C(1) << i;
    return 0;
}

void pl_text_entry_filters(const struct pl_index *index, uint32_t filters, struct pl_item item,
                           struct pl_buf *out)
{
    struct pl_bytes rest = item.bytes, name;
    struct pl_value value;

    for (const char *from = rest.data; pl_attribute_take(&rest, &name, &value); from = rest.data) {
        const struct pl_key_attribute *attribute = pl_index_find_attribute(index, name);

        if (attribute != NULL && attribute->type == value.type &&
            (filters == PL_TEXT_ALL_FILTERS || (pl_text_entry_filter_named(index, name) & ~filters) == 0))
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
