/* SPDX-License-Identifier: MIT */
#include "cli/format/json_rows.h"

#include "cli/format/json_extended.h"
#include "cli/format/json_mixed.h"
#include "cli/format/json_scan.h"
#include "model/json/json.h"

enum form { PLAIN, TYPED, WRAPPED, FORM_COUNT };
enum { OVERLONG_KEPT_BYTES = 1024, VERBATIM_BYTES_MAX = 16 << 10 };

/* Read the member `wanted` of the object in `text` as a typed item. PL_ENOTFOUND: there is none. */
static int read_member(struct pl_json_rows *rows, struct pl_bytes text, const char *wanted,
                       struct pl_item *out)
{
    struct pl_reason *why = &rows->reason;
    struct pl_json_reader json;
    struct pl_bytes name;
    bool more, found = false;
    int rc;

    pl_json_reader_init(&json, text, &rows->arena);
    rc = pl_json_enter_object(&json, &more, why);
    while (rc == 0 && more && (rc = pl_json_take_name(&json, &name, why)) == 0) {
        if (!found && pl_bytes_equal(name, pl_str(wanted))) {
            found = true;
            rc = pl_json_take_item(&json, PL_JSON_TYPED, &rows->item, out, why);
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

static struct pl_bytes key_name(const struct pl_json_rows *rows)
{
    return rows->job->table->keys.partition[0].name;
}

static int read_as(struct pl_json_rows *rows, enum form form, struct pl_bytes text, struct pl_item *out)
{
    int rc;

    pl_arena_reset(&rows->arena);
    pl_buf_clear(&rows->item);
    rows->reason.text[0] = '\0';
    if (form == WRAPPED)
        return read_member(rows, text, "Item", out);
    rc = pl_json_read_item(text, form == PLAIN ? PL_JSON_PLAIN : PL_JSON_TYPED, &rows->arena, &rows->item,
                           out, &rows->reason);
    rows->is_plain = rc == 0 && form == PLAIN;
    if (rc != 0 && form == TYPED && rows->is_model &&
        pl_json_begins_with(pl_json_scan_find(text, key_name(rows)), '{'))
        return pl_json_mixed_read_item(text, &rows->arena, &rows->item, out, &rows->reason);
    if (rc != 0 && form == PLAIN && memmem(text.data, text.len, "\"$", 2) != NULL)
        return pl_json_extended_read_item(text, &rows->arena, &rows->item, out, &rows->reason);
    return rc;
}

static bool read_in_any_form(struct pl_json_rows *rows, struct pl_bytes text, struct pl_item *out)
{
    for (unsigned i = 0; i < FORM_COUNT; i++) {
        enum form form = (rows->form + i) % FORM_COUNT;
        struct pl_value key;

        if (read_as(rows, form, text, out) == 0 && pl_item_find(*out, key_name(rows), &key) &&
            key.type != PL_TYPE_M) {
            rows->form = form;
            return true;
        }
    }
    return false;
}

/* The form that an invalid row was meant to have, and therefore the one whose error message is helpful. */
static enum form intended_form(const struct pl_json_rows *rows, struct pl_bytes text)
{
    struct pl_bytes key = pl_json_scan_find(text, key_name(rows)), type, value;

    if (rows->job->format == PL_FORMAT_JSON)
        return PLAIN;
    if (key.len == 0 && pl_json_begins_with(pl_json_scan_find(text, pl_str("Item")), '{'))
        return WRAPPED;
    if (rows->job->format != PL_FORMAT_DETECT)
        return TYPED;
    return pl_json_scan_member(&key, &type, &value) && pl_type_from_name(type) != 0 ? TYPED : PLAIN;
}

/* Returns the item or the key in a write request, and sets the row's kind. Any other row is returned as it is. */
static struct pl_bytes unwrap_request(struct pl_row *row)
{
    struct pl_bytes start = pl_json_skip_space(pl_bytes(row->text.data + 1, row->text.len - 1)), name,
                    request, content;
    bool deletes = pl_bytes_has_prefix(start, pl_str("\"DeleteRequest\""));

    if ((!deletes && !pl_bytes_has_prefix(start, pl_str("\"PutRequest\""))) ||
        !pl_json_scan_only_member(row->text, &name, &request) ||
        !pl_json_scan_only_member(request, &name, &content) ||
        !pl_bytes_equal(name, pl_str(deletes ? "Key" : "Item")))
        return row->text;
    row->kind = deletes ? PL_ROW_DELETE : PL_ROW_PUT;
    return content;
}

/* Keys alone are not enough: a stream's record without images would be taken for a delete. */
static bool is_change(const struct pl_json_rows *rows, struct pl_bytes text)
{
    return pl_json_scan_find(pl_json_scan_find(text, pl_str("Metadata")), pl_str("WriteTimestampMicros"))
                   .len > 0 &&
           pl_json_begins_with(pl_json_scan_find(text, pl_str("Keys")), '{') &&
           pl_json_scan_find(text, key_name(rows)).len == 0;
}

static int parse_change(struct pl_json_rows *rows, struct pl_row *row)
{
    int rc;

    pl_arena_reset(&rows->arena);
    pl_buf_clear(&rows->item);
    row->is_change = true;
    rc = read_member(rows, row->text, "NewImage", &row->item);
    if (rc != PL_ENOTFOUND)
        return rc;
    row->kind = PL_ROW_DELETE;
    return read_member(rows, row->text, "Keys", &row->item);
}

/* Unlike the titles of a CSV header, names in JSON are exact. A missing key would be the only symptom. */
static int check_spelling(struct pl_item item, struct pl_bytes key, struct pl_reason *why)
{
    struct pl_bytes rest = item.bytes, name;
    struct pl_value value;

    if (pl_item_find(item, key, &value))
        return 0;
    while (pl_attribute_take(&rest, &name, &value))
        if (pl_name_equal_ignoring_case(name, key))
            return pl_reason_set(why, PL_EINVALID, "the row has %.*s, but the table's key is spelled %.*s",
                                 (int)name.len, name.data, (int)key.len, key.data);
    return 0;
}

/* A longer text may be mostly spaces or escapes, and exceed the server's limit for a line although its item does not. */
static bool is_short_line(struct pl_bytes text)
{
    return text.len <= VERBATIM_BYTES_MAX && memchr(text.data, '\n', text.len) == NULL &&
           memchr(text.data, '\r', text.len) == NULL;
}

static int parse(struct pl_json_rows *rows, struct pl_row *row)
{
    struct pl_bytes text = unwrap_request(row);
    enum pl_format format = rows->job->format;

    if (read_in_any_form(rows, text, &row->item) &&
        (format == PL_FORMAT_DETECT || (format == PL_FORMAT_JSON) == (rows->form == PLAIN))) {
        row->is_plain_json = rows->form == PLAIN;
        row->is_verbatim =
            row->is_plain_json && rows->is_plain && text.len == row->text.len && is_short_line(text);
        return 0;
    }
    if (format != PL_FORMAT_JSON && is_change(rows, row->text))
        return parse_change(rows, row);
    return read_as(rows, intended_form(rows, text), text, &row->item);
}

int pl_json_rows_add(struct pl_json_rows *rows, struct pl_bytes text, uint64_t line, struct pl_reason *why)
{
    struct pl_row row = { .file = rows->input->name, .line = line, .text = text };
    const struct pl_key_schema *keys = &rows->job->table->keys;
    int rc = rows->are_changes ? parse_change(rows, &row) : parse(rows, &row);

    if (rc == 0)
        rc = check_spelling(row.item, keys->partition->name, &rows->reason);
    if (rc == 0 && keys->sort_count > 0)
        rc = check_spelling(row.item, keys->sort->name, &rows->reason);
    if (rc == PL_ENOMEM)
        return rc;
    if (++rows->count == 1 && rows->job->format == PL_FORMAT_JSON && rows->form != PLAIN)
        return pl_reason_set(why, PL_EINVALID, "%s has DynamoDB's typed JSON: add --format dynamodb-json",
                             row.file);
    if (rc != 0) {
        row.kind = PL_ROW_REJECTED;
        row.reason = pl_bytes_is_utf8(text) ? pl_reason_text(&rows->reason, rc) : PL_INPUT_NOT_UTF8;
    }
    return rows->job->row(rows->job->state, &row, why);
}

int pl_json_rows_reject_overlong(struct pl_json_rows *rows, struct pl_reason *why)
{
    struct pl_row row = { .kind = PL_ROW_REJECTED,
                          .reason = "the row is longer than 16 MiB",
                          .file = rows->input->name,
                          .line = rows->input->line + 1,
                          .text = pl_bytes_shortened(pl_input_buffered(rows->input), OVERLONG_KEPT_BYTES),
                          .is_truncated = true };

    rows->count++;
    return rows->job->row(rows->job->state, &row, why);
}

/* Parsing finds a key whose name is written with escapes, and scanning finds the key of an invalid row. */
bool pl_json_rows_recognize(struct pl_json_rows *rows, struct pl_bytes text)
{
    struct pl_row row = { .text = text };
    struct pl_bytes key;

    text = unwrap_request(&row);
    key = pl_json_scan_find(text, key_name(rows));
    if (key.len > 0 || text.len < row.text.len)
        return !pl_json_begins_with(key, '[');
    return is_change(rows, text) ||
           (text.len <= PL_INPUT_LINE_BYTES_MAX && read_in_any_form(rows, text, &row.item));
}

void pl_json_rows_deinit(struct pl_json_rows *rows)
{
    pl_arena_deinit(&rows->arena);
    pl_buf_deinit(&rows->item);
}
