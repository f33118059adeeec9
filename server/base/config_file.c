/* SPDX-License-Identifier: MIT */
#include "base/config_file.h"

#include <ctype.h>

/* ---- blanks and comments ------------------------------------------------------------------------------ */

static const char NO_BREAK_SPACE[] = "\xC2\xA0";

/* How many bytes the space at the beginning has; 0: there is none. */
static size_t blank_before(struct pl_bytes text)
{
    if (text.len > 0 && isspace((unsigned char)text.data[0]))
        return 1;
    return pl_bytes_has_prefix(text, pl_str(NO_BREAK_SPACE)) ? 2 : 0;
}

static size_t blank_after(struct pl_bytes text)
{
    if (text.len > 0 && isspace((unsigned char)text.data[text.len - 1]))
        return 1;
    return text.len >= 2 && memcmp(text.data + text.len - 2, NO_BREAK_SPACE, 2) == 0 ? 2 : 0;
}

static struct pl_bytes skip(struct pl_bytes text, size_t len)
{
    return pl_bytes(text.data + len, text.len - len);
}

static struct pl_bytes trim(struct pl_bytes text)
{
    size_t len;

    while ((len = blank_before(text)) > 0)
        text = skip(text, len);
    while ((len = blank_after(text)) > 0)
        text.len -= len;
    return text;
}

static struct pl_bytes without_comment(struct pl_bytes text)
{
    for (size_t i = 0; i < text.len; i++)
        if (text.data[i] == '#' && (i == 0 || blank_after(pl_bytes(text.data, i)) > 0))
            return pl_bytes(text.data, i);
    return text;
}

/* ---- reading ------------------------------------------------------------------------------------------ */

static bool is_quote(char c)
{
    return c == '"' || c == '\'';
}

/* `text` begins with a quote. It may be a secret, so no error quotes it. */
static int unquote(char *text, size_t len, struct pl_bytes *out, struct pl_reason *why)
{
    char quote = text[0];
    size_t from = 1, to = 0;

    while (from < len && (text[from] != quote || (from + 1 < len && text[from + 1] == quote))) {
        from += text[from] == quote;
        text[to++] = text[from++];
    }
    if (from == len)
        return pl_reason_set(why, PL_ECONFIG, "the value begins with %c and does not end with it", quote);
    if (trim(without_comment(pl_bytes(text + from + 1, len - from - 1))).len > 0)
        return pl_reason_set(why, PL_ECONFIG, "there is more after the %c that ends the value", quote);
    *out = pl_bytes(text, to);
    return 0;
}

/* Replace no-break spaces by spaces, because they look alike. */
static struct pl_bytes with_plain_spaces(char *text, size_t len)
{
    size_t from = 0, to = 0;

    while (from < len) {
        bool is_no_break = blank_before(pl_bytes(text + from, len - from)) == 2;

        text[to++] = is_no_break ? ' ' : text[from];
        from += is_no_break ? 2 : 1;
    }
    return pl_bytes(text, to);
}

enum { QUOTED_BYTES_MAX = 31 };

bool pl_config_may_quote(struct pl_bytes text)
{
    for (size_t i = 0; i < text.len; i++)
        if (!isalpha((unsigned char)text.data[i]) && memchr("-_./[]", text.data[i], 6) == NULL)
            return false;
    return text.len <= QUOTED_BYTES_MAX;
}

enum { PASSWORD_BYTES_MIN = 6, TOKEN_BYTES_MIN = 32 };

/* What follows a colon is otherwise a port, a part of an IPv6 address, or the rest of a URL. */
static bool is_password(struct pl_bytes rest)
{
    size_t len = 0;

    if (pl_bytes_has_prefix(rest, pl_str("//")))
        return false;
    while (len < rest.len && strchr(":,] ", rest.data[len]) == NULL)
        len++;
    return len - (len > 0 && rest.data[len - 1] == '/') >= PASSWORD_BYTES_MIN;
}

static bool is_token(struct pl_bytes text)
{
    bool has_digit = false;

    for (size_t i = 0; i < text.len; i++) {
        if (!isalnum((unsigned char)text.data[i]) && strchr("+/=", text.data[i]) == NULL)
            return false;
        has_digit = has_digit || isdigit((unsigned char)text.data[i]);
    }
    return has_digit && text.len >= TOKEN_BYTES_MIN;
}

bool pl_config_looks_secret(struct pl_bytes value)
{
    for (size_t i = 0; i < value.len; i++)
        if (value.data[i] == '@' || (value.data[i] == ':' && is_password(skip(value, i + 1))) ||
            pl_bytes_has_prefix(skip(value, i), pl_str("PRIVATE KEY")))
            return true;
    return is_token(value);
}

const char *pl_config_shown(const char *value)
{
    return pl_config_looks_secret(pl_str(value)) ? "***" : value;
}

/* What follows a space or a colon may be a secret. */
static struct pl_bytes first_word(struct pl_bytes text)
{
    size_t len = 0;

    while (len < text.len && text.data[len] != ':' && blank_before(skip(text, len)) == 0)
        len++;
    return pl_bytes(text.data, len);
}

int pl_config_line_read(char *text, size_t len, struct pl_config_line *out, struct pl_reason *why)
{
    struct pl_bytes line = trim(pl_bytes(text, len)), said = trim(without_comment(line)), key, value;
    const char *equals = memchr(said.data, '=', said.len);
    int rc = 0;

    *out = (struct pl_config_line){ 0 };
    if (said.len == 0)
        return 0;
    if (equals == NULL && !pl_config_may_quote(first_word(said)))
        return pl_reason_set(why, PL_ECONFIG, "expected key = value, found other text " PL_CONFIG_NOT_SHOWN);
    if (equals == NULL)
        return pl_reason_set(why, PL_ECONFIG, "expected key = value, found '%.*s'", (int)first_word(said).len,
                             said.data);
    key = pl_bytes(said.data, (size_t)(equals - said.data));
    value = trim(skip(line, key.len + 1));
    if (value.len > 0 && is_quote(value.data[0])) {
        rc = unquote(text + (value.data - text), value.len, &value, why);
    } else {
        value = trim(skip(said, key.len + 1));
        value = with_plain_spaces(text + (value.data - text), value.len);
    }
    if (rc == 0 && !pl_bytes_is_utf8(value))
        rc = pl_reason_set(why, PL_ECONFIG, "the value is not UTF-8: please save the file as UTF-8");
    if (rc == 0)
        *out = (struct pl_config_line){ .key = trim(key), .value = value };
    return rc;
}

/* ---- writing ------------------------------------------------------------------------------------------ */

static void write_quoted(FILE *out, const char *value)
{
    fputc('"', out);
    for (; *value != '\0'; value++) {
        if (*value == '"')
            fputc('"', out);
        fputc(*value, out);
    }
    fputc('"', out);
}

static bool needs_quotes(struct pl_bytes value)
{
    return value.len > 0 && (is_quote(value.data[0]) || trim(without_comment(value)).len != value.len ||
                             memmem(value.data, value.len, NO_BREAK_SPACE, 2) != NULL);
}

void pl_config_line_write(FILE *out, const char *key, const char *value)
{
    bool fits = strpbrk(value, "\r\n") == NULL && pl_bytes_is_utf8(pl_str(value));

    fprintf(out, "%s%s = ", fits ? "" : "# ", key);
    if (!fits)
        for (; *value != '\0'; value++)
            fputc(*value == '\r' || *value == '\n' ? '?' : *value, out);
    else if (needs_quotes(pl_str(value)))
        write_quoted(out, value);
    else
        fputs(value, out);
}
