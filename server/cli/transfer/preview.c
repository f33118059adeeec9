/* SPDX-License-Identifier: MIT */
#include "cli/transfer/preview.h"

#include "cli/transfer/progress.h"
#include "engine/execute/unique.h"
#include "model/json/json.h"
#include "model/vector/floats.h"

#include <inttypes.h>

enum { ROWS_SHOWN = 5 };

int pl_preview_open(struct pl_preview *preview, const struct pl_table *table, struct pl_reason *why)
{
    int rc;

    *preview = (struct pl_preview){ .table = table };
    preview->values = pl_arena_zalloc(&preview->names, table->index_count, sizeof *preview->values);
    if (preview->values == NULL)
        return PL_ENOMEM;
    rc = pl_output_open(&preview->output, NULL, why);
    if (rc != 0)
        pl_arena_deinit(&preview->names);
    return rc;
}

static int check_keys(const struct pl_key_schema *keys, bool are_required, struct pl_item item,
                      struct pl_reason *why)
{
    for (int i = 0; i < keys->partition_count + keys->sort_count; i++) {
        const struct pl_key_attribute *key =
            i < keys->partition_count ? &keys->partition[i] : &keys->sort[i - keys->partition_count];
        struct pl_value value;

        if (pl_item_find(item, key->name, &value) ? value.type != key->type || value.payload.len == 0
                                                  : are_required)
            return pl_reason_set(why, PL_EINVALID, "the key %.*s needs a value of type %s",
                                 (int)key->name.len, key->name.data, pl_type_name(key->type));
    }
    return 0;
}

static int check_index(const struct pl_index *index, struct pl_item item, struct pl_reason *why)
{
    float vector[PL_VECTOR_DIMENSIONS_MAX];

    if (index->vector != NULL && pl_floats_from_item(index, item, vector, why) == PL_EINVALID)
        return PL_EINVALID;
    return index->projection == PL_PROJECT_FUNCTION ? 0 : check_keys(&index->keys, false, item, why);
}

static int check_row(const struct pl_table *table, const struct pl_row *row, struct pl_reason *why)
{
    int rc;

    if (row->kind == PL_ROW_REJECTED)
        return pl_reason_set(why, PL_EINVALID, "%s", row->reason);
    if (row->item.size_bytes > PL_ITEM_SIZE_MAX)
        return pl_reason_set(why, PL_EINVALID, "the item is larger than 400 KB");
    rc = check_keys(&table->keys, true, row->item, why);
    for (uint32_t i = 0; i < table->index_count && rc == 0; i++)
        rc = check_index(&table->indexes[i], row->item, why);
    return rc;
}

/* Only the server can compute a value. */
static bool has_known_values(const struct pl_index *index)
{
    return (index->is_unique || index->has_claims) && index->projection != PL_PROJECT_FUNCTION;
}

/* PL_EREJECTED: an earlier row has one of its unique values. The row then takes none of the others. */
static int take_values(struct pl_preview *preview, struct pl_item item, uint32_t first, struct pl_reason *why)
{
    const struct pl_index *index;
    struct pl_seen_key key;
    int rc;

    while (first < preview->table->index_count && !has_known_values(&preview->table->indexes[first]))
        first++;
    if (first == preview->table->index_count)
        return 0;
    index = &preview->table->indexes[first];
    rc = pl_seen_keys_hash(&preview->values[first], &index->keys, item, false, &key);
    if (rc == 0)
        rc = pl_seen_keys_add(&preview->values[first], key);
    if (rc != 0)
        return rc == PL_EEXISTS ? pl_unique_explain(index, NULL, why) : rc;
    rc = take_values(preview, item, first + 1, why);
    if (rc == PL_EREJECTED &&
        (pl_seen_keys_hash(&preview->values[first], &index->keys, item, true, &key) != 0 ||
         pl_seen_keys_add(&preview->values[first], key) != 0))
        return PL_ENOMEM;
    return rc;
}

static int collect_types(struct pl_preview *preview, struct pl_bytes item)
{
    struct pl_bytes name;
    struct pl_value value;

    while (pl_attribute_take(&item, &name, &value)) {
        size_t i = 0;

        while (i < preview->attribute_count && !pl_bytes_equal(preview->attributes[i].name, name))
            i++;
        if (i == PL_PREVIEW_ATTRIBUTES_MAX) {
            preview->has_more_attributes = true;
            continue;
        }
        if (i == preview->attribute_count)
            preview->attributes[preview->attribute_count++].name = pl_arena_copy(&preview->names, name);
        if (preview->attributes[i].name.data == NULL)
            return PL_ENOMEM;
        preview->attributes[i].types |= 1U << value.type;
    }
    return 0;
}

int pl_preview_add(struct pl_preview *preview, const struct pl_row *row, struct pl_reason *why)
{
    struct pl_reason reason;
    int rc = check_row(preview->table, row, &reason);

    if (rc == 0 && row->kind == PL_ROW_PUT && !row->is_change && !preview->may_replace_rows)
        rc = take_values(preview, row->item, 0, &reason);
    if (rc == PL_ENOMEM)
        return rc;
    if (rc != 0) {
        if (preview->rejected_count++ < ROWS_SHOWN)
            pl_progress_note("%s:%" PRIu64 ": %s", row->file, row->line, reason.text);
        return 0;
    }
    if (row->kind == PL_ROW_DELETE) {
        preview->delete_count++;
        return 0;
    }
    if (preview->put_count++ < ROWS_SHOWN) {
        pl_json_write_item(&preview->output.pending, PL_JSON_PLAIN, row->item);
        pl_buf_append_byte(&preview->output.pending, '\n');
    }
    rc = collect_types(preview, row->item.bytes);
    return rc != 0 ? rc : pl_output_drain(&preview->output, why);
}

static void report_types(const struct pl_preview *preview)
{
    struct pl_buf list = { 0 };

    for (size_t i = 0; i < preview->attribute_count; i++) {
        const struct pl_preview_attribute *attribute = &preview->attributes[i];
        const char *separator = ":";

        pl_buf_append_format(&list, "%s%.*s", i > 0 ? ", " : "", (int)attribute->name.len,
                             attribute->name.data);
        for (enum pl_type type = PL_TYPE_S; type <= PL_TYPE_BS; type++) {
            if (attribute->types & 1U << type) {
                pl_buf_append_format(&list, "%s%s", separator, pl_type_name(type));
                separator = " or ";
            }
        }
    }
    if (list.len > 0)
        pl_progress_note("types: %.*s%s", (int)list.len, list.data,
                         preview->has_more_attributes ? ", and more" : "");
    pl_buf_deinit(&list);
}

int pl_preview_close(struct pl_preview *preview, int rc, struct pl_reason *why)
{
    rc = pl_output_close(&preview->output, rc, why);
    if (rc == 0) {
        report_types(preview);
        pl_progress_note("dry run: %" PRIu64 " to put, %" PRIu64 " to delete; nothing was written",
                         preview->put_count, preview->delete_count);
    }
    for (uint32_t i = 0; i < preview->table->index_count; i++)
        pl_seen_keys_deinit(&preview->values[i]);
    pl_arena_deinit(&preview->names);
    if (rc == 0 && preview->rejected_count > 0)
        return pl_reason_set(why, PL_EREJECTED, "%" PRIu64 " %s would be rejected", preview->rejected_count,
                             preview->rejected_count == 1 ? "row" : "rows");
    return rc;
}
