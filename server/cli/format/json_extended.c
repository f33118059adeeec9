/* SPDX-License-Identifier: MIT */
#include "cli/format/json_extended.h"

#include "base/timestamp.h"
#include "cli/format/json_scan.h"
#include "model/json/json.h"

/* The text is validated, translated to Perilune's plain JSON, and parsed. Validation also limits the recursion. */

static void translate(struct pl_buf *out, struct pl_bytes value);

static bool is(struct pl_bytes name, const char *word)
{
    return pl_bytes_equal(name, pl_str(word));
}

static void write_marker(struct pl_buf *out, const char *name, struct pl_bytes value)
{
    pl_buf_append_format(out, "{\"%s\":%.*s}", name, (int)value.len, value.data);
}

/* The result is what mongoexport writes in its default mode, which omits a fraction of zero. */
static bool translate_milliseconds(struct pl_buf *out, struct pl_bytes value)
{
    char text[PL_TIMESTAMP_BYTES];
    struct pl_number number;
    int64_t ms;

    if (pl_json_begins_with(value, '{'))
        value = pl_json_unquoted(pl_json_scan_find(value, pl_str("$numberLong")));
    if (pl_number_parse(value, &number, NULL) != 0 || !pl_number_to_int64(&number, &ms))
        return false;
    pl_timestamp_format(ms, text);
    pl_buf_append_format(out, "\"%.*sZ\"", (int)strcspn(text, ms % 1000 == 0 ? "." : "Z"), text);
    return true;
}

/* False: the object {name: value} has no equivalent, as with NaN or a regular expression. */
static bool translate_marker(struct pl_buf *out, struct pl_bytes name, struct pl_bytes value)
{
    bool is_string = pl_json_begins_with(value, '"');
    bool is_number = is(name, "$numberInt") || is(name, "$numberLong") || is(name, "$numberDouble") ||
                     is(name, "$numberDecimal");
    struct pl_bytes base64 = pl_json_scan_find(value, pl_str("base64"));
    struct pl_number number;

    if (is_string && (is(name, "$oid") || is(name, "$date") || is(name, "$uuid")))
        pl_buf_append_bytes(out, value);
    else if (is_string && is_number && pl_number_parse(pl_json_unquoted(value), &number, NULL) == 0)
        write_marker(out, "$number", value);
    else if (is(name, "$binary"))
        write_marker(out, "$binary", base64.len > 0 ? base64 : value);
    else
        return is(name, "$date") && translate_milliseconds(out, value);
    return true;
}

static void translate_members(struct pl_buf *out, struct pl_bytes object)
{
    struct pl_bytes name, value;

    pl_buf_append_byte(out, '{');
    for (const char *comma = ""; pl_json_scan_member(&object, &name, &value); comma = ",") {
        pl_buf_append_format(out, "%s\"%.*s\":", comma, (int)name.len, name.data);
        translate(out, value);
    }
    pl_buf_append_byte(out, '}');
}

static void translate_object(struct pl_buf *out, struct pl_bytes object)
{
    struct pl_bytes name, value;

    if (!pl_json_scan_only_member(object, &name, &value) || !pl_json_begins_with(name, '$')) {
        translate_members(out, object);
    } else if (is(name, "$set") || is(name, "$number") || is(name, "$map")) {
        pl_buf_append_bytes(out, object);
    } else if (!translate_marker(out, name, value)) {
        pl_buf_append_bytes(out, pl_str("{\"$map\":"));
        translate_members(out, object);
        pl_buf_append_byte(out, '}');
    }
}

static void translate(struct pl_buf *out, struct pl_bytes value)
{
    struct pl_bytes element;

    if (pl_json_begins_with(value, '{')) {
        translate_object(out, value);
    } else if (pl_json_begins_with(value, '[')) {
        pl_buf_append_byte(out, '[');
        for (const char *comma = ""; pl_json_scan_element(&value, &element); comma = ",") {
            pl_buf_append_bytes(out, pl_str(comma));
            translate(out, element);
        }
        pl_buf_append_byte(out, ']');
    } else {
        pl_buf_append_bytes(out, value);
    }
}

int pl_json_extended_read_item(struct pl_bytes text, struct pl_arena *arena, struct pl_buf *buf,
                               struct pl_item *out, struct pl_reason *why)
{
    struct pl_json_reader json;
    struct pl_buf plain = { 0 };
    int rc;

    pl_json_reader_init(&json, text, arena);
    if (pl_json_peek(&json) != PL_JSON_OBJECT)
        return pl_json_read_item(text, PL_JSON_PLAIN, arena, buf, out, why);
    rc = pl_json_skip(&json, why);
    if (rc == 0)
        rc = pl_json_take_end(&json, why);
    if (rc != 0)
        return rc;
    translate_members(&plain, text);
    rc = pl_buf_status(&plain);
    if (rc == 0)
        rc = pl_json_read_item(pl_buf_view(&plain), PL_JSON_PLAIN, arena, buf, out, why);
    pl_buf_deinit(&plain);
    return rc;
}
