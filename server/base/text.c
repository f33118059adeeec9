/* SPDX-License-Identifier: MIT */
#include "base/text.h"

#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

/* ---- encodings and line ends -------------------------------------------------------------------------- */

int pl_text_clean(char *text, size_t *len, struct pl_reason *why)
{
    size_t from = pl_bytes_has_prefix(pl_bytes(text, *len), pl_str("\xEF\xBB\xBF")) ? 3 : 0, to = 0;

    if (*len > 0 && memchr(text, '\0', *len) != NULL)
        return pl_reason_set(why, PL_ECONFIG, PL_TEXT_NOT_UTF8);
    while (from < *len) {
        char c = text[from++];

        if (c == '\r' && from < *len && text[from] == '\n')
            from++;
        text[to++] = c == '\r' ? '\n' : c;
    }
    *len = to;
    return 0;
}

uint32_t pl_text_line_of_other_encoding(struct pl_bytes text)
{
    uint32_t line = 1;

    while (text.len > 0) {
        const char *end = memchr(text.data, '\n', text.len);
        size_t len = end == NULL ? text.len : (size_t)(end - text.data) + 1;

        if (!pl_bytes_is_utf8(pl_bytes(text.data, len)))
            return line;
        text = pl_bytes(text.data + len, text.len - len);
        line++;
    }
    return 0;
}

/* ---- control characters ------------------------------------------------------------------------------- */

/* The length of the beginning that needs no escape. */
static size_t plain_len(struct pl_bytes text)
{
    size_t i = 0;

    while (i < text.len) {
        const uint8_t *at = (const uint8_t *)text.data + i;
        size_t len = at[0] < 0x80 ? 1 : pl_utf8_length(at, text.len - i);

        if (len == 0 || (at[0] < ' ' && at[0] != '\n') || at[0] == 0x7F || (at[0] == 0xC2 && at[1] < 0xA0))
            break;
        i += len;
    }
    return i;
}

void pl_text_escape(struct pl_buf *out, struct pl_bytes text)
{
    while (text.len > 0) {
        size_t len = plain_len(text);

        pl_buf_append(out, text.data, len);
        if (len < text.len) {
            const uint8_t *at = (const uint8_t *)text.data + len;
            bool is_c1_control = at[0] == 0xC2 && pl_utf8_length(at, text.len - len) == 2;

            pl_buf_append_format(out, "\\u%04x", at[is_c1_control]);
            len += is_c1_control ? 2 : 1;
        }
        text = pl_bytes(text.data + len, text.len - len);
    }
}

void pl_text_print(FILE *out, bool is_for_person, const char *format, ...)
{
    struct pl_buf escaped = { 0 };
    char usual[1024], *text = usual; /* most rows need no allocation */
    va_list args;
    int len;

    va_start(args, format);
    len = vsnprintf(usual, sizeof usual, format, args);
    va_end(args);
    if (len >= (int)sizeof usual) {
        va_start(args, format);
        len = vasprintf(&text, format, args);
        va_end(args);
    }
    if (len < 0) { /* without memory, a program still gets all of its data */
        va_start(args, format);
        vfprintf(out, format, args);
        va_end(args);
        return;
    }
    if (plain_len(pl_bytes(text, (size_t)len)) < (size_t)len && (is_for_person || isatty(fileno(out))))
        pl_text_escape(&escaped, pl_bytes(text, (size_t)len));
    fwrite(escaped.len > 0 ? escaped.data : text, 1, escaped.len > 0 ? escaped.len : (size_t)len, out);
    pl_buf_deinit(&escaped);
    if (text != usual)
        free(text);
}

/* ---- typing errors ------------------------------------------------------------------------------------ */

enum { NAME_BYTES_MAX = 63 };

static uint32_t least(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

/*
 * The optimal string alignment distance: cell [i][j] is that of the first i letters of `a` and the first j of `b`.
 */
uint32_t pl_text_distance(struct pl_bytes a, struct pl_bytes b)
{
    uint32_t cells[NAME_BYTES_MAX + 1][NAME_BYTES_MAX + 1];

    if (a.len > NAME_BYTES_MAX || b.len > NAME_BYTES_MAX)
        return UINT32_MAX;
    for (uint32_t i = 0; i <= a.len; i++)
        for (uint32_t j = 0; j <= b.len; j++) {
            if (i == 0 || j == 0) {
                cells[i][j] = i + j;
                continue;
            }
            cells[i][j] = least(least(cells[i - 1][j], cells[i][j - 1]) + 1,
                                cells[i - 1][j - 1] + (a.data[i - 1] != b.data[j - 1]));
            if (i > 1 && j > 1 && a.data[i - 1] == b.data[j - 2] && a.data[i - 2] == b.data[j - 1])
                cells[i][j] = least(cells[i][j], cells[i - 2][j - 2] + 1);
        }
    return cells[a.len][b.len];
}

void pl_text_fill(char *to, size_t room, const char *from)
{
    snprintf(to, room, "%s", from == NULL ? "" : from);
}

void pl_text_size(char to[PL_TEXT_SIZE_MAX], double bytes)
{
    bool giga = bytes >= 1e9;
    double shown = bytes / (giga ? 1e9 : 1e6);

    snprintf(to, PL_TEXT_SIZE_MAX, "%.*f %s", shown < 10 || giga, shown, giga ? "GB" : "MB");
}
