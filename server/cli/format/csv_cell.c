/* SPDX-License-Identifier: MIT */
#include "cli/format/csv_cell.h"

#include "cli/format/csv_date.h"
#include "cli/format/json_scan.h"
#include "model/json/typed.h"

#include <ctype.h>
#include <strings.h>

#define MINUS "\u2212"

static bool is_word(struct pl_bytes text, const char *word)
{
    return text.len == strlen(word) && strncasecmp(text.data, word, text.len) == 0;
}

bool pl_cell_labels_totals(struct pl_bytes text)
{
    static const char *const labels[] = { "total",  "totals", "subtotal", "grand total", "sum",       "summe",
                                          "gesamt", "totale", "totaal",   "average",     "mittelwert" };

    text = pl_bytes_trim(text);
    if (text.len > 0 && text.data[text.len - 1] == ':')
        text.len--;
    for (size_t i = 0; i < sizeof labels / sizeof labels[0]; i++)
        if (is_word(text, labels[i]))
            return true;
    return false;
}

bool pl_cell_bool(struct pl_bytes text, bool *out)
{
    text = pl_bytes_trim(text);
    *out = is_word(text, "true");
    return *out || is_word(text, "false");
}

static size_t count_digits(struct pl_bytes text, size_t from)
{
    size_t to = from;

    while (to < text.len && isdigit((uint8_t)text.data[to]))
        to++;
    return to - from;
}

static size_t sign_length(struct pl_bytes text)
{
    return text.len > 0 && (text.data[0] == '-' || text.data[0] == '+');
}

/* Where the sign and the digits before the decimal mark end. */
static size_t whole_part_length(struct pl_bytes text, char separator)
{
    size_t sign = sign_length(text), first = count_digits(text, sign), at = sign + first;

    if (first == 0 || first > 3 || text.data[sign] == '0')
        return at;
    while (at < text.len && text.data[at] == separator && count_digits(text, at + 1) == 3)
        at += 4;
    return at;
}

static bool skip(struct pl_bytes *text, const char *prefix)
{
    size_t len = strlen(prefix);

    if (text->len < len || memcmp(text->data, prefix, len) != 0)
        return false;
    *text = pl_bytes(text->data + len, text->len - len);
    return true;
}

/* Spreadsheets of some countries write a typographic minus, and group digits by no-break spaces or apostrophes. */
static struct pl_bytes to_ascii(struct pl_bytes text, char separator, char *out)
{
    bool has_separator = memchr(text.data, separator, text.len) != NULL;
    size_t len = 0;

    if (skip(&text, MINUS))
        out[len++] = '-';
    while (text.len > 0) {
        if (!has_separator &&
            (skip(&text, "\u00A0") || skip(&text, "\u202F") || skip(&text, "\u2019") || skip(&text, "'"))) {
            out[len++] = separator;
        } else {
            out[len++] = *text.data++;
            text.len--;
        }
    }
    return pl_bytes(out, len);
}

bool pl_cell_number(struct pl_bytes text, enum pl_decimal_mark decimal, struct pl_number *out)
{
    char plain[PL_NUMBER_TEXT_MAX], separator = decimal == PL_DECIMAL_COMMA ? '.' : ',';
    size_t len = 0, whole;

    text = pl_bytes_trim(text);
    if (text.len > sizeof plain)
        return false;
    text = to_ascii(text, separator, plain);
    whole = whole_part_length(text, separator);
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] != separator)
            plain[len++] = text.data[i] == ',' ? '.' : text.data[i];
        else if (i >= whole)
            return false;
    }
    return len > 0 && pl_number_parse(pl_bytes(plain, len), out, NULL) == 0;
}

static enum pl_cell_kind number_kind(struct pl_bytes text)
{
    struct pl_number number;
    bool point = pl_cell_number(text, PL_DECIMAL_POINT, &number),
         comma = pl_cell_number(text, PL_DECIMAL_COMMA, &number);
    size_t sign = sign_length(text);

    if (!point && !comma)
        return pl_cell_date_kind(text);
    if (count_digits(text, sign) > 1 && text.data[sign] == '0')
        return PL_CELL_CODE;
    if (point != comma)
        return point ? PL_CELL_POINT : PL_CELL_COMMA;
    if (memchr(text.data, '.', text.len) != NULL)
        return PL_CELL_MAYBE_POINT;
    return memchr(text.data, ',', text.len) != NULL ? PL_CELL_MAYBE_COMMA : PL_CELL_INTEGER;
}

bool pl_cell_build_typed(struct pl_bytes text, struct pl_builder *b)
{
    struct pl_json_reader json;
    struct pl_bytes name;
    bool is_map, more;

    pl_json_reader_init(&json, text, b->arena);
    is_map = pl_json_peek(&json) == PL_JSON_OBJECT;
    if ((is_map ? pl_json_enter_object : pl_json_enter_array)(&json, &more, NULL) != 0)
        return false;
    (is_map ? pl_builder_begin_map : pl_builder_begin_list)(b);
    while (more) {
        if (is_map) {
            if (pl_json_take_name(&json, &name, NULL) != 0)
                return false;
            pl_builder_name(b, name);
        }
        if (pl_json_take_value(&json, PL_JSON_TYPED, b, NULL) != 0 ||
            pl_json_next(&json, is_map ? '}' : ']', &more, NULL) != 0)
            return false;
    }
    pl_builder_end(b);
    return pl_json_take_end(&json, NULL) == 0;
}

static bool build_set_element(struct pl_json_reader *json, enum pl_type type, struct pl_builder *b)
{
    struct pl_number number;
    struct pl_bytes text;
    int rc;

    if (type == PL_TYPE_BS)
        rc = pl_json_typed_blob(json, &text, NULL);
    else if (pl_json_peek(json) == PL_JSON_NUMBER)
        rc = pl_json_take_number_text(json, &text, NULL);
    else
        rc = pl_json_take_string(json, &text, NULL);
    if (rc != 0 || (type == PL_TYPE_NS && pl_number_parse(text, &number, NULL) != 0))
        return false;
    if (type == PL_TYPE_NS)
        pl_builder_set_number(b, &number);
    else
        (type == PL_TYPE_SS ? pl_builder_set_string : pl_builder_set_binary)(b, text);
    return true;
}

bool pl_cell_build_set(struct pl_bytes text, enum pl_type type, struct pl_builder *b)
{
    struct pl_json_reader json;
    bool has_braces;

    text = pl_bytes_trim(text);
    has_braces = skip(&text, "{");
    if (!has_braces && !skip(&text, "["))
        return false;
    pl_json_reader_init(&json, text, b->arena);
    pl_builder_begin_set(b, type);
    for (bool more = true; more;)
        if (!build_set_element(&json, type, b) ||
            pl_json_next(&json, has_braces ? '}' : ']', &more, NULL) != 0)
            return false;
    pl_builder_end(b);
    return pl_json_take_end(&json, NULL) == 0;
}

static enum pl_cell_kind bracket_kind(struct pl_bytes text)
{
    enum pl_cell_kind kind = PL_CELL_BRACKETS;
    struct pl_bytes rest = text, name, value, content;

    while (text.data[0] == '[' ? pl_json_scan_element(&rest, &value)
                               : pl_json_scan_member(&rest, &name, &value)) {
        if (!pl_json_scan_only_member(value, &name, &content) || pl_type_from_name(name) == 0 ||
            strchr("\"[{tf", content.data[0]) == NULL)
            return PL_CELL_TEXT;
        kind = PL_CELL_TYPED;
    }
    return is_word(pl_json_skip_space(rest), text.data[0] == '[' ? "]" : "}") ? kind : PL_CELL_TEXT;
}

static enum pl_cell_kind word_kind(struct pl_bytes text)
{
    static const char missing[][sizeof "NULL"] = { "NA", "NaN", "NULL", "null", "\\N" };
    bool truth;

    if (pl_json_begins_with(text, '[') || pl_json_begins_with(text, '{'))
        return bracket_kind(text);
    for (size_t i = 0; text.len < sizeof missing[0] && i < sizeof missing / sizeof missing[0]; i++)
        if (pl_bytes_equal(text, pl_str(missing[i])))
            return PL_CELL_MISSING;
    return pl_cell_bool(text, &truth) ? PL_CELL_BOOL : pl_cell_date_kind(text);
}

enum pl_cell_kind pl_cell_kind(struct pl_bytes text)
{
    size_t sign, digits;

    text = pl_bytes_trim(text);
    if (text.len == 0 || strchr("0123456789+-.," MINUS, text.data[0]) == NULL)
        return word_kind(text);
    sign = sign_length(text);
    digits = count_digits(text, sign);
    if (digits == 0 || sign + digits < text.len)
        return number_kind(text);
    if (text.data[0] == '+' || digits > PL_NUMBER_DIGITS_MAX || (digits > 1 && text.data[sign] == '0'))
        return PL_CELL_CODE;
    return PL_CELL_INTEGER;
}
