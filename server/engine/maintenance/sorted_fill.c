/* SPDX-License-Identifier: MIT */
#include "engine/maintenance/sorted_fill.h"

#include "base/fields.h"

#include <stdlib.h>

/* A million written items make it read one other item in seventeen again. */
constexpr size_t FILTER_BITS = 1 << 24;

/* A record's value is: the item's bit in the filter u32 ▸ its partition u16 ▸ the entry's size u32 ▸ the entry. */
struct pl_sorted_fill {
    struct pl_sorter *sorter;
    uint32_t table_id;
    bool is_spread;
    uint8_t *filter;
    struct pl_buf scratch;
    struct pl_bytes first; /* the value that was taken, but not passed; empty: none */
    uint64_t added_count, passed_count;
};

bool pl_sorted_fill_suits(const struct pl_index *index)
{
    return index->global && index->projection != PL_PROJECT_FUNCTION && index->vector == NULL &&
           index->state == PL_INDEX_BACKFILLING && !index->is_rebuilding;
}

struct pl_sorted_fill *pl_sorted_fill_new(const struct pl_sorter_options *options, uint32_t table_id,
                                          bool is_spread)
{
    struct pl_sorted_fill *fill = malloc(sizeof *fill);

    if (fill == NULL)
        return NULL;
    *fill = (struct pl_sorted_fill){ .sorter = pl_sorter_new(options),
                                     .table_id = table_id,
                                     .is_spread = is_spread,
                                     .filter = calloc(FILTER_BITS / 8, 1) };
    if (fill->sorter != NULL && fill->filter != NULL)
        return fill;
    pl_sorted_fill_free(fill);
    return NULL;
}

void pl_sorted_fill_free(struct pl_sorted_fill *fill)
{
    if (fill == NULL)
        return;
    pl_sorter_free(fill->sorter);
    free(fill->filter);
    pl_buf_deinit(&fill->scratch);
    free(fill);
}

const struct pl_sorter *pl_sorted_fill_sorter(const struct pl_sorted_fill *fill)
{
    return fill->sorter;
}

static uint32_t bit_of(struct pl_bytes item_key)
{
    return (uint32_t)(pl_key_hash(item_key) % FILTER_BITS);
}

/* A partition is the top bits of the hash that follows it in a key, so the hash and the rest give the store's order. */
int pl_sorted_fill_add(struct pl_sorted_fill *fill, struct pl_bytes item_key,
                       const struct pl_index_entry *entry)
{
    struct pl_bytes key = entry->place.key;
    uint64_t hash = pl_get_be64(key.data + PL_KEY_SPACE_BYTES);

    pl_buf_clear(&fill->scratch);
    pl_fields_put(&fill->scratch, bit_of(item_key), sizeof(uint32_t));
    pl_fields_put(&fill->scratch, pl_get_be16(item_key.data), sizeof(uint16_t));
    pl_fields_put(&fill->scratch, entry->item.size_bytes, sizeof(uint32_t));
    pl_buf_append_bytes(&fill->scratch, entry->item.bytes);
    if (pl_buf_status(&fill->scratch) != 0)
        return PL_ENOMEM;
    fill->added_count++;
    return pl_sorter_add(
        fill->sorter,
        (struct pl_sorted){ .order = fill->is_spread ? pl_key_spread_order(hash) : hash,
                            .key = pl_bytes(key.data + PL_KEY_PREFIX_BYTES, key.len - PL_KEY_PREFIX_BYTES),
                            .value = pl_buf_view(&fill->scratch) });
}

void pl_sorted_fill_note(struct pl_sorted_fill *fill, struct pl_bytes key)
{
    uint32_t bit;

    if (key.len < PL_KEY_SPACE_BYTES || key.data[PL_KEY_KIND_BYTES - 1] != PL_KIND_ITEM ||
        pl_get_be32(key.data + PL_KEY_KIND_BYTES) != fill->table_id)
        return;
    bit = bit_of(key);
    fill->filter[bit / 8] |= (uint8_t)(1 << bit % 8);
}

int pl_sorted_fill_peek(struct pl_sorted_fill *fill, const struct pl_index_work *work,
                        struct pl_sorted_item *out)
{
    struct pl_sorted record = { .value = fill->first };
    int rc = fill->first.len > 0 ? 1 : pl_sorter_take(fill->sorter, &record);
    struct pl_fields in = { .rest = record.value };
    uint32_t bit;

    if (rc != 1)
        return rc;
    fill->first = record.value;
    bit = pl_fields_take_u32(&in);
    *out = (struct pl_sorted_item){ .partition = pl_fields_take_u16(&in) };
    out->item.size_bytes = pl_fields_take_u32(&in);
    out->item.bytes = in.rest;
    if ((fill->filter[bit / 8] >> bit % 8 & 1) == 0)
        return 1;
    rc = pl_index_find_item(work, out->item, &out->item);
    out->is_deleted = rc == PL_ENOTFOUND;
    return rc == 0 || out->is_deleted ? 1 : rc;
}

void pl_sorted_fill_pass(struct pl_sorted_fill *fill)
{
    fill->first = pl_bytes(NULL, 0);
    fill->passed_count++;
}

double pl_sorted_fill_progress(const struct pl_sorted_fill *fill)
{
    return fill->passed_count == 0 ? 0 : (double)fill->passed_count / (double)fill->added_count;
}
