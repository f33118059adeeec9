/* SPDX-License-Identifier: MIT */
#include "cli/format/csv_date.h"
#include "cli/format/csv_header.h"
#include "cli/format/formats.h"
#include "model/json/json.h"

#include <inttypes.h>

/*     find the header ─▸ observe every cell ─▸ resolve the columns ─▸ read the rows */
struct reader {
    const struct pl_read_job *job;
    struct pl_csv_records records;
    struct pl_csv_header header;
    uint64_t previous_line; /* where the record before the current one ends */
    uint64_t repeated_header_count;
    uint64_t row_count, wider_row_count; /* wider: by one cell than the header */
    uint64_t totals_line; /* of the first of the final rows that look like totals; 0: there are none */
    uint64_t skipped_totals_count;
    bool has_row_numbers[2]; /* so far the first column counts the rows from 0, or from 1 */
    bool has_stray_quote, has_underline;
    struct pl_buf typed_header; /* saved with rejected rows, so that they get the same types later */
    struct pl_buf item, binary;
    struct pl_reason reason; /* of a rejected row */
    struct pl_reason *why;
};

/* ---- rows ------------------------------------------------------------------------------------------- */

static int check_encoding(const struct reader *reader)
{
    if (pl_bytes_is_utf8(pl_buf_view(&reader->records.text)))
        return 0;
    return pl_reason_set(reader->why, PL_EINVALID, "%s:%" PRIu64 ": " PL_INPUT_NOT_UTF8,
                         reader->records.input->name, reader->records.line);
}

/* Does each cell of the record belong to a column? */
static int check_shape(struct reader *reader)
{
    const struct pl_csv_records *records = &reader->records;
    size_t count = records->count;

    if (records->fault != NULL)
        return pl_reason_set(&reader->reason, PL_EINVALID, "%s", records->fault);
    while (count > reader->header.column_count && pl_cell_is_empty(&records->cells[count - 1]))
        count--;
    if (count != reader->header.column_count)
        return pl_reason_set(&reader->reason, PL_EINVALID, "the header has %zu columns, and the row has %zu",
                             reader->header.column_count, count);
    for (size_t i = 0; i < count; i++)
        if (reader->header.columns[i].name.len == 0 && !pl_cell_is_empty(&records->cells[i]))
            return pl_reason_set(&reader->reason, PL_EINVALID,
                                 "column %zu has a value, but no name in the header", i + 1);
    return 0;
}

/* How many lines of the record would be complete rows if quotes had no meaning. */
static size_t count_complete_lines(const struct pl_csv_records *records, size_t column_count)
{
    size_t lines = 0, cells = 1;

    for (size_t i = 0; i <= records->text.len; i++) {
        if (i == records->text.len || records->text.data[i] == '\n' || records->text.data[i] == '\r') {
            lines += cells >= column_count;
            cells = 1;
        } else {
            cells += records->text.data[i] == records->delimiter;
        }
    }
    return lines;
}

/* Files with another delimiter than the comma are often written without quoting. Two stray quotes would join their rows. */
static int check_quotes(struct reader *reader)
{
    const struct pl_csv_records *records = &reader->records;

    if (records->delimiter == ',' || reader->job->options.quotes != PL_QUOTES_UNKNOWN ||
        reader->header.has_escaped_column)
        return 0;
    reader->has_stray_quote |= records->fault != NULL;
    if (records->line == records->input->line ||
        count_complete_lines(records, reader->header.column_count) < 2)
        return 0;
    return pl_reason_set(reader->why, PL_EINVALID,
                         "%s: quotes join lines %" PRIu64 " to %" PRIu64
                         ", which look like separate rows, and nothing was imported. Add --quotes none if "
                         "quotes are ordinary characters, or else --quotes csv",
                         records->input->name, records->line, records->input->line);
}

static bool is_null(const struct reader *reader, const struct pl_cell *cell)
{
    const struct pl_option_list *nulls = &reader->job->options.nulls;

    for (size_t i = 0; i < nulls->count; i++)
        if (pl_bytes_equal(pl_bytes_trim(cell->text), pl_str(nulls->values[i])))
            return true;
    return false;
}

/* Spreadsheets label a row of totals in its first cell that is not empty. */
static struct pl_bytes label_of(const struct pl_csv_records *records)
{
    for (size_t i = 0; i < records->count; i++)
        if (!pl_cell_is_empty(&records->cells[i]))
            return pl_bytes_trim(records->cells[i].text);
    return pl_str("");
}

/* Notes below the totals are no items, so they do not count as later rows. A file's only row is not a total of anything. */
static int find_totals(struct reader *reader)
{
    const struct pl_csv_records *records = &reader->records;

    if (reader->previous_line >= reader->header.body_line && pl_cell_labels_totals(label_of(records)))
        reader->totals_line = reader->totals_line != 0 ? reader->totals_line : records->line;
    else if (reader->totals_line != 0 && check_shape(reader) == 0 &&
             !pl_cell_is_empty(&records->cells[reader->header.key_column]))
        reader->totals_line = 0;
    return 0;
}

static bool is_skipped_total(const struct reader *reader)
{
    struct pl_bytes label;

    if (reader->job->options.totals != PL_TOTALS_SKIP)
        return false;
    label = label_of(&reader->records);
    if (reader->totals_line != 0 && reader->records.line >= reader->totals_line)
        return pl_cell_labels_totals(label);
    return pl_name_equal_ignoring_case(label, pl_str("subtotal"));
}

static void observe_row_number(struct reader *reader)
{
    struct pl_bytes text =
        reader->records.count > 0 ? pl_bytes_trim(reader->records.cells[0].text) : pl_str("");
    char expected[sizeof "18446744073709551615"];

    for (unsigned first = 0; first < 2; first++) {
        if (!reader->has_row_numbers[first])
            continue;
        snprintf(expected, sizeof expected, "%" PRIu64, first + reader->row_count);
        reader->has_row_numbers[first] = pl_bytes_equal(text, pl_str(expected));
    }
}

static int observe_row(struct reader *reader)
{
    const struct pl_csv_records *records = &reader->records;
    int rc = check_encoding(reader);

    if (is_skipped_total(reader)) {
        reader->skipped_totals_count++;
        return rc;
    }
    if (reader->job->options.totals == PL_TOTALS_UNKNOWN)
        find_totals(reader);
    observe_row_number(reader);
    reader->row_count++;
    reader->wider_row_count += pl_csv_records_width(records) == reader->header.column_count + 1;
    if (rc == 0)
        rc = check_quotes(reader);
    if (rc == 0)
        rc = pl_csv_header_check_rival(&reader->header, records, reader->previous_line, reader->why);
    if (rc != 0 || check_shape(reader) != 0)
        return rc;
    for (size_t i = 0; i < reader->header.column_count; i++)
        if (!pl_cell_is_empty(&records->cells[i]) && !is_null(reader, &records->cells[i]))
            pl_column_observe(&reader->header.columns[i], records->cells[i].text, records->line);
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
    case PL_COLUMN_L:
    case PL_COLUMN_M:
        return pl_cell_build_typed(text, b) ? NULL : "a list or map in DynamoDB's JSON";
    case PL_COLUMN_SS:
    case PL_COLUMN_NS:
    case PL_COLUMN_BS:
        return pl_cell_build_set(text, pl_type_from_name(pl_str(pl_column_type_name(column->type))), b)
                   ? NULL
                   : "the elements of a set in brackets or braces";
    case PL_COLUMN_NULL:
        pl_builder_null(b);
        return (pl_cell_bool(text, &truth) && truth) || pl_cell_kind(text) == PL_CELL_MISSING
                   ? NULL
                   : "true or null";
    default:
        if (column->dates != PL_DATES_TEXT && !pl_cell_date(text, column->dates, date))
            return "a date";
        pl_builder_string(b, column->dates == PL_DATES_TEXT ? text : pl_str(date));
        return NULL;
    }
}

/* True if the column has words such as NA, and they cannot be values of its type. */
static bool omits_missing(const struct pl_column *column)
{
    return column->cells[PL_CELL_MISSING].count > 0 && column->type != PL_COLUMN_S &&
           column->type != PL_COLUMN_B && column->type != PL_COLUMN_JSON && column->type != PL_COLUMN_NULL;
}

/* Some programs quote every cell, so "" is a value only where the type is declared, and never in the console's files. */
static bool has_value(const struct reader *reader, const struct pl_column *column, const struct pl_cell *cell)
{
    if (pl_cell_is_empty(cell))
        return cell->quoted && !reader->header.is_console &&
               (!column->is_declared_by_table ||
                pl_table_find_key(reader->job->table, column->name) == NULL) &&
               (column->declared == PL_COLUMN_S || column->declared == PL_COLUMN_B);
    return !column->is_skipped && !is_null(reader, cell) &&
           !(omits_missing(column) && pl_cell_kind(cell->text) == PL_CELL_MISSING);
}

static int build_item(struct reader *reader, struct pl_item *out)
{
    struct pl_builder b;

    pl_buf_clear(&reader->item);
    pl_builder_init(&b, &reader->item, &reader->records.arena);
    pl_builder_begin_item(&b);
    for (size_t i = 0; i < reader->header.column_count && b.rc == 0; i++) {
        const struct pl_column *column = &reader->header.columns[i];
        const struct pl_cell *cell = &reader->records.cells[i];
        const char *expected;

        if (!has_value(reader, column, cell))
            continue;
        pl_builder_name(&b, column->name);
        expected =
            build_value(reader, column, column->is_escaped ? pl_column_unescape(cell->text) : cell->text, &b);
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
    struct pl_row row = { .file = records->input->name,
                          .line = records->line,
                          .header = pl_buf_view(&reader->typed_header),
                          .text = pl_input_without_line_end(pl_buf_view(&records->text)) };
    int rc = check_shape(reader);

    if (is_skipped_total(reader))
        return 0;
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
    int rc = pl_csv_records_seek(&reader->records, reader->header.body_line, reader->why);

    reader->previous_line = reader->header.body_line - 1;
    reader->repeated_header_count = 0;
    while (rc == 0 && (rc = pl_csv_records_next(&reader->records, reader->why)) == 1) {
        bool is_header = pl_csv_header_is_repeated(&reader->header, &reader->records);
        bool is_underline = pl_csv_header_is_underline(&reader->header, &reader->records);

        rc = is_header || is_underline ? 0 : visit(reader);
        reader->has_underline |= is_underline;
        reader->repeated_header_count += is_header;
        reader->previous_line = reader->records.input->line;
    }
    return rc;
}

/* ---- the whole file --------------------------------------------------------------------------------- */

static const char *remark_on(const struct pl_column *column)
{
    if (column->dates != PL_DATES_TEXT &&
        column->cells[PL_CELL_CLEAR_DATE].count == pl_column_cell_count(column))
        return " (stored as YYYY-MM-DD)";
    if (column->dates != PL_DATES_TEXT)
        return column->dates == PL_DATES_DMY ? " (day first, stored as YYYY-MM-DD)"
                                             : " (month first, stored as YYYY-MM-DD)";
    return column->type == PL_COLUMN_N && column->decimal == PL_DECIMAL_COMMA ? " (decimal comma)" : "";
}

static void tell_columns(const struct reader *reader)
{
    struct pl_buf list = { 0 };

    for (const struct pl_column *column = reader->header.columns;
         column < reader->header.columns + reader->header.column_count; column++)
        if (column->name.len > 0 && !column->is_skipped)
            pl_buf_append_format(&list, "%s%.*s:%s%s", list.len > 0 ? ", " : "", (int)column->name.len,
                                 column->name.data, pl_column_type_name(column->type), remark_on(column));
    if (list.len > 0)
        reader->job->note("columns in line %" PRIu64 ": %.*s", reader->header.line, (int)list.len, list.data);
    pl_buf_deinit(&list);
}

static void report_special_cells(const struct pl_read_job *job, const struct pl_column *column)
{
    const struct pl_column_cells *missing = &column->cells[PL_CELL_MISSING],
                                 *typed = &column->cells[PL_CELL_TYPED];
    bool is_inferred_text = column->type == PL_COLUMN_S && column->declared == PL_COLUMN_UNKNOWN;
    const char *name = column->name.data;
    int len = (int)column->name.len;

    if (omits_missing(column))
        job->note("column %.*s: %s is read as a missing value", len, name, missing->sample);
    if (is_inferred_text && missing->count > 0)
        job->note("column %.*s: %s is kept as text; --null '%s' makes it a missing value", len, name,
                  missing->sample, missing->sample);
    if (is_inferred_text && typed->count > 0)
        job->note("column %.*s: DynamoDB's JSON is kept as text; --type '%.*s:%c' converts it", len, name,
                  len, name, typed->sample[0] == '{' ? 'M' : 'L');
    if (column->is_skipped && column->cells[PL_CELL_INTEGER].count > 0)
        job->note("skipped the row numbers in the first column; --type %.*s:N keeps them", len, name);
}

static void report_findings(const struct reader *reader)
{
    tell_columns(reader);
    for (size_t i = 0; i < reader->header.column_count; i++)
        report_special_cells(reader->job, &reader->header.columns[i]);
    if (reader->repeated_header_count > 0)
        reader->job->note("skipped %" PRIu64 " %s of the header", reader->repeated_header_count,
                          reader->repeated_header_count == 1 ? "repetition" : "repetitions");
    if (reader->skipped_totals_count > 0)
        reader->job->note("skipped %" PRIu64 " %s of totals", reader->skipped_totals_count,
                          reader->skipped_totals_count == 1 ? "row" : "rows");
    if (reader->has_underline)
        reader->job->note("skipped the dashes below the header");
    if (reader->row_count > 1 && reader->wider_row_count == reader->row_count)
        reader->job->note("every row has one more cell than the header. If the rows begin with row names, as "
                          "from R's write.table, put a delimiter before the header");
    if (reader->has_stray_quote)
        reader->job->note("if quotes are ordinary characters in this file, add --quotes none");
}

/* Totals that are skipped must not influence the types, so they are found in a pass of their own. */
static int observe_rows(struct reader *reader)
{
    enum pl_totals totals = reader->job->options.totals;
    int rc = totals == PL_TOTALS_SKIP ? visit_rows(reader, find_totals) : 0;

    reader->has_row_numbers[0] = reader->has_row_numbers[1] = reader->header.has_row_names;
    if (rc == 0)
        rc = visit_rows(reader, observe_row);
    if (rc != 0 || totals != PL_TOTALS_UNKNOWN || reader->totals_line == 0)
        return rc;
    return pl_reason_set(reader->why, PL_EINVALID,
                         "the file is ambiguous, and nothing was imported: line %" PRIu64
                         " looks like a row of totals. Add --totals skip, or --totals keep if it is an item",
                         reader->totals_line);
}

static int find_columns(struct reader *reader)
{
    struct pl_read_options options = reader->job->options;
    struct pl_column *first;
    int rc = pl_csv_header_read(&reader->header, reader->job, &reader->records, reader->why);

    if (rc == 0)
        rc = check_encoding(reader);
    if (rc == 0)
        rc = observe_rows(reader);
    if (rc != 0)
        return rc;
    for (size_t i = 0; i < reader->header.column_count; i++)
        pl_column_take_table_type(&reader->header.columns[i], reader->job->table);
    first = reader->header.columns;
    first->is_skipped =
        reader->header.has_row_names && first->declared == PL_COLUMN_UNKNOWN &&
        (reader->has_row_numbers[0] || reader->has_row_numbers[1] || pl_column_cell_count(first) == 0);
    options.delimiter = reader->records.delimiter;
    return pl_columns_resolve(first, reader->header.column_count, reader->job->table, &options, reader->why);
}

int pl_csv_read(const struct pl_read_job *job, struct pl_input *input, struct pl_reason *why)
{
    struct reader reader = { .job = job,
                             .records = { .input = input,
                                          .ignores_quotes = job->options.quotes == PL_QUOTES_NONE },
                             .why = why };
    int rc = pl_input_allow_rewind(input, why);

    if (rc == 0)
        rc = find_columns(&reader);
    if (rc == 0)
        rc = pl_csv_header_write_typed(&reader.header, &reader.records, &reader.typed_header);
    if (rc == 0) {
        report_findings(&reader);
        rc = visit_rows(&reader, read_row);
    }
    pl_csv_records_deinit(&reader.records);
    pl_csv_header_deinit(&reader.header);
    pl_buf_deinit(&reader.typed_header);
    pl_buf_deinit(&reader.item);
    pl_buf_deinit(&reader.binary);
    return rc;
}
