/* SPDX-License-Identifier: MIT */
#include "format/csv_columns.h"
#include "format/csv_records.h"
#include "model/json/json.h"

#include <inttypes.h>

/*
 *     find the header ─▸ observe every cell ─▸ resolve the columns ─▸ read the rows
 *
 * The header is the first row that names the table's key attributes. That also tells the delimiter.
 */
enum { HEADER_LINE_MAX = 100 };

struct reader {
    const struct pl_read_job *job;
    struct pl_read_options options;
    struct pl_csv_records records;
    uint64_t header_line, body_line;
    struct pl_column *columns;
    size_t column_count;
    struct pl_arena header; /* owns the columns */
    struct pl_buf item, binary;
    struct pl_reason reason; /* of a rejected row */
    struct pl_reason *why;
};

/* ---- the header ------------------------------------------------------------------------------------- */

static struct pl_bytes name_in(const struct pl_cell *cell, enum pl_column_type *declared)
{
    struct pl_bytes name = cell->quoted ? cell->text : pl_bytes_trim(cell->text);

    *declared = pl_column_split_type(&name);
    return name;
}

static bool is_equal_but_for_case(struct pl_bytes a, struct pl_bytes b)
{
    return a.len == b.len && strncasecmp(a.data, b.data, a.len) == 0;
}

static bool names(const struct pl_csv_records *records, const struct pl_key_attribute *key)
{
    enum pl_column_type declared;

    for (size_t i = 0; i < records->count; i++)
        if (is_equal_but_for_case(name_in(&records->cells[i], &declared), key->name))
            return true;
    return false;
}

static bool is_header(const struct pl_csv_records *records, const struct pl_key_schema *keys)
{
    return records->fault == NULL && names(records, keys->partition) &&
           (keys->sort_count == 0 || names(records, keys->sort));
}

/* Of two delimiters that give a header, that with the earlier one wins, and then that with more columns. */
static int try_delimiter(struct reader *reader, char delimiter)
{
    struct pl_csv_records *records = &reader->records;
    int rc;

    records->delimiter = delimiter;
    rc = pl_csv_records_seek(records, 1, reader->why);
    while (rc >= 0 && (rc = pl_csv_records_next(records, reader->why)) == 1 &&
           records->line <= reader->header_line) {
        if (is_header(records, &reader->job->table->keys) &&
            (records->line < reader->header_line || records->count > reader->column_count)) {
            reader->header_line = records->line;
            reader->column_count = records->count;
            reader->options.delimiter = delimiter;
        }
    }
    return rc == 1 || rc == PL_ESYNTAX ? 0 : rc;
}

static int find_header(struct reader *reader)
{
    const struct pl_key_schema *keys = &reader->job->table->keys;
    struct pl_bytes sort = keys->sort_count > 0 ? keys->sort->name : pl_str("");
    const char given[] = { reader->options.delimiter, '\0' };
    int rc = 0;

    reader->header_line = HEADER_LINE_MAX;
    reader->records.trims = true;
    for (const char *delimiter = given[0] != '\0' ? given : ",;\t|"; *delimiter != '\0' && rc == 0;
         delimiter++)
        rc = try_delimiter(reader, *delimiter);
    if (rc != 0 || reader->column_count > 0)
        return rc;
    return pl_reason_set(reader->why, PL_EINVALID,
                         "%s has no header that names the table's key, %.*s%s%.*s: check the spelling, "
                         "or add --delimiter or --encoding",
                         reader->records.input.name, (int)keys->partition->name.len,
                         keys->partition->name.data, sort.len > 0 ? " and " : "", (int)sort.len, sort.data);
}

static struct pl_column *find_column(const struct reader *reader, struct pl_bytes name)
{
    for (size_t i = 0; i < reader->column_count && name.len > 0; i++)
        if (pl_bytes_equal(reader->columns[i].name, name))
            return &reader->columns[i];
    return NULL;
}

static int name_column(struct reader *reader, struct pl_column *column, const struct pl_cell *cell)
{
    struct pl_bytes name = name_in(cell, &column->declared);

    if (find_column(reader, name) != NULL)
        return pl_reason_set(reader->why, PL_EINVALID, "%s:%" PRIu64 ": the header has the column %.*s twice",
                             reader->records.input.name, reader->header_line, (int)name.len, name.data);
    column->name = name.len == 0 ? pl_str("") : pl_arena_copy(&reader->header, name);
    return column->name.data == NULL ? PL_ENOMEM : 0;
}

static int check_encoding(const struct reader *reader)
{
    if (pl_bytes_is_utf8(pl_buf_view(&reader->records.text)))
        return 0;
    return pl_reason_set(reader->why, PL_EINVALID,
                         "%s:%" PRIu64
                         ": the text is not UTF-8: name its encoding, such as --encoding windows-1252",
                         reader->records.input.name, reader->records.line);
}

/* Spaces belong to their cell, unless the header too has one after each delimiter. */
static bool is_padded(const struct pl_csv_records *header)
{
    size_t spaces = 0;
    bool quoted = false;

    for (size_t i = 0; i + 1 < header->text.len; i++) {
        quoted ^= header->text.data[i] == '"';
        spaces += !quoted && header->text.data[i] == header->delimiter && header->text.data[i + 1] == ' ';
    }
    return spaces > 0 && spaces + 1 == header->count;
}

static int read_header(struct reader *reader)
{
    struct pl_csv_records *records = &reader->records;
    int rc;

    records->delimiter = reader->options.delimiter;
    rc = pl_csv_records_seek(records, reader->header_line, reader->why);
    if (rc == 0)
        rc = pl_csv_records_next(records, reader->why);
    if (rc < 0)
        return rc;
    records->trims = is_padded(records);
    reader->body_line = records->input.line + 1;
    reader->column_count = records->count;
    while (reader->column_count > 0 && pl_cell_is_empty(&records->cells[reader->column_count - 1]))
        reader->column_count--;
    reader->columns = pl_arena_zalloc(&reader->header, reader->column_count, sizeof *reader->columns);
    rc = reader->columns == NULL ? PL_ENOMEM : check_encoding(reader);
    for (size_t i = 0; i < reader->column_count && rc == 0; i++)
        rc = name_column(reader, &reader->columns[i], &records->cells[i]);
    return rc;
}

/* ID stands for the key Id, unless there is a column Id too. */
static void respell(struct reader *reader, struct pl_bytes key)
{
    for (size_t i = 0; i < reader->column_count; i++)
        if (is_equal_but_for_case(reader->columns[i].name, key) && find_column(reader, key) == NULL)
            reader->columns[i].name = key;
}

static int declare_types(struct reader *reader)
{
    const struct pl_key_schema *keys = &reader->job->table->keys;

    respell(reader, keys->partition->name);
    if (keys->sort_count > 0)
        respell(reader, keys->sort->name);
    for (size_t i = 0; i < reader->options.type_count; i++) {
        struct pl_bytes name = pl_str(reader->options.types[i]);
        enum pl_column_type type = pl_column_split_type(&name);
        struct pl_column *column = find_column(reader, name);

        if (column == NULL || type == PL_COLUMN_UNKNOWN)
            return pl_reason_set(
                reader->why, PL_EINVALID,
                "--type %s: expected a column of the file, a colon, and S, N, B, BOOL or JSON",
                reader->options.types[i]);
        column->declared = type;
    }
    return 0;
}

/* ---- rows ------------------------------------------------------------------------------------------- */

/* Does each cell of the record belong to a column? */
static int check_shape(struct reader *reader)
{
    const struct pl_csv_records *records = &reader->records;
    size_t count = records->count;

    if (records->fault != NULL)
        return pl_reason_set(&reader->reason, PL_EINVALID, "%s", records->fault);
    while (count > reader->column_count && pl_cell_is_empty(&records->cells[count - 1]))
        count--;
    if (count != reader->column_count)
        return pl_reason_set(&reader->reason, PL_EINVALID, "the header has %zu columns, and the row has %zu",
                             reader->column_count, count);
    for (size_t i = 0; i < count; i++)
        if (reader->columns[i].name.len == 0 && !pl_cell_is_empty(&records->cells[i]))
            return pl_reason_set(&reader->reason, PL_EINVALID,
                                 "column %zu has a value, but no name in the header", i + 1);
    return 0;
}

static int observe_row(struct reader *reader)
{
    const struct pl_csv_records *records = &reader->records;
    int rc = check_encoding(reader);

    if (rc != 0 || check_shape(reader) != 0)
        return rc;
    for (size_t i = 0; i < reader->column_count; i++)
        if (!pl_cell_is_empty(&records->cells[i]))
            pl_column_observe(&reader->columns[i], records->cells[i].text, records->line);
    return 0;
}

/* Returns what the text should have been, or NULL. */
static const char *build_value(struct reader *reader, const struct pl_column *column, struct pl_bytes text,
                               struct pl_builder *b)
{
    char date[PL_CELL_DATE_BYTES];
    struct pl_json_reader json;
    struct pl_number number;
    bool truth;

    switch (column->type) {
    case PL_COLUMN_N:
        if (!pl_cell_number(text, column->decimal, &number))
            return "a number of up to 38 digits";
        pl_builder_number(b, &number);
        return NULL;
    case PL_COLUMN_BOOL:
        if (!pl_cell_bool(text, &truth))
            return "true or false";
        pl_builder_bool(b, truth);
        return NULL;
    case PL_COLUMN_B:
        pl_buf_clear(&reader->binary);
        if (!pl_base64_read(pl_bytes_trim(text), &reader->binary))
            return "base64";
        pl_builder_binary(b, pl_buf_view(&reader->binary));
        return NULL;
    case PL_COLUMN_JSON:
        pl_json_reader_init(&json, text, b->arena);
        return pl_json_take_value(&json, PL_JSON_PLAIN, b, NULL) == 0 && pl_json_take_end(&json, NULL) == 0
                   ? NULL
                   : "a value in JSON";
    default:
        if (column->dates != PL_DATES_TEXT && !pl_cell_date(text, column->dates, date))
            return "a date";
        pl_builder_string(b, column->dates == PL_DATES_TEXT ? text : pl_str(date));
        return NULL;
    }
}

/* Some programs quote every cell, so "" is a value only where the type is declared. */
static bool has_value(const struct pl_column *column, const struct pl_cell *cell)
{
    return !pl_cell_is_empty(cell) ||
           (cell->quoted && (column->declared == PL_COLUMN_S || column->declared == PL_COLUMN_B));
}

static int build_item(struct reader *reader, struct pl_item *out)
{
    struct pl_builder b;

    pl_buf_clear(&reader->item);
    pl_builder_init(&b, &reader->item, &reader->records.arena);
    pl_builder_begin_item(&b);
    for (size_t i = 0; i < reader->column_count && b.rc == 0; i++) {
        const struct pl_column *column = &reader->columns[i];
        const struct pl_cell *cell = &reader->records.cells[i];
        const char *expected;

        if (!has_value(column, cell))
            continue;
        pl_builder_name(&b, column->name);
        expected = build_value(reader, column, cell->text, &b);
        if (expected != NULL)
            return pl_reason_set(&reader->reason, PL_EINVALID, "column %.*s: expected %s, found \"%.*s\"",
                                 (int)column->name.len, column->name.data, expected,
                                 (int)pl_bytes_shortened(cell->text, 60).len, cell->text.data);
    }
    pl_builder_end(&b);
    return pl_builder_finish_item(&b, out, &reader->reason);
}

static int read_row(struct reader *reader)
{
    const struct pl_csv_records *records = &reader->records;
    struct pl_row row = { .file = records->input.name,
                          .line = records->line,
                          .text = pl_input_without_line_end(pl_buf_view(&records->text)) };
    int rc = check_shape(reader);

    if (rc == 0)
        rc = build_item(reader, &row.item);
    if (rc == PL_ENOMEM)
        return rc;
    if (rc != 0) {
        row.kind = PL_ROW_REJECTED;
        row.reason = pl_reason_text(&reader->reason, rc);
    }
    return reader->job->row(reader->job->state, &row, reader->why);
}

static int visit_rows(struct reader *reader, int (*visit)(struct reader *reader))
{
    int rc = pl_csv_records_seek(&reader->records, reader->body_line, reader->why);

    while (rc == 0 && (rc = pl_csv_records_next(&reader->records, reader->why)) == 1)
        rc = visit(reader);
    return rc;
}

/* ---- the whole file --------------------------------------------------------------------------------- */

static const char *remark_on(const struct pl_column *column)
{
    if (column->dates != PL_DATES_TEXT)
        return column->dates == PL_DATES_DMY ? " (day first, stored as YYYY-MM-DD)"
                                             : " (month first, stored as YYYY-MM-DD)";
    return column->type == PL_COLUMN_N && column->decimal == PL_DECIMAL_COMMA ? " (decimal comma)" : "";
}

static void tell_columns(const struct reader *reader)
{
    struct pl_buf list = { 0 };

    for (const struct pl_column *column = reader->columns; column < reader->columns + reader->column_count;
         column++)
        if (column->name.len > 0)
            pl_buf_append_format(&list, "%s%.*s:%s%s", list.len > 0 ? ", " : "", (int)column->name.len,
                                 column->name.data, pl_column_type_name(column->type), remark_on(column));
    if (list.len > 0)
        reader->job->note("columns in line %" PRIu64 ": %.*s", reader->header_line, (int)list.len, list.data);
    pl_buf_deinit(&list);
}

static int find_columns(struct reader *reader)
{
    int rc = find_header(reader);

    if (rc == 0)
        rc = read_header(reader);
    if (rc == 0)
        rc = declare_types(reader);
    if (rc == 0)
        rc = visit_rows(reader, observe_row);
    if (rc == 0)
        rc = pl_columns_resolve(reader->columns, reader->column_count, reader->job->table, &reader->options,
                                reader->why);
    if (rc == 0)
        tell_columns(reader);
    return rc;
}

int pl_csv_read(const struct pl_read_job *job, struct pl_reason *why)
{
    struct reader reader = { .job = job, .options = job->options, .why = why };
    int rc = pl_input_open(&reader.records.input, job->path, job->options.encoding, true, why);

    if (rc == 0)
        rc = find_columns(&reader);
    if (rc == 0)
        rc = visit_rows(&reader, read_row);
    pl_csv_records_close(&reader.records);
    pl_arena_deinit(&reader.header);
    pl_buf_deinit(&reader.item);
    pl_buf_deinit(&reader.binary);
    return rc;
}
