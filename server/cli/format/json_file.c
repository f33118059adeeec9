/* SPDX-License-Identifier: MIT */
#include "cli/format/formats.h"
#include "cli/format/json_layout.h"
#include "cli/format/json_lines.h"
#include "cli/format/json_scan.h"

#include <inttypes.h>

/*
 * A JSON file has one row on each line, or else it is a sequence of documents: arrays, pretty-printed rows, and objects
 * that contain rows (json_layout.h). Its first value shows which. Lines are read separately because reading can go on
 * after any damage to a line. In a document, damaged quotes or brackets end the import.
 *
 * A document is walked as it streams by. The reader looks ahead by at most the size limit of a row.
 */
struct reader {
    const struct pl_read_job *job;
    struct pl_input *input;
    struct pl_json_rows rows;
    struct pl_json_layout layout;
    char member[PL_JSON_SOURCE_BYTES]; /* the name of the member whose value comes next */
    bool found_source, has_next_page;
    struct pl_reason *why;
};

/* Consumes the value at the input's position. */
typedef int (*visit_fn)(struct reader *reader);

/* ---- values ----------------------------------------------------------------------------------------- */

static bool is_at(const struct reader *reader, char c)
{
    return pl_json_begins_with(pl_input_buffered(reader->input), c);
}

static int syntax_error(const struct reader *reader, const char *problem)
{
    bool at_end = reader->input->ended && pl_input_buffered(reader->input).len == 0;

    return pl_reason_set(reader->why, PL_ESYNTAX, "%s:%" PRIu64 ": invalid JSON: %s", reader->input->name,
                         reader->input->line + 1, at_end ? "the file is cut short" : problem);
}

static int skip_space(struct reader *reader)
{
    for (;;) {
        struct pl_bytes text = pl_input_buffered(reader->input), rest = pl_json_skip_space(text);
        int rc;

        pl_input_consume(reader->input, text.len - rest.len);
        if (rest.len > 0 || reader->input->ended)
            return 0;
        rc = pl_input_fill(reader->input, reader->why);
        if (rc != 0)
            return rc;
    }
}

/* Consume `c` and the white space after it. */
static int expect(struct reader *reader, char c)
{
    char problem[sizeof "expected 'c'"];

    if (is_at(reader, c)) {
        pl_input_consume(reader->input, 1);
        return skip_space(reader);
    }
    snprintf(problem, sizeof problem, "expected '%c'", c);
    return syntax_error(reader, problem);
}

/* Buffer the next value without consuming it. 1: `out` is all of it. 0: it is too long or damaged, and `out` is its beginning. */
static int peek_value(struct reader *reader, struct pl_bytes *out)
{
    struct pl_json_scan scan = { 0 };

    for (size_t len = 0;;) {
        struct pl_bytes text = pl_input_buffered(reader->input);
        int rc;

        len += pl_json_scan(&scan, pl_bytes(text.data + len, text.len - len));
        *out = pl_bytes(text.data, len);
        if (scan.is_complete || scan.is_broken || reader->input->ended || len > PL_INPUT_LINE_BYTES_MAX)
            return scan.is_complete;
        rc = pl_input_fill(reader->input, reader->why);
        if (rc != 0)
            return rc;
    }
}

static int skip_value(struct reader *reader)
{
    struct pl_json_scan scan = { 0 };
    uint64_t first_line = reader->input->line + 1;
    int rc = 0;

    while (rc == 0) {
        size_t len = pl_json_scan(&scan, pl_input_buffered(reader->input));

        pl_input_consume(reader->input, len - scan.is_broken);
        if (scan.is_complete)
            return 0;
        if (scan.is_broken)
            return syntax_error(reader, "a string is not closed");
        if (reader->input->ended)
            return pl_reason_set(reader->why, PL_ESYNTAX,
                                 "%s:%" PRIu64
                                 ": invalid JSON: a bracket is not closed, or the file is cut short",
                                 reader->input->name, first_line);
        rc = pl_input_fill(reader->input, reader->why);
    }
    return rc;
}

static int read_member_name(struct reader *reader)
{
    struct pl_bytes name;
    int rc = peek_value(reader, &name);

    if (rc < 0)
        return rc;
    if (rc == 0 || !is_at(reader, '"'))
        return syntax_error(reader, "expected a name in double quotes");
    snprintf(reader->member, sizeof reader->member, "%.*s", (int)name.len - 2, name.data + 1);
    pl_input_consume(reader->input, name.len);
    rc = skip_space(reader);
    return rc != 0 ? rc : expect(reader, ':');
}

/* Visit each value of an array or an object. `brackets` is "[]" or "{}". */
static int visit_each(struct reader *reader, const char *brackets, visit_fn visit)
{
    int rc = expect(reader, brackets[0]);

    while (rc == 0 && !is_at(reader, brackets[1])) {
        if (brackets[0] == '{')
            rc = read_member_name(reader);
        if (rc == 0)
            rc = visit(reader);
        if (rc == 0)
            rc = skip_space(reader);
        if (rc == 0 && !is_at(reader, brackets[1]))
            rc = expect(reader, ',');
    }
    return rc != 0 ? rc : expect(reader, brackets[1]);
}

static int read_row(struct reader *reader)
{
    struct pl_bytes text;
    int rc = peek_value(reader, &text);

    if (rc < 0)
        return rc;
    if (text.len == 0)
        return syntax_error(reader, "expected an item");
    if (rc == 1) {
        rc = pl_json_rows_add(&reader->rows, text, reader->input->line + 1, reader->why);
        pl_input_consume(reader->input, text.len);
        return rc;
    }
    if (text.len > PL_INPUT_LINE_BYTES_MAX)
        rc = pl_json_rows_reject_overlong(&reader->rows, reader->why);
    return rc != 0 ? rc : skip_value(reader); /* which reports any damage */
}

/* ---- objects that contain rows ---------------------------------------------------------------------- */

static bool is_member(const struct reader *reader, const char *name, char bracket)
{
    return strcmp(reader->member, name) == 0 && is_at(reader, bracket);
}

static void report_left_out(const struct reader *reader, struct pl_bytes source)
{
    if (reader->job->left_out != NULL)
        reader->job->left_out(reader->job->state, reader->input->name, source);
}

static int skip_source(struct reader *reader, struct pl_bytes name)
{
    report_left_out(reader, name);
    reader->job->note("%s:%" PRIu64 ": skipped %.*s, because only %s is read (see --source)",
                      reader->input->name, reader->input->line + 1, (int)name.len, name.data,
                      reader->layout.source);
    return skip_value(reader);
}

static int read_source_member(struct reader *reader)
{
    if (is_member(reader, reader->layout.source, '[')) {
        reader->found_source = true;
        return visit_each(reader, "[]", read_row);
    }
    reader->has_next_page |=
        is_member(reader, "LastEvaluatedKey", '{') || is_member(reader, "NextToken", '"');
    return is_at(reader, '[') ? skip_source(reader, pl_str(reader->member)) : skip_value(reader);
}

static int read_table_data(struct reader *reader)
{
    return is_member(reader, "TableData", '[') ? visit_each(reader, "[]", read_row) : skip_value(reader);
}

static int read_facet(struct reader *reader)
{
    return visit_each(reader, "{}", read_table_data);
}

static int read_model_table_member(struct reader *reader)
{
    return is_member(reader, "TableFacets", '[') ? visit_each(reader, "[]", read_facet)
                                                 : read_table_data(reader);
}

static int read_model_table(struct reader *reader)
{
    struct pl_bytes table, name;
    int rc = peek_value(reader, &table);

    if (rc < 0)
        return rc;
    name = pl_json_unquoted(pl_json_scan_find(table, pl_str("TableName")));
    if (!pl_bytes_equal(name, pl_str(reader->layout.source)))
        return skip_source(reader, name);
    reader->found_source = true;
    return visit_each(reader, "{}", read_model_table_member);
}

static int read_top_member(struct reader *reader)
{
    if (reader->layout.kind == PL_LAYOUT_MODEL && is_member(reader, "DataModel", '['))
        return visit_each(reader, "[]", read_model_table);
    if (reader->layout.kind == PL_LAYOUT_REQUEST && is_member(reader, "RequestItems", '{'))
        return visit_each(reader, "{}", read_source_member);
    return read_source_member(reader);
}

static int read_container(struct reader *reader)
{
    int rc;

    reader->found_source = reader->has_next_page = false;
    reader->rows.is_model = reader->layout.kind == PL_LAYOUT_MODEL;
    rc = visit_each(reader, "{}", read_top_member);
    if (rc == 0 && !reader->found_source)
        return pl_reason_set(reader->why, PL_EINVALID, "%s has no table or array named %s",
                             reader->input->name, reader->layout.source);
    return rc;
}

/* ---- the file --------------------------------------------------------------------------------------- */

/* `text` begins with the first row, of `row_len` bytes. A damaged first line must not make a file of lines a document. */
static bool has_row_per_line(struct pl_bytes text, size_t row_len, bool is_complete)
{
    size_t len = 0;

    while (len < row_len && text.data[len] != '\n' && text.data[len] != '\r')
        len++;
    text = pl_bytes(text.data + len, text.len - len);
    if (len == row_len)
        return !is_complete || !pl_json_begins_with(pl_bytes_trim(text), '{');
    return !is_complete && pl_json_begins_with(pl_json_skip_space(text), '{');
}

static int reject_line(struct reader *reader)
{
    struct pl_row row = { .kind = PL_ROW_REJECTED,
                          .reason = "the line does not begin with a JSON object",
                          .file = reader->input->name };
    int rc = pl_input_next(reader->input, &row.text, reader->why);

    if (rc <= 0)
        return rc;
    row.line = reader->input->line;
    row.text = pl_bytes_trim(pl_input_without_line_end(row.text));
    return row.text.len == 0 ? 0 : reader->job->row(reader->job->state, &row, reader->why);
}

/* In JSON lines a bad line costs only itself. It is rejected rather than skipped, because it may be a damaged row. */
static int read_after_preamble(struct reader *reader)
{
    struct pl_input *input = reader->input;
    struct pl_json_preamble preamble =
        pl_json_lines_find_preamble(reader->job->table, pl_input_buffered(input));
    int rc = 0;

    if (preamble.line_count == 0)
        return pl_reason_set(reader->why, PL_EINVALID,
                             "%s does not begin with a JSON object: for CSV, add --format csv", input->name);
    if (!preamble.precedes_row)
        return pl_reason_set(reader->why, PL_EINVALID,
                             "%s does not begin with a JSON object: remove the text from line %" PRIu64
                             " up to the JSON in line %" PRIu64,
                             input->name, input->line + 1, input->line + 1 + preamble.line_count);
    for (uint32_t i = 0; rc == 0 && i < preamble.line_count; i++)
        rc = reject_line(reader);
    return rc != 0 ? rc : pl_json_lines_read(&reader->rows, reader->why);
}

static int read_document(struct reader *reader, bool is_first)
{
    struct pl_bytes object, text, rest;
    int rc, is_complete;

    if (is_at(reader, '['))
        return visit_each(reader, "[]", read_row);
    if (!is_at(reader, '{'))
        return is_first ? read_after_preamble(reader)
                        : syntax_error(reader, "expected an object or an array");
    is_complete = peek_value(reader, &object);
    if (is_complete < 0)
        return is_complete;
    text = pl_input_buffered(reader->input);
    rest = pl_json_skip_space(pl_bytes(text.data + object.len, text.len - object.len));
    rc =
        pl_json_layout_detect(&reader->rows, object, is_first && rest.len == 0, &reader->layout, reader->why);
    if (rc != 0)
        return rc;
    if (reader->layout.kind != PL_LAYOUT_ROW)
        return read_container(reader);
    if (is_first && has_row_per_line(text, object.len, is_complete))
        return pl_json_lines_read(&reader->rows, reader->why);
    return read_row(reader);
}

int pl_json_file_read(const struct pl_read_job *job, struct pl_input *input, bool is_last,
                      struct pl_reason *why)
{
    struct reader reader = { .job = job, .input = input, .rows = { .job = job, .input = input }, .why = why };
    int rc = pl_input_check_first_line(input, pl_input_buffered(input), why);

    if (rc == 0)
        rc = skip_space(&reader);
    if (rc == 0 && job->options.source != NULL && !is_at(&reader, '{'))
        rc = syntax_error(&reader, "expected an object that contains the items");
    for (bool is_first = true; rc == 0 && pl_input_buffered(input).len > 0; is_first = false) {
        rc = read_document(&reader, is_first);
        if (rc == 0)
            rc = skip_space(&reader);
    }
    if (rc == 0 && is_last && reader.has_next_page)
        report_left_out(&reader, pl_str(""));
    pl_json_rows_deinit(&reader.rows);
    return rc;
}
