/* SPDX-License-Identifier: MIT */
#include "cli/format/json_scan.h"

#include "model/json/run.h"

static bool is_space(char c)
{
    return c == ' ' || c == '\n' || c == '\r' || c == '\t';
}

struct pl_bytes pl_json_skip_space(struct pl_bytes text)
{
    while (text.len > 0 && is_space(text.data[0]))
        text = pl_bytes(text.data + 1, text.len - 1);
    return text;
}

/* Advance to just after the next byte that is special in a string. */
static const char *scan_string(struct pl_json_scan *scan, const char *at, const char *end)
{
    if (scan->after_backslash) {
        scan->after_backslash = false;
        return at + 1;
    }
    at = pl_json_run(at, end, &(uint64_t){ 0 });
    if (at == end)
        return end;
    scan->after_backslash = *at == '\\';
    scan->is_broken = *at == '\n' || *at == '\r';
    scan->in_string = *at != '"';
    scan->is_complete = !scan->in_string && scan->depth == 0;
    return at + 1;
}

size_t pl_json_scan(struct pl_json_scan *scan, struct pl_bytes piece)
{
    const char *at = piece.data, *end = at + piece.len;

    while (at < end && !scan->is_complete && !scan->is_broken) {
        bool closes = *at == '}' || *at == ']';

        if (scan->in_string) {
            at = scan_string(scan, at, end);
        } else if (scan->depth == 0 && (closes || *at == ',' || is_space(*at))) {
            scan->is_complete = true; /* a number or a literal has ended */
        } else {
            scan->in_string = *at == '"';
            scan->depth += *at == '{' || *at == '[';
            scan->is_complete = closes && --scan->depth == 0;
            at++;
        }
    }
    return (size_t)(at - piece.data);
}

/* Take one of the characters in `leaders`, and the value after it. */
static bool take(struct pl_bytes *rest, const char *leaders, struct pl_bytes *value)
{
    struct pl_bytes text = pl_json_skip_space(*rest);

    if (text.len == 0 || memchr(leaders, text.data[0], strlen(leaders)) == NULL)
        return false;
    text = pl_json_skip_space(pl_bytes(text.data + 1, text.len - 1));
    *value = pl_bytes(text.data, pl_json_scan(&(struct pl_json_scan){ 0 }, text));
    *rest = pl_bytes(text.data + value->len, text.len - value->len);
    return value->len > 0;
}

bool pl_json_scan_element(struct pl_bytes *rest, struct pl_bytes *value)
{
    return take(rest, "[,", value);
}

bool pl_json_scan_member(struct pl_bytes *rest, struct pl_bytes *name, struct pl_bytes *value)
{
    if (!take(rest, "{,", name))
        return false;
    *name = pl_json_unquoted(*name);
    return take(rest, ":", value);
}

struct pl_bytes pl_json_scan_find(struct pl_bytes object, struct pl_bytes name)
{
    struct pl_bytes found, value;

    while (pl_json_scan_member(&object, &found, &value))
        if (pl_bytes_equal(found, name))
            return value;
    return pl_str("");
}

bool pl_json_scan_only_member(struct pl_bytes object, struct pl_bytes *name, struct pl_bytes *value)
{
    return pl_json_scan_member(&object, name, value) &&
           pl_bytes_equal(pl_json_skip_space(object), pl_str("}"));
}

struct pl_bytes pl_json_unquoted(struct pl_bytes value)
{
    return value.len >= 2 && value.data[0] == '"' ? pl_bytes(value.data + 1, value.len - 2) : value;
}
