/* SPDX-License-Identifier: MIT */
#include "engine/execute/index_vector.h"

#include "engine/execute/prepare.h"
#include "model/vector/code.h"
#include "model/vector/floats.h"

void pl_vector_range_start(struct pl_key *out, const struct pl_index *index, struct pl_bytes tenant,
                           uint16_t partition, uint32_t partition_count)
{
    struct pl_keyspace space = { PL_KIND_LOCAL_INDEX, index->id, partition_count };
    uint64_t last_of_arc = UINT64_MAX / partition_count;

    pl_key_scan_start(out, &space, partition * (last_of_arc + 1) + (pl_key_hash(tenant) & last_of_arc));
}

static bool agree_in(struct pl_bytes name, struct pl_item a, struct pl_item b)
{
    struct pl_value in_a, in_b;
    bool has = pl_item_find(a, name, &in_a);

    return has == pl_item_find(b, name, &in_b) && (!has || pl_value_equal(in_a, in_b));
}

bool pl_vector_entry_is_same(const struct pl_index *index, struct pl_item a, struct pl_item b)
{
    for (uint8_t i = 0; i < index->vector->filter_count; i++)
        if (!agree_in(index->vector->filters[i].name, a, b))
            return false;
    return (index->keys.partition_count == 0 || agree_in(index->keys.partition[0].name, a, b)) &&
           agree_in(index->vector->attribute, a, b);
}

bool pl_vector_has_null_filter(const struct pl_index *index, struct pl_item item)
{
    struct pl_value value;

    for (uint8_t i = 0; index->vector != NULL && i < index->vector->filter_count; i++)
        if (pl_item_find(item, index->vector->filters[i].name, &value) && value.type == PL_TYPE_NULL)
            return true;
    return false;
}

/* Read the vector, and append the encoded tenant to `key`. PL_ENOTFOUND: the item is not in the index. */
static int read_item(const struct pl_index *index, struct pl_item item, bool is_indexed, float *vector,
                     struct pl_buf *key, struct pl_reason *why)
{
    const struct pl_key_attribute *bad = NULL;
    int rc = is_indexed ? pl_floats_from_indexed(index, item, vector)
                        : pl_floats_from_item(index, item, vector, why);
    enum pl_key_found found;

    if (rc == PL_EINVALID)
        return rc;
    found = pl_key_schema_encode(&index->keys, item, key, key, &bad);
    if (found != PL_KEY_WHOLE && found != PL_KEY_MISSING)
        return pl_prepare_index_key_failure(found, index, bad, item, why);
    return rc != 0 ? rc : pl_buf_status(key);
}

int pl_vector_entry_check(const struct pl_index *index, struct pl_item item, struct pl_reason *why)
{
    float vector[PL_VECTOR_DIMENSIONS_MAX];
    struct pl_buf tenant = { 0 };
    int rc = read_item(index, item, false, vector, &tenant, why);

    pl_buf_deinit(&tenant);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* `key` has the encoded tenant, and receives the item's key. */
static int make_place(const struct pl_index_work *work, const struct pl_index *index, struct pl_item item,
                      struct pl_buf *key, struct pl_place *out)
{
    struct pl_keyspace space = { PL_KIND_LOCAL_INDEX, index->id, work->partition_count };
    size_t tenant_len = key->len, pk_len;
    struct pl_bytes tenant, tail;
    struct pl_key start;
    int rc;

    if (pl_key_schema_append(&work->table->keys, item, key, &pk_len, NULL) != PL_KEY_WHOLE)
        return PL_ECORRUPT; /* an item in the table has its key */
    if (pl_buf_status(key) != 0)
        return PL_ENOMEM;
    tenant = pl_bytes(key->data, tenant_len);
    tail = pl_bytes(key->data + tenant_len, key->len - tenant_len);
    rc = pl_place_make(out, &space, tenant, tail, work->arena);
    if (rc != 0)
        return rc;
    pl_vector_range_start(&start, index, tenant,
                          pl_key_partition(pl_key_hash(pl_bytes(tail.data, pk_len)), work->partition_count),
                          work->partition_count);
    memcpy((char *)out->key.data, start.bytes, PL_KEY_PREFIX_BYTES); /* the key is a copy in the arena */
    return 0;
}

static int make_item(const struct pl_index_work *work, const struct pl_index *index, struct pl_item item,
                     const float *vector, struct pl_buf *scratch, struct pl_item *out)
{
    uint8_t code[PL_CODE_BYTES_MAX];
    struct pl_bytes name;
    struct pl_value value;
    struct pl_builder b;
    int rc;

    pl_code_make(vector, index->vector->dimensions, code);
    pl_builder_init(&b, scratch, work->arena);
    pl_builder_begin_item(&b);
    while (pl_attribute_take(&item.bytes, &name, &value)) {
        if (pl_bytes_equal(name, index->vector->attribute)) {
            pl_builder_name(&b, name);
            pl_builder_binary(&b, pl_bytes(code, pl_code_bytes(index->vector->dimensions)));
        } else if (pl_key_schema_has(&work->table->keys, name) ||
                   (value.type != PL_TYPE_NULL && pl_index_find_attribute(index, name) != NULL)) {
            pl_builder_name(&b, name);
            pl_builder_value(&b, value);
        }
    }
    pl_builder_end(&b);
    rc = pl_builder_finish_item(&b, out, NULL);
    if (rc != 0)
        return rc;
    out->bytes = pl_arena_copy(work->arena, out->bytes);
    return out->bytes.data == NULL ? PL_ENOMEM : 0;
}

int pl_vector_entry_of(const struct pl_index_work *work, const struct pl_index *index, struct pl_item item,
                       bool is_indexed, struct pl_index_entry *out, struct pl_reason *why)
{
    float vector[PL_VECTOR_DIMENSIONS_MAX];
    struct pl_buf scratch = { 0 };
    int rc = read_item(index, item, is_indexed, vector, &scratch, why);

    if (rc == 0)
        rc = make_place(work, index, item, &scratch, &out->place);
    pl_buf_clear(&scratch);
    if (rc == 0)
        rc = make_item(work, index, item, vector, &scratch, &out->item);
    pl_buf_deinit(&scratch);
    return rc;
}

/* ---- capacity --------------------------------------------------------------------------------------- */

static uint32_t float_bytes(const struct pl_index *index)
{
    return index->vector->dimensions * (uint32_t)sizeof(float);
}

uint32_t pl_vector_projected_bytes(const struct pl_table *table, const struct pl_index *index,
                                   struct pl_item item)
{
    struct pl_bytes name;
    struct pl_value value;
    uint64_t bytes = 0;

    while (pl_attribute_take(&item.bytes, &name, &value))
        if (!pl_bytes_equal(name, index->vector->attribute) && pl_index_projects(index, &table->keys, name))
            bytes += name.len + pl_value_size_bytes(value);
    return (uint32_t)bytes;
}

/* Several indexes may read one attribute. */
static bool is_first_of_attribute(const struct pl_table *table, const struct pl_index *index)
{
    for (const struct pl_index *at = table->indexes; at < index; at++)
        if (at->vector != NULL && pl_bytes_equal(at->vector->attribute, index->vector->attribute))
            return false;
    return true;
}

uint64_t pl_vector_charged_bytes(const struct pl_table *table, struct pl_item item)
{
    uint64_t bytes = item.size_bytes;
    struct pl_value list;

    for (const struct pl_index *at = table->indexes; at != NULL && at < table->indexes + table->index_count;
         at++)
        if (at->vector != NULL && is_first_of_attribute(table, at) &&
            pl_item_find(item, at->vector->attribute, &list) && list.type == PL_TYPE_L &&
            pl_value_count(list) == at->vector->dimensions)
            bytes = bytes - pl_value_size_bytes(list) + float_bytes(at);
    return bytes;
}

/* 0: the item is not in the index. */
static uint32_t entry_bytes(const struct pl_table *table, const struct pl_index *index,
                            const struct pl_item *item)
{
    float vector[PL_VECTOR_DIMENSIONS_MAX];

    if (item == NULL || pl_floats_from_indexed(index, *item, vector) != 0)
        return 0;
    return pl_vector_projected_bytes(table, index, *item) + (uint32_t)index->vector->attribute.len +
           float_bytes(index);
}

static bool take_projected(const struct pl_table *table, const struct pl_index *index, struct pl_bytes *rest,
                           struct pl_bytes *name, struct pl_value *value)
{
    while (pl_attribute_take(rest, name, value))
        if (pl_bytes_equal(*name, index->vector->attribute) || pl_index_projects(index, &table->keys, *name))
            return true;
    return false;
}

/* Both projections have the same size, so neither can end early if the rest is equal. */
static bool project_alike(const struct pl_table *table, const struct pl_index *index, struct pl_item a,
                          struct pl_item b)
{
    struct pl_bytes name_a, name_b;
    struct pl_value in_a, in_b;

    while (take_projected(table, index, &a.bytes, &name_a, &in_a))
        if (!take_projected(table, index, &b.bytes, &name_b, &in_b) || !pl_bytes_equal(name_a, name_b) ||
            !pl_value_equal(in_a, in_b))
            return false;
    return true;
}

void pl_vector_report_write(const struct pl_table *table, const struct pl_item *before,
                            const struct pl_item *after, struct pl_capacity *out)
{
    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct pl_index *index = &table->indexes[i];
        uint32_t old_bytes = index->vector != NULL ? entry_bytes(table, index, before) : 0;
        uint32_t new_bytes = index->vector != NULL ? entry_bytes(table, index, after) : 0;
        uint32_t bytes = new_bytes > old_bytes ? new_bytes : old_bytes;

        if (bytes > 0 && (old_bytes != new_bytes || !project_alike(table, index, *before, *after)))
            pl_capacity_add_vector(out, index->name,
                                   bytes > PL_VECTOR_REQUEST_BYTES_MIN ? bytes : PL_VECTOR_REQUEST_BYTES_MIN);
    }
}
