/* SPDX-License-Identifier: MIT */
#include "format/json_lines.h"

#include "format/input.h"
#include "format/output.h"
#include "model/json/json.h"

struct reader {
    const struct pl_read_job *job;
    enum pl_json_lines_form form;
    struct pl_input input;
    struct pl_arena arena;
    struct pl_buf item;
    struct pl_reason reason; /* of a rejected row */
};

/* ---- reading ---------------------------------------------------------------------------------------- */

/* Read the member `wanted` of the object in `text` as a typed item. PL_ENOTFOUND: there is none. */
static int read_member(struct reader *reader, struct pl_bytes text, const char *wanted, struct pl_item *out)
{
    struct pl_reason *why = &reader->reason;
    struct pl_json_reader json;
    struct pl_bytes name;
    bool more, found = false;
    int rc;

    pl_json_reader_init(&json, text, &reader->arena);
    rc = pl_json_enter_object(&json, &more, why);
    while (rc == 0 && more && (rc = pl_json_take_name(&json, &name, why)) == 0) {
        if (!found && pl_bytes_equal(name, pl_str(wanted))) {
            found = true;
            rc = pl_json_take_item(&json, PL_JSON_TYPED, &reader->item, out, why);
        } else {
            rc = pl_json_skip(&json, why);
        }
        if (rc == 0)
            rc = pl_json_next(&json, '}', &more, why);
    }
    if (rc == 0)
        rc = pl_json_take_end(&json, why);
    return rc != 0 || found ? rc : pl_reason_set(why, PL_ENOTFOUND, "the row has no member %s", wanted);
}

static bool has_key(const struct reader *reader, struct pl_item item)
{
    struct pl_value value;

    return pl_item_find(item, reader->job->table->keys.partition[0].name, &value);
}

/* An item that stands alone may have an attribute named Item: the key tells the two forms apart. */
static int read_typed(struct reader *reader, struct pl_bytes text, struct pl_item *out)
{
    int rc = read_member(reader, text, "Item", out);

    if (rc == 0 && has_key(reader, *out))
        return 0;
    if (rc == PL_ENOTFOUND)
        return pl_json_read_item(text, PL_JSON_TYPED, &reader->arena, &reader->item, out, &reader->reason);
    if (pl_json_read_item(text, PL_JSON_TYPED, &reader->arena, &reader->item, out, NULL) == 0)
        return 0;
    return read_member(reader, text, "Item", out);
}

static int parse(struct reader *reader, struct pl_row *row)
{
    int rc;

    if (reader->form == PL_LINES_PLAIN)
        return pl_json_read_item(row->text, PL_JSON_PLAIN, &reader->arena, &reader->item, &row->item,
                                 &reader->reason);
    if (reader->form == PL_LINES_TYPED)
        return read_typed(reader, row->text, &row->item);
    rc = read_member(reader, row->text, "NewImage", &row->item);
    if (rc != PL_ENOTFOUND)
        return rc;
    row->kind = PL_ROW_DELETE;
    return read_member(reader, row->text, "Keys", &row->item);
}

static bool is_plain_item(struct reader *reader, struct pl_bytes text)
{
    struct pl_value key;
    struct pl_item item;

    return pl_json_read_item(text, PL_JSON_PLAIN, &reader->arena, &reader->item, &item, NULL) == 0 &&
           pl_item_find(item, reader->job->table->keys.partition[0].name, &key) && key.type != PL_TYPE_M;
}

/* A file in another format gets one sentence, instead of one for each of its rows. */
static int check_first_row(struct reader *reader, struct pl_bytes text, struct pl_reason *why)
{
    const char *advice = NULL;
    struct pl_item item;

    if (text.data[0] == '[' || pl_bytes_equal(text, pl_str("{")) ||
        pl_bytes_has_prefix(text, pl_str("{\"Items\":[{")))
        advice = "is one JSON document, and each item needs a line of its own: jq -c '.[]' or jq -c "
                 "'.Items[]' makes that";
    else if (text.data[0] != '{')
        advice = "does not begin with a JSON object: for CSV, add --format csv";
    else if (reader->form == PL_LINES_PLAIN && read_typed(reader, text, &item) == 0 && has_key(reader, item))
        advice = "has DynamoDB's typed JSON: add --format dynamodb-json";
    if (advice == NULL || is_plain_item(reader, text))
        return 0;
    return pl_reason_set(why, PL_EINVALID, "%s %s", reader->input.name, advice);
}

static int read_row(struct reader *reader, struct pl_bytes text, struct pl_reason *why)
{
    struct pl_row row = { .file = reader->input.name, .line = reader->input.line, .text = text };
    int rc;

    pl_arena_reset(&reader->arena);
    pl_buf_clear(&reader->item);
    reader->reason.text[0] = '\0';
    rc = parse(reader, &row);
    if (rc == PL_ENOMEM)
        return rc;
    if (rc != 0) {
        row.kind = PL_ROW_REJECTED;
        row.reason = pl_bytes_is_utf8(text)
                         ? pl_reason_text(&reader->reason, rc)
                         : "the row is not UTF-8: name the file's encoding with --encoding";
    }
    return reader->job->row(reader->job->state, &row, why);
}

int pl_json_lines_read(const struct pl_read_job *job, const char *path, enum pl_json_lines_form form,
                       uint64_t *count, struct pl_reason *why)
{
    struct reader reader = { .job = job, .form = form };
    struct pl_bytes line;
    int rc = pl_input_open(&reader.input, path, job->options.encoding, false, why);

    *count = 0;
    while (rc >= 0 && (rc = pl_input_next(&reader.input, &line, why)) == 1) {
        line = pl_bytes_trim(pl_input_without_line_end(line));
        if (line.len == 0)
            continue;
        rc = ++*count == 1 ? check_first_row(&reader, line, why) : 0;
        if (rc == 0)
            rc = read_row(&reader, line, why);
    }
    pl_input_close(&reader.input);
    pl_arena_deinit(&reader.arena);
    pl_buf_deinit(&reader.item);
    return rc;
}

int pl_json_lines_read_plain(const struct pl_read_job *job, struct pl_reason *why)
{
    return pl_json_lines_read(job, job->path, PL_LINES_PLAIN, &(uint64_t){ 0 }, why);
}

int pl_json_lines_read_typed(const struct pl_read_job *job, struct pl_reason *why)
{
    return pl_json_lines_read(job, job->path, PL_LINES_TYPED, &(uint64_t){ 0 }, why);
}

/* ---- writing ---------------------------------------------------------------------------------------- */

static void write_line(struct pl_buf *out, enum pl_json_lines_form form, struct pl_item item)
{
    if (form == PL_LINES_PLAIN) {
        pl_json_write_item(out, PL_JSON_PLAIN, item);
    } else {
        pl_buf_append_bytes(out, pl_str("{\"Item\":"));
        pl_json_write_item(out, PL_JSON_TYPED, item);
        pl_buf_append_byte(out, '}');
    }
    pl_buf_append_byte(out, '\n');
}

int pl_json_lines_write(const struct pl_write_job *job, const char *path, enum pl_json_lines_form form,
                        uint64_t count_max, uint64_t *count, struct pl_reason *why)
{
    struct pl_output output;
    struct pl_item item;
    int rc = pl_output_open(&output, path, why);

    if (rc != 0)
        return rc;
    for (*count = 0; rc == 0 && *count < count_max && (rc = job->next(job->state, &item, why)) == 1;
         ++*count) {
        write_line(&output.pending, form, item);
        rc = pl_output_drain(&output, why);
    }
    return pl_output_close(&output, rc, why);
}

int pl_json_lines_write_plain(const struct pl_write_job *job, struct pl_reason *why)
{
    return pl_json_lines_write(job, job->path, PL_LINES_PLAIN, UINT64_MAX, &(uint64_t){ 0 }, why);
}

int pl_json_lines_write_typed(const struct pl_write_job *job, struct pl_reason *why)
{
    return pl_json_lines_write(job, job->path, PL_LINES_TYPED, UINT64_MAX, &(uint64_t){ 0 }, why);
}
