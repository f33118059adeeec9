/* SPDX-License-Identifier: MIT */
#include "model/json/writer.h"

static void write_repaired_string(struct pl_buf *out, struct pl_bytes text)
{
    struct pl_buf repaired = { 0 };

    for (size_t at = 0; at < text.len;) {
        const uint8_t *next = (const uint8_t *)text.data + at;
        size_t len = *next < 0x80 ? 1 : pl_utf8_length(next, text.len - at);

        pl_buf_append_bytes(&repaired, len == 0 ? pl_str("\xEF\xBF\xBD") : pl_bytes(next, len));
        at += len == 0 ? 1 : len;
    }
    if (pl_buf_status(&repaired) == 0)
        pl_json_write_string(out, pl_buf_view(&repaired));
    else
        out->failed = true;
    pl_buf_deinit(&repaired);
}

static void write_string(struct pl_buf *out, struct pl_bytes text)
{
    if (pl_bytes_is_utf8(text))
        pl_json_write_string(out, text);
    else
        write_repaired_string(out, text);
}

/* snprintf() takes several times as long. */
static void write_digits(struct pl_buf *out, uint64_t number)
{
    char digits[20], *first = digits + sizeof digits;

    do
        *--first = (char)('0' + number % 10);
    while ((number /= 10) != 0);
    pl_buf_append(out, first, (size_t)(digits + sizeof digits - first));
}

void pl_json_put_name(struct pl_json_writer *w, struct pl_bytes name)
{
    if (w->needs_comma)
        pl_buf_append_byte(w->out, ',');
    write_string(w->out, name);
    pl_buf_append_byte(w->out, ':');
    w->needs_comma = false;
}

struct pl_buf *pl_json_begin_value(struct pl_json_writer *w, const char *name)
{
    if (name != NULL)
        pl_json_put_name(w, pl_str(name));
    else if (w->needs_comma)
        pl_buf_append_byte(w->out, ',');
    w->needs_comma = true;
    return w->out;
}

static void begin(struct pl_json_writer *w, const char *name, uint8_t bracket)
{
    pl_buf_append_byte(pl_json_begin_value(w, name), bracket);
    w->needs_comma = false;
}

static void end(struct pl_json_writer *w, uint8_t bracket)
{
    pl_buf_append_byte(w->out, bracket);
    w->needs_comma = true;
}

void pl_json_begin_object(struct pl_json_writer *w, const char *name)
{
    begin(w, name, '{');
}

void pl_json_end_object(struct pl_json_writer *w)
{
    end(w, '}');
}

void pl_json_begin_array(struct pl_json_writer *w, const char *name)
{
    begin(w, name, '[');
}

void pl_json_end_array(struct pl_json_writer *w)
{
    end(w, ']');
}

void pl_json_put_bytes(struct pl_json_writer *w, const char *name, struct pl_bytes text)
{
    write_string(pl_json_begin_value(w, name), text);
}

void pl_json_put_text(struct pl_json_writer *w, const char *name, const char *text)
{
    pl_json_put_bytes(w, name, pl_str(text));
}

void pl_json_put_int(struct pl_json_writer *w, const char *name, int64_t number)
{
    struct pl_buf *out = pl_json_begin_value(w, name);

    if (number < 0)
        pl_buf_append_byte(out, '-');
    write_digits(out, number < 0 ? -(uint64_t)number : (uint64_t)number);
}

void pl_json_put_uint(struct pl_json_writer *w, const char *name, uint64_t number)
{
    write_digits(pl_json_begin_value(w, name), number);
}

void pl_json_put_bool(struct pl_json_writer *w, const char *name, bool value)
{
    pl_json_put_raw(w, name, pl_str(value ? "true" : "false"));
}

void pl_json_put_item(struct pl_json_writer *w, const char *name, enum pl_json_dialect dialect,
                      struct pl_item item)
{
    pl_json_write_item(pl_json_begin_value(w, name), dialect, item);
}

void pl_json_put_raw(struct pl_json_writer *w, const char *name, struct pl_bytes json)
{
    pl_buf_append_bytes(pl_json_begin_value(w, name), json);
}
