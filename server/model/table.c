/* SPDX-License-Identifier: MIT */
#include "model/table.h"

#include "base/feature.h"
#include "model/text/stem.h"

#include <stdlib.h>
#include <xxhash.h>

struct pl_table *pl_table_ref(struct pl_table *table)
{
    atomic_fetch_add_explicit(&table->references, 1, memory_order_relaxed);
    return table;
}

/* Inlined, its copy of the arena would give every unref a stack canary. */
[[gnu::noinline]] static void free_table(struct pl_table *table)
{
    struct pl_arena arena;

    pl_allowances_unref(table->allowances);
    for (uint32_t i = 0; i < table->index_count; i++)
        pl_allowances_unref(table->indexes[i].allowances);
    arena = table->arena;
    free(table);
    pl_arena_deinit(&arena);
}

void pl_table_unref(struct pl_table *table)
{
    if (table != NULL && atomic_fetch_sub_explicit(&table->references, 1, memory_order_acq_rel) == 1)
        free_table(table);
}

int pl_table_copy(const struct pl_table *table, struct pl_table **out)
{
    struct pl_buf bytes = { 0 };
    int rc;

    pl_table_encode(table, &bytes);
    rc = pl_buf_status(&bytes);
    if (rc == 0)
        rc = pl_table_decode(pl_buf_view(&bytes), out);
    pl_buf_deinit(&bytes);
    return rc;
}

/* ---- allowances ------------------------------------------------------------------------------------- */

static int share(struct pl_allowances **to, const struct pl_throughput *throughput,
                 struct pl_allowances *before)
{
    if (!throughput->provisioned || *to != NULL)
        return 0;
    *to = before != NULL ? pl_allowances_ref(before) : pl_allowances_new();
    return *to == NULL ? PL_ENOMEM : 0;
}

static struct pl_allowances *allowances_by_id(const struct pl_table *table, uint32_t index_id)
{
    for (uint32_t i = 0; table != NULL && i < table->index_count; i++)
        if (table->indexes[i].id == index_id)
            return table->indexes[i].allowances;
    return NULL;
}

int pl_table_share(struct pl_table *table, const struct pl_table *before)
{
    int rc = share(&table->allowances, &table->throughput, before == NULL ? NULL : before->allowances);

    for (uint32_t i = 0; i < table->index_count && rc == 0; i++) {
        struct pl_index *index = &table->indexes[i];

        rc = share(&index->allowances, &index->throughput, allowances_by_id(before, index->id));
    }
    return rc;
}

static void provide(struct pl_allowances *allowances, const struct pl_throughput *throughput,
                    bool all_enforced, uint64_t now_ns)
{
    bool enforced = all_enforced || !throughput->described;

    if (allowances == NULL)
        return;
    pl_allowance_enforce(&allowances->read, enforced);
    pl_allowance_enforce(&allowances->write, enforced);
    pl_allowance_provision(&allowances->read, throughput->read_units, now_ns);
    pl_allowance_provision(&allowances->write, throughput->write_units, now_ns);
}

void pl_table_provision(const struct pl_table *table, bool all_enforced, uint64_t now_ns)
{
    provide(table->allowances, &table->throughput, all_enforced, now_ns);
    for (uint32_t i = 0; i < table->index_count; i++)
        provide(table->indexes[i].allowances, &table->indexes[i].throughput, all_enforced, now_ns);
}

bool pl_index_has_input(const struct pl_table *table, const struct pl_index *index, struct pl_bytes name)
{
    for (uint32_t i = 0; i < index->input_count; i++)
        if (pl_bytes_equal(index->inputs[i], name))
            return true;
    return pl_key_schema_has(&table->keys, name) || pl_key_schema_has(&index->keys, name);
}

const struct pl_index *pl_table_index(const struct pl_table *table, struct pl_bytes name)
{
    for (uint32_t i = 0; i < table->index_count; i++)
        if (pl_bytes_equal(table->indexes[i].name, name))
            return &table->indexes[i];
    return NULL;
}

const struct pl_index *pl_table_any_index(const struct pl_table *table, struct pl_bytes name)
{
    const struct pl_index *index;

    for (uint32_t i = 0; (index = pl_table_index_at(table, i)) != NULL; i++)
        if (pl_bytes_equal(index->name, name))
            return index;
    return NULL;
}

static uint64_t hash_name(uint64_t hash, struct pl_bytes name, uint64_t detail)
{
    return XXH3_64bits_withSeed(name.data, name.len, hash + detail);
}

uint64_t pl_text_index_digest(const struct pl_index *index)
{
    const struct pl_text_index *text = index->text;
    uint64_t hash = hash_name(0, index->name, text->fields.count + 32U * text->filter_count);

    if (text->fields.language != PL_LANGUAGE_NONE)
        hash = hash_name(hash, pl_str(pl_language_name(text->fields.language)), 0);
    for (uint8_t i = 0; i < text->fields.count; i++)
        hash = hash_name(hash, text->fields.list[i].name, text->fields.list[i].weight);
    for (uint8_t i = 0; i < text->filter_count; i++)
        hash = hash_name(hash, text->filters[i].name, text->filters[i].type);
    for (uint8_t i = 0; i < index->keys.partition_count; i++)
        hash = hash_name(hash, index->keys.partition[i].name, index->keys.partition[i].type);
    return hash;
}

const struct pl_key_attribute *pl_index_find_attribute(const struct pl_index *index, struct pl_bytes name)
{
    for (uint8_t i = 0; index->vector != NULL && i < index->vector->filter_count; i++)
        if (pl_bytes_equal(index->vector->filters[i].name, name))
            return &index->vector->filters[i];
    for (uint8_t i = 0; index->text != NULL && i < index->text->filter_count; i++)
        if (pl_bytes_equal(index->text->filters[i].name, name))
            return &index->text->filters[i];
    return pl_key_schema_find(&index->keys, name);
}

bool pl_index_projects(const struct pl_index *index, const struct pl_key_schema *table_keys,
                       struct pl_bytes name)
{
    for (uint32_t i = 0; i < index->name_count; i++)
        if (pl_bytes_equal(index->names[i], name))
            return true;
    return index->projection == PL_PROJECT_ALL || index->projection == PL_PROJECT_FUNCTION ||
           pl_key_schema_has(table_keys, name) || pl_index_find_attribute(index, name) != NULL;
}

static void mark_optional(const struct pl_table *table, struct pl_key_attribute *attributes, uint8_t count)
{
    for (uint8_t i = 0; i < count; i++)
        attributes[i].is_optional = pl_declared_types_is_optional(table->attributes, attributes[i].name);
}

void pl_table_mark_optional(struct pl_table *table)
{
    for (uint32_t i = 0; i < table->index_count; i++) {
        struct pl_index *index = &table->indexes[i];
        struct pl_vector_index *vector = (struct pl_vector_index *)index->vector; /* the table owns it */

        if (index->projection == PL_PROJECT_FUNCTION)
            continue;
        mark_optional(table, index->keys.partition, index->keys.partition_count);
        mark_optional(table, index->keys.sort, index->keys.sort_count);
        if (vector == NULL)
            continue;
        mark_optional(table, vector->filters, vector->filter_count);
        vector->is_optional = pl_declared_types_is_optional(table->attributes, vector->attribute);
    }
}

static bool is_name_character(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '.' || c == '-';
}

const struct pl_trigger *pl_table_trigger_by_id(const struct pl_table *table, uint32_t id)
{
    for (uint32_t i = 0; table != NULL && i < table->trigger_count; i++)
        if (table->triggers[i].id == id)
            return &table->triggers[i];
    return NULL;
}

const struct pl_key_attribute *pl_table_find_key(const struct pl_table *table, struct pl_bytes name)
{
    const struct pl_key_attribute *key = pl_key_schema_find(&table->keys, name);

    for (uint32_t i = 0; key == NULL && i < table->index_count; i++)
        if (table->indexes[i].projection != PL_PROJECT_FUNCTION)
            key = pl_index_find_attribute(&table->indexes[i], name);
    return key;
}

bool pl_table_uses_regions(const struct pl_table *table)
{
    for (uint32_t i = 0; i < table->trigger_count; i++)
        if (table->triggers[i].on_conflict || table->triggers[i].from_all ||
            table->triggers[i].region.len > 0)
            return true;
    return table->region_count > 0 || table->global != NULL;
}

bool pl_table_uses_recovery(const struct pl_table *table)
{
    return table->recovery_days != 0 || table->history.id != 0 || table->origin.source_id != 0 ||
           table->backup.kind != PL_BACKUP_NONE;
}

static bool has_index_of_release_8(const struct pl_table *table)
{
    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].fill_mode != PL_FILL_SKIPS || table->indexes[i].is_ranked)
            return true;
    return false;
}

pl_feature_set pl_table_features(const struct pl_table *table)
{
    return (has_index_of_release_8(table) ? PL_FEATURE_RELEASE_8 : 0) |
           (pl_table_uses_regions(table) ? PL_FEATURE_GLOBAL_TABLES : 0) |
           (pl_table_uses_recovery(table) ? PL_FEATURE_RECOVERY : 0) |
           (table->holds_sessions || table->is_schedule ? PL_FEATURE_RELEASE_8 : 0) |
           (table->migration_count > 0 ? PL_FEATURE_MIGRATIONS : 0);
}

bool pl_table_needs_module(const struct pl_table *table)
{
    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].projection == PL_PROJECT_FUNCTION)
            return true;
    return table->has_before_write || pl_table_migration_id(table) != 0;
}

bool pl_table_name_is_valid(struct pl_bytes name)
{
    if (name.len < PL_TABLE_NAME_MIN || name.len > PL_TABLE_NAME_MAX)
        return false;
    for (size_t i = 0; i < name.len; i++)
        if (!is_name_character(name.data[i]))
            return false;
    return true;
}

const char *pl_stream_view_name(enum pl_stream_view view)
{
    static const char *const names[] = {
        [PL_STREAM_OFF] = "off",
        [PL_STREAM_KEYS_ONLY] = "keys_only",
        [PL_STREAM_NEW_IMAGE] = "new_image",
        [PL_STREAM_OLD_IMAGE] = "old_image",
        [PL_STREAM_NEW_AND_OLD_IMAGES] = "new_and_old_images",
    };

    return names[view];
}

const char *pl_distance_name(enum pl_distance distance)
{
    static const char *const names[] = {
        [PL_DISTANCE_COSINE] = "cosine",
        [PL_DISTANCE_EUCLIDEAN] = "euclidean",
        [PL_DISTANCE_DOT_PRODUCT] = "dot_product",
    };

    return names[distance];
}

/* --- key schemas --- */

const struct pl_key_attribute *pl_key_schema_find(const struct pl_key_schema *keys, struct pl_bytes name)
{
    for (uint8_t i = 0; i < keys->partition_count; i++)
        if (pl_bytes_equal(keys->partition[i].name, name))
            return &keys->partition[i];
    for (uint8_t i = 0; i < keys->sort_count; i++)
        if (pl_bytes_equal(keys->sort[i].name, name))
            return &keys->sort[i];
    return NULL;
}

bool pl_key_schema_has(const struct pl_key_schema *keys, struct pl_bytes name)
{
    return pl_key_schema_find(keys, name) != NULL;
}

static enum pl_key_found encode_attribute(const struct pl_key_attribute *attribute, size_t len_max,
                                          struct pl_item item, struct pl_buf *out)
{
    struct pl_value value;

    if (!pl_item_find(item, attribute->name, &value))
        return PL_KEY_MISSING;
    if (value.type != attribute->type)
        return value.type == PL_TYPE_NULL && attribute->is_optional ? PL_KEY_MISSING : PL_KEY_WRONG_TYPE;
    if (value.type != PL_TYPE_N) {
        if (value.payload.len == 0)
            return PL_KEY_EMPTY;
        if (value.payload.len > len_max)
            return PL_KEY_TOO_LONG;
    }
    pl_key_append_component(out, value);
    return PL_KEY_WHOLE;
}

static enum pl_key_found encode_attributes(const struct pl_key_attribute *attributes, uint8_t count,
                                           size_t len_max, struct pl_item item, struct pl_buf *out,
                                           const struct pl_key_attribute **bad)
{
    enum pl_key_found worst = PL_KEY_WHOLE;

    for (uint8_t i = 0; i < count; i++) {
        enum pl_key_found found = encode_attribute(&attributes[i], len_max, item, out);

        if (found == PL_KEY_WHOLE || (found == PL_KEY_MISSING && worst == PL_KEY_MISSING))
            continue;
        worst = found;
        *bad = &attributes[i];
        if (found != PL_KEY_MISSING)
            break;
    }
    return worst;
}

/* `pk` and `sk` may be one buffer; `pk_end` receives where the sort key begins in it. */
static enum pl_key_found encode(const struct pl_key_schema *keys, struct pl_item item, struct pl_buf *pk,
                                struct pl_buf *sk, size_t *pk_end, const struct pl_key_attribute **bad)
{
    const struct pl_key_attribute *bad_partition = NULL, *bad_sort = NULL;
    size_t pk_len = pk->len, sk_len = sk->len;
    enum pl_key_found found, sort_found;

    found = encode_attributes(keys->partition, keys->partition_count, PL_PARTITION_KEY_MAX, item, pk,
                              &bad_partition);
    *pk_end = pk->len;
    if (found == PL_KEY_WHOLE || found == PL_KEY_MISSING) {
        sort_found = encode_attributes(keys->sort, keys->sort_count, PL_SORT_KEY_MAX, item, sk, &bad_sort);
        if (found == PL_KEY_WHOLE || (sort_found != PL_KEY_WHOLE && sort_found != PL_KEY_MISSING)) {
            found = sort_found;
            bad_partition = bad_sort;
        }
    }
    if (found == PL_KEY_WHOLE)
        return found;
    pk->len = pk_len;
    sk->len = sk_len;
    if (bad != NULL)
        *bad = bad_partition;
    return found;
}

enum pl_key_found pl_key_schema_encode(const struct pl_key_schema *keys, struct pl_item item,
                                       struct pl_buf *pk, struct pl_buf *sk,
                                       const struct pl_key_attribute **bad)
{
    size_t pk_end;

    return encode(keys, item, pk, sk, &pk_end, bad);
}

enum pl_key_found pl_key_schema_append(const struct pl_key_schema *keys, struct pl_item item,
                                       struct pl_buf *out, size_t *pk_len,
                                       const struct pl_key_attribute **bad)
{
    size_t before = out->len, pk_end;
    enum pl_key_found found = encode(keys, item, out, out, &pk_end, bad);

    *pk_len = pk_end - before;
    return found;
}
