/* SPDX-License-Identifier: MIT */
#include "cli/format/csv_header.h"
#include "cli/format/formats.h"
#include "cli/format/output.h"
#include "model/json/json.h"

#include <csv.h>
#include <stdlib.h>

/* A column, and what only the writer knows of it. */
struct attribute {
    struct pl_column column;
    enum pl_column_type type; /* that holds all of its values */
    bool has_empty_value;
    bool pads_decimals;    /* 1.234 is written as 1.2340 */
    struct pl_value value; /* in the row that is written; type 0: none */
};

struct writer {
    const struct pl_write_job *job;
    struct attribute *by_name[PL_COLUMNS_MAX];
    struct attribute *in_order[PL_COLUMNS_MAX]; /* the key, and then the others by name */
    size_t count;
    char delimiter;
    uint64_t item_count;
    bool ends_like_totals; /* the last item's key is a word such as "Total" */
    struct pl_arena arena; /* owns the attributes */
    FILE *spool;           /* length size_t ▸ item, for each item */
    struct pl_buf item, cell, escaped;
    struct pl_output output;
    struct pl_reason *why;
};

/* Good until the next call. */
static struct pl_bytes text_of(struct writer *writer, enum pl_column_type type, struct pl_value value)
{
    if (type == PL_COLUMN_S)
        return value.payload;
    writer->cell.len = 0;
    if (type == PL_COLUMN_B)
        pl_base64_write(&writer->cell, value.payload);
    else
        pl_json_write_value(&writer->cell, PL_JSON_PLAIN, value);
    return writer->cell.len > 0 ? pl_buf_view(&writer->cell) : pl_str("");
}

/* Spreadsheets evaluate such text even in quotes, and some of them skip white space first. */
static bool is_formula(struct pl_bytes text)
{
    size_t i = 0;

    for (; i < text.len && (uint8_t)text.data[i] <= ' '; i++)
        if (text.data[i] == '\t' || text.data[i] == '\r')
            return true;
    return i < text.len && strchr("=+-@", text.data[i]) != NULL;
}

/* A cell that names the key is escaped too, so that an import cannot take its row for a header. */
static bool needs_escape(const struct writer *writer, enum pl_column_type type, struct pl_bytes text)
{
    return ((type == PL_COLUMN_S || type == PL_COLUMN_B) && is_formula(text)) ||
           pl_csv_header_cell_names(text, writer->job->table->keys.partition->name);
}

/* ---- finding the columns ---------------------------------------------------------------------------- */

/* Where the name is in `by_name`, or belongs. */
static size_t position_of(const struct writer *writer, struct pl_bytes name)
{
    size_t low = 0, high = writer->count;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (pl_bytes_compare(writer->by_name[middle]->column.name, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static int find_or_add(struct writer *writer, struct pl_bytes name, enum pl_type type, struct attribute **out)
{
    size_t at = position_of(writer, name);
    struct attribute *added;

    if (at < writer->count && pl_bytes_equal(writer->by_name[at]->column.name, name)) {
        *out = writer->by_name[at];
        return 0;
    }
    if (writer->count == PL_COLUMNS_MAX)
        return pl_reason_set(
            writer->why, PL_ELIMIT,
            "the items have more than %d attribute names, too many columns for CSV: use JSON lines",
            PL_COLUMNS_MAX);
    added = pl_arena_zalloc(&writer->arena, 1, sizeof *added);
    name = pl_arena_copy(&writer->arena, name);
    if (added == NULL || name.data == NULL)
        return PL_ENOMEM;
    added->column.name = name;
    added->column.is_escaped = is_formula(name);
    added->type = pl_column_type_of(type);
    memmove(&writer->by_name[at + 1], &writer->by_name[at], (writer->count++ - at) * sizeof added);
    *out = writer->by_name[at] = added;
    return 0;
}

static void observe(struct writer *writer, struct attribute *attribute, struct pl_value value)
{
    struct pl_bytes text;

    if (attribute->type != pl_column_type_of(value.type))
        attribute->type = PL_COLUMN_JSON;
    attribute->has_empty_value |= value.payload.len == 0;
    if (attribute->type == PL_COLUMN_JSON)
        return;
    text = text_of(writer, attribute->type, value);
    pl_column_observe(&attribute->column, text, 0);
    /* The mark also tells an import that quotes around tabs are intended. */
    attribute->column.is_escaped |= needs_escape(writer, attribute->type, text) ||
                                    (writer->delimiter == '\t' && memchr(text.data, '\t', text.len) != NULL);
}

static int spool_item(struct writer *writer, struct pl_bytes item)
{
    struct attribute *attribute = NULL;
    struct pl_bytes name;
    struct pl_value value;

    if (fwrite(&item.len, sizeof item.len, 1, writer->spool) != 1 ||
        fwrite(item.data, item.len, 1, writer->spool) != 1)
        return pl_file_temporary_failed(writer->why);
    while (pl_attribute_take(&item, &name, &value)) {
        int rc = find_or_add(writer, name, value.type, &attribute);

        if (rc != 0)
            return rc;
        observe(writer, attribute, value);
        if (attribute == writer->in_order[0])
            writer->ends_like_totals =
                writer->item_count > 0 && pl_cell_labels_totals(text_of(writer, attribute->type, value));
    }
    writer->item_count++;
    return 0;
}

static int spool_items(struct writer *writer)
{
    const struct pl_key_schema *keys = &writer->job->table->keys;
    size_t ordered = 1 + keys->sort_count;
    struct pl_item item;
    int rc = find_or_add(writer, keys->partition->name, keys->partition->type, &writer->in_order[0]);

    if (rc == 0 && keys->sort_count > 0)
        rc = find_or_add(writer, keys->sort->name, keys->sort->type, &writer->in_order[1]);
    while (rc == 0 && (rc = writer->job->next(writer->job->state, &item, writer->why)) == 1)
        rc = spool_item(writer, item.bytes);
    for (size_t i = 0; i < writer->count; i++)
        if (!pl_key_schema_has(keys, writer->by_name[i]->column.name))
            writer->in_order[ordered++] = writer->by_name[i];
    return rc == 0 && fseek(writer->spool, 0, SEEK_SET) != 0 ? pl_file_temporary_failed(writer->why) : rc;
}

/* ---- writing ---------------------------------------------------------------------------------------- */

/* Other delimiters are quoted too, so that no reader takes one of them for the file's. */
static bool needs_quotes(struct pl_bytes text)
{
    static const bool special[256] = { ['"'] = true,  [','] = true,  [';'] = true, ['|'] = true,
                                       ['\t'] = true, ['\r'] = true, ['\n'] = true };

    for (size_t i = 0; i < text.len; i++)
        if (special[(uint8_t)text.data[i]])
            return true;
    return text.len == 0 || pl_bytes_trim(text).len != text.len;
}

static void write_cell(struct pl_buf *out, struct pl_bytes text)
{
    size_t room = 2 * text.len + 2;

    if (!needs_quotes(text))
        pl_buf_append_bytes(out, text);
    else if (pl_buf_reserve(out, room) != NULL)
        out->len += csv_write(out->data + out->len, room, text.data, text.len);
}

/* In an escaped column, text that begins with an apostrophe needs another one. The result is valid until the next call. */
static struct pl_bytes escape(struct writer *writer, struct pl_bytes text, bool is_needed)
{
    if (!is_needed && !pl_bytes_has_prefix(text, pl_str("'")))
        return text;
    writer->escaped.len = 0;
    pl_buf_append_byte(&writer->escaped, '\'');
    pl_buf_append_bytes(&writer->escaped, text);
    return pl_buf_view(&writer->escaped);
}

static void write_value(struct writer *writer, const struct attribute *attribute)
{
    struct pl_bytes text = text_of(writer, attribute->type, attribute->value);
    bool is_like_totals =
        writer->ends_like_totals && attribute == writer->in_order[0] && pl_cell_labels_totals(text);

    if (attribute->column.is_escaped)
        text = escape(writer, text, is_like_totals || needs_escape(writer, attribute->type, text));
    write_cell(&writer->output.pending, text);
    if (attribute->pads_decimals && pl_cell_kind(text) == PL_CELL_MAYBE_POINT)
        pl_buf_append_byte(&writer->output.pending, '0');
}

/* Between tabs, 1.234 could also be 1234 with a separator of thousands, unless another number shows the decimal mark. */
static void choose_padding(const struct writer *writer, struct attribute *attribute)
{
    struct pl_column_cells *cells = attribute->column.cells;

    attribute->pads_decimals = writer->delimiter != ',' && attribute->type == PL_COLUMN_N &&
                               cells[PL_CELL_MAYBE_POINT].count > 0 && cells[PL_CELL_POINT].count == 0;
    if (!attribute->pads_decimals)
        return;
    cells[PL_CELL_POINT] = cells[PL_CELL_MAYBE_POINT];
    cells[PL_CELL_MAYBE_POINT].count = 0;
}

/* Would an import find the type by itself, into any table with this key and ttl? */
static bool is_inferred(const struct writer *writer, struct attribute *attribute)
{
    const struct pl_table without_indexes = { .keys = writer->job->table->keys,
                                              .ttl_attribute = writer->job->table->ttl_attribute };
    struct pl_column *column = &attribute->column;
    bool is_text;
    enum pl_type searched = pl_format_searched_type(writer->job->table, column->name, &is_text);

    return !attribute->has_empty_value && !column->is_escaped &&
           (searched == 0 || pl_column_type_of(searched) == attribute->type) &&
           pl_column_title_parse(column->name).type == PL_COLUMN_UNKNOWN &&
           pl_format_similar_name(writer->job->table, column->name).len == 0 &&
           pl_columns_resolve(column, 1, &without_indexes,
                              &(struct pl_read_options){ .delimiter = writer->delimiter }, NULL) == 0 &&
           column->type == attribute->type && column->dates == PL_DATES_TEXT;
}

static void write_header(struct writer *writer)
{
    for (size_t i = 0; i < writer->count; i++) {
        struct attribute *attribute = writer->in_order[i];
        struct pl_bytes name = attribute->column.name;
        bool is_escaped = attribute->column.is_escaped;

        writer->cell.len = 0;
        pl_buf_append_bytes(&writer->cell, is_escaped ? escape(writer, name, is_formula(name)) : name);
        if (!is_inferred(writer, attribute))
            pl_buf_append_format(&writer->cell, ":%s%s", pl_column_type_name(attribute->type),
                                 is_escaped ? PL_COLUMN_ESCAPED : "");
        write_cell(&writer->output.pending, pl_buf_view(&writer->cell));
        pl_buf_append_byte(&writer->output.pending, i + 1 < writer->count ? writer->delimiter : '\n');
    }
}

static int write_row(struct writer *writer, struct pl_bytes item)
{
    struct pl_bytes name;
    struct pl_value value;

    while (pl_attribute_take(&item, &name, &value))
        writer->by_name[position_of(writer, name)]->value = value;
    for (size_t i = 0; i < writer->count; i++) {
        struct attribute *attribute = writer->in_order[i];

        if (attribute->value.type != 0)
            write_value(writer, attribute);
        attribute->value.type = 0;
        pl_buf_append_byte(&writer->output.pending, i + 1 < writer->count ? writer->delimiter : '\n');
    }
    return pl_output_drain(&writer->output, writer->why);
}

static int write_rows(struct writer *writer)
{
    size_t len;
    int rc = 0;

    writer->in_order[0]->column.is_escaped |= writer->ends_like_totals;
    for (size_t i = 0; i < writer->count; i++)
        choose_padding(writer, writer->in_order[i]);
    write_header(writer);
    while (rc == 0 && fread(&len, sizeof len, 1, writer->spool) == 1) {
        char *item = pl_buf_reserve(&writer->item, len);

        if (item == NULL)
            return PL_ENOMEM;
        rc = fread(item, len, 1, writer->spool) == 1 ? write_row(writer, pl_bytes(item, len))
                                                     : pl_file_temporary_failed(writer->why);
    }
    if (rc != 0)
        return rc;
    if (pl_buf_status(&writer->escaped) != 0)
        return PL_ENOMEM;
    return ferror(writer->spool) ? pl_file_temporary_failed(writer->why) : pl_buf_status(&writer->cell);
}

static int write_table(struct writer *writer)
{
    int rc = pl_file_open_temporary(&writer->spool, writer->why);

    if (rc != 0)
        return rc;
    rc = spool_items(writer);
    if (rc == 0)
        rc = write_rows(writer);
    fclose(writer->spool);
    return rc;
}

int pl_csv_write(const struct pl_write_job *job, char delimiter, struct pl_reason *why)
{
    struct writer *writer = calloc(1, sizeof *writer);
    int rc;

    if (writer == NULL)
        return PL_ENOMEM;
    writer->job = job;
    writer->delimiter = delimiter;
    writer->why = why;
    rc = pl_output_open(&writer->output, job->path, why);
    if (rc == 0)
        rc = pl_output_close(&writer->output, write_table(writer), why);
    pl_arena_deinit(&writer->arena);
    pl_buf_deinit(&writer->item);
    pl_buf_deinit(&writer->cell);
    pl_buf_deinit(&writer->escaped);
    free(writer);
    return rc;
}
