/* SPDX-License-Identifier: MIT */
#include "cli/format/csv_records.h"

#include "cli/format/csv_columns.h"

enum {
    OPTIONS = CSV_STRICT | CSV_STRICT_FINI | CSV_REPALL_NL,
    GROWTH_BYTES = 64 << 10,
    NEVER_IN_UTF8 = 0xFF
};

bool pl_cell_is_empty(const struct pl_cell *cell)
{
    return (cell->quoted ? cell->text : pl_bytes_trim(cell->text)).len == 0;
}

static int is_never_padding(unsigned char c)
{
    (void)c;
    return false;
}

static int is_space(unsigned char c)
{
    return c == ' ';
}

static void reset_parser(struct pl_csv_records *records)
{
    csv_free(&records->parser);
    csv_init(&records->parser, OPTIONS);
    csv_set_delim(&records->parser, (unsigned char)records->delimiter);
    if (records->ignores_quotes)
        csv_set_quote(&records->parser, NEVER_IN_UTF8);
    csv_set_space_func(&records->parser, records->trims ? is_space : is_never_padding);
    csv_set_blk_size(&records->parser, GROWTH_BYTES);
}

int pl_csv_records_seek(struct pl_csv_records *records, uint64_t line, struct pl_reason *why)
{
    struct pl_bytes skipped;
    int rc = pl_input_rewind(records->input, why);

    for (uint64_t i = 1; i < line && rc >= 0; i++)
        if ((rc = pl_input_next(records->input, &skipped, why)) == 0)
            break;
    reset_parser(records);
    return rc < 0 ? rc : 0;
}

static void take_cell(void *text, size_t len, void *state)
{
    struct pl_csv_records *records = state;
    struct pl_cell cell = { .text = pl_str(""), .quoted = records->parser.quoted };

    if (records->count == PL_COLUMNS_MAX) {
        records->fault = "the row has too many cells";
        if (records->too_wide_line == 0)
            records->too_wide_line = records->line;
        return;
    }
    if (len > 0)
        cell.text = pl_arena_copy(&records->arena, pl_bytes(text, len));
    records->cell_list.failed |= cell.text.data == NULL;
    pl_buf_append(&records->cell_list, &cell, sizeof cell);
    records->count++;
}

static void end_record(int terminator, void *state)
{
    (void)terminator;
    ((struct pl_csv_records *)state)->complete = true;
}

/*
 * The parser shows whether a cell is quoted only between calls, so each piece ends with a quote or a delimiter. A quote within
 * an unquoted cell, as in 5" disk, is an ordinary character. Within a quoted cell the rules are strict: otherwise
 * one stray quote would join rows.
 */
static int parse_line(struct pl_csv_records *records, struct pl_bytes line)
{
    struct csv_parser *parser = &records->parser;

    while (line.len > 0) {
        size_t len = 1;

        while (len < line.len && line.data[len - 1] != '"' && line.data[len - 1] != records->delimiter)
            len++;
        csv_set_opts(parser, parser->quoted ? OPTIONS : OPTIONS & ~CSV_STRICT);
        if (csv_parse(parser, line.data, len, take_cell, end_record, records) < len)
            return csv_error(parser) == CSV_EPARSE ? PL_ESYNTAX : PL_ENOMEM;
        line = pl_bytes(line.data + len, line.len - len);
    }
    return 0;
}

static int add_line(struct pl_csv_records *records, struct pl_bytes line)
{
    int rc = parse_line(records, line);

    pl_buf_append_bytes(&records->text, line);
    if (rc != PL_ESYNTAX)
        return rc != 0 ? rc : pl_buf_status(&records->text);
    records->fault = "a quoted cell goes on after its closing quote: a quote within it must be doubled";
    records->complete = true;
    reset_parser(records);
    return pl_buf_status(&records->text);
}

static int never_closed(const struct pl_csv_records *records, struct pl_reason *why)
{
    return pl_reason_set(why, PL_ESYNTAX,
                         "%s:%llu: a quote is opened and never closed. If quotes are ordinary characters in "
                         "this file, add --quotes none",
                         records->input->name, (unsigned long long)records->line);
}

static void begin_record(struct pl_csv_records *records)
{
    pl_arena_reset(&records->arena);
    pl_buf_clear(&records->cell_list);
    pl_buf_clear(&records->text);
    records->count = 0;
    records->fault = NULL;
    records->complete = false;
    records->line = records->input->line + 1;
}

static int read_record(struct pl_csv_records *records, struct pl_reason *why)
{
    struct pl_bytes line;
    int rc = 0;

    begin_record(records);
    while (rc == 0 && !records->complete && (rc = pl_input_next(records->input, &line, why)) == 1)
        rc = records->text.len > PL_INPUT_LINE_BYTES_MAX ? never_closed(records, why)
                                                         : add_line(records, line);
    if (rc != 0)
        return rc;
    csv_set_opts(&records->parser, OPTIONS);
    if (!records->complete && csv_fini(&records->parser, take_cell, end_record, records) != 0)
        return never_closed(records, why);
    records->cells = (const struct pl_cell *)records->cell_list.data;
    return pl_buf_status(&records->cell_list) != 0 ? PL_ENOMEM : records->text.len > 0;
}

size_t pl_csv_records_width(const struct pl_csv_records *records)
{
    size_t width = records->count;

    while (width > 0 && pl_cell_is_empty(&records->cells[width - 1]))
        width--;
    return width;
}

int pl_csv_records_next(struct pl_csv_records *records, struct pl_reason *why)
{
    int rc;

    while ((rc = read_record(records, why)) == 1 && records->fault == NULL &&
           pl_csv_records_width(records) == 0)
        continue;
    return rc;
}

void pl_csv_records_deinit(struct pl_csv_records *records)
{
    csv_free(&records->parser);
    pl_buf_deinit(&records->text);
    pl_buf_deinit(&records->cell_list);
    pl_arena_deinit(&records->arena);
}
