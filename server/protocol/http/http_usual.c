/* SPDX-License-Identifier: MIT */
#include "protocol/http/http_internal.h"

/*
 * The usual head:
 *
 *     POST / HTTP/1.1        or a path of letters, digits, _ and /
 *     Name: value            one space, and a value with none at its ends
 *
 * It has a host, and a length that is a number. It stays connected. All that could change how the body is framed, or what
 * becomes of the connection, is for llhttp.
 */
static const char line_start[] = "POST /", version[] = " HTTP/1.1\r\n";

enum { START_LEN = sizeof line_start - 1, VERSION_LEN = sizeof version - 1, LENGTH_DIGITS_MAX = 18 };

static bool is_white(char c)
{
    return c == ' ' || c == '\t';
}

/* Fields that llhttp heeds, but this server does not otherwise use. */
static bool lets_stay(struct pl_bytes name, struct pl_bytes value)
{
    if (pl_http_word_equal(name, pl_str("connection")))
        return pl_http_word_equal(value, pl_str("keep-alive"));
    return !pl_http_word_equal(name, pl_str("proxy-connection"));
}

/* The field at `*at`, which moves to the next line. */
static bool take_field(struct pl_http_head *head, const char **at, const char *end)
{
    const char *line = *at, *value, *line_end;
    size_t name_len = pl_http_name_len(pl_bytes(line, (size_t)(end - line)));

    if (name_len == 0 || line[name_len] != ':' || line[name_len + 1] != ' ' ||
        head->field_count == PL_HTTP_FIELD_COUNT_MAX)
        return false;
    value = line + name_len + 2;
    line_end = memchr(value, '\r', (size_t)(end - value));
    if (line_end == NULL || line_end == value || is_white(*value) || is_white(line_end[-1]))
        return false;
    head->fields[head->field_count++] = (struct pl_http_field){
        .name = { (uint16_t)(line - head->text.data), (uint16_t)name_len },
        .value = { (uint16_t)(value - head->text.data), (uint16_t)(line_end - value) },
    };
    *at = line_end + 2;
    return lets_stay(pl_bytes(line, name_len), pl_bytes(value, (size_t)(line_end - value))) &&
           pl_http_head_know(head, (uint16_t)(head->field_count - 1));
}

static bool read_length(struct pl_http_head *head)
{
    struct pl_bytes digits = pl_http_value(head, PL_HTTP_CONTENT_LENGTH);

    for (size_t i = 0; i < digits.len; i++) {
        if (digits.data[i] < '0' || digits.data[i] > '9')
            return false;
        head->content_length = head->content_length * 10 + (uint64_t)(digits.data[i] - '0');
    }
    return digits.len <= LENGTH_DIGITS_MAX;
}

static bool is_in_path(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '/' && c <= '9') || c == '_';
}

/* The length of the request line, with its end. 0: it is not the usual one. */
static size_t measure_line(struct pl_bytes text)
{
    size_t len = START_LEN;

    if (text.len < START_LEN + VERSION_LEN || memcmp(text.data, line_start, START_LEN) != 0)
        return 0;
    while (len < text.len - VERSION_LEN && is_in_path(text.data[len]))
        len++;
    return memcmp(text.data + len, version, VERSION_LEN) == 0 ? len + VERSION_LEN : 0;
}

bool pl_http_head_read_usual(struct pl_http_head *head, struct pl_bytes text)
{
    size_t line_len = measure_line(text);
    const char *at = text.data + line_len,
               *end = text.data + text.len - 2; /* of its last line, which is empty */

    if (line_len == 0 || text.len <= line_len + 2)
        return false;
    pl_http_head_begin(head, text);
    while (at < end)
        if (!take_field(head, &at, end))
            return false;
    head->method = PL_HTTP_POST;
    head->method_word = (struct pl_http_span){ 0, 4 };
    head->path = (struct pl_http_span){ 5, (uint16_t)(line_len - VERSION_LEN - 5) };
    head->query = (struct pl_http_span){ 5, 0 };
    head->minor = 1;
    head->keep_alive = true;
    return pl_http_has(head, PL_HTTP_HOST) && !pl_http_has(head, PL_HTTP_TRANSFER_ENCODING) &&
           !pl_http_has(head, PL_HTTP_EXPECT) && read_length(head);
}
