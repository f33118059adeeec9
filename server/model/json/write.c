/* SPDX-License-Identifier: MIT */
#include "model/json/json.h"
#include "model/json/run_avx2.h"

/*
 * JSON straight from stored bytes. Recursion is bounded: nothing is stored that nests
 * deeper than PL_NESTING_MAX.
 */

/* How a character is written between quotes. 0: as it is. 'u': as \u00XX. Else: a backslash and that letter. */
static const char escapes[256] = {
    [0x00 ... 0x07] = 'u', ['\b'] = 'b', ['\t'] = 't',          ['\n'] = 'n', [0x0B] = 'u',
    ['\f'] = 'f',          ['\r'] = 'r', [0x0E ... 0x1F] = 'u', ['"'] = '"',  ['\\'] = '\\',
};

enum { ESCAPE_MAX = 6 };

static size_t put_escape(char *to, unsigned char c)
{
    static const char digits[] = "0123456789ABCDEF";

    to[0] = '\\';
    to[1] = escapes[c];
    if (escapes[c] != 'u')
        return 2;
    to[2] = '0';
    to[3] = '0';
    to[4] = digits[c >> 4];
    to[5] = digits[c & 15];
    return ESCAPE_MAX;
}

/* The text from `p` to `end`. `stop` is the first character that needs an escape. */
static void write_escaped(struct pl_buf *out, const char *p, const char *stop, const char *end)
{
    uint64_t high = 0;
    char *to;

    for (;;) {
        pl_buf_append(out, p, (size_t)(stop - p));
        if (stop == end)
            return;
        to = pl_buf_reserve(out, ESCAPE_MAX);
        if (to == NULL)
            return;
        out->len += put_escape(to, (unsigned char)*stop);
        p = stop + 1;
        stop = pl_json_run(p, end, &high);
    }
}

/* Behind an opening quote that is there already. */
static void finish_escaped(struct pl_buf *out, struct pl_bytes text)
{
    uint64_t high = 0;

    write_escaped(out, text.data, pl_json_run(text.data, text.data + text.len, &high), text.data + text.len);
    pl_buf_append_byte(out, '"');
}

void pl_json_write_string(struct pl_buf *out, struct pl_bytes text)
{
    char *to = pl_buf_reserve(out, text.len + 2);

    if (to == NULL)
        return;
    *to = '"';
    if (text.len > 0 && !pl_json_copy_run(to + 1, text.data, text.len)) {
        out->len++;
        finish_escaped(out, text);
        return;
    }
    to[text.len + 1] = '"'; /* nearly always: nothing to escape */
    out->len += text.len + 2;
}

static void write_text(struct pl_buf *out, const char *text)
{
    pl_buf_append(out, text, strlen(text));
}

/* A number in DynamoDB's dialect is a string, so that no client reads it as a double. */
static void write_number(struct pl_buf *out, enum pl_json_dialect dialect, struct pl_bytes encoded)
{
    char *to = pl_buf_reserve(out, PL_NUMBER_TEXT_MAX + 2);
    bool quoted = dialect == PL_JSON_TYPED;
    size_t len;

    if (to == NULL)
        return;
    len = pl_number_format_encoded(encoded, to + quoted);
    if (quoted)
        to[0] = to[len + 1] = '"';
    out->len += len + 2 * (size_t)quoted;
}

static void write_base64(struct pl_buf *out, struct pl_bytes bytes)
{
    pl_buf_append_byte(out, '"');
    pl_base64_write(out, bytes);
    pl_buf_append_byte(out, '"');
}

/* What stands between a name and its value, and behind that. */
struct frame {
    char between[9], behind[9];
    uint8_t between_len, behind_len;
};

static const struct frame frames[][PL_TYPE_N + 1] = {
    [PL_JSON_PLAIN] = { [PL_TYPE_S] = { "\":\"", "\"", 3, 1 }, [PL_TYPE_N] = { "\":", "", 2, 0 } },
    [PL_JSON_TYPED] = { [PL_TYPE_S] = { "\":{\"S\":\"", "\"}", 8, 2 },
                        [PL_TYPE_N] = { "\":{\"N\":\"", "\"}", 8, 2 } },
};

/* A string or a number with its name, where both lengths take one or two bytes: most of what is stored. */
struct usual_entry {
    struct pl_bytes name, value;
    enum pl_type type;
};

/* False: it is another one, and must be taken with all the checks. */
static inline bool read_usual_entry(const char *at, const char *before_end, struct usual_entry *out)
{
    const uint8_t *p = (const uint8_t *)at, *end = (const uint8_t *)before_end;
    size_t len = *p++;

    if (len >= 0x80 || (size_t)(end - p) < len + 3)
        return false;
    out->name = pl_bytes(p, len);
    p += len;
    out->type = (enum pl_type) * p++;
    len = *p++;
    if (len >= 0x80) {
        len = (len & 0x7F) | (size_t)*p << 7;
        if (*p == 0 || *p++ >= 0x80)
            return false;
    }
    out->value = pl_bytes(p, len);
    return (out->type == PL_TYPE_S || out->type == PL_TYPE_N) && len <= (size_t)(end - p);
}

/* The functions with `has_avx2` are compiled into each caller, for which that argument and the frame are constants. */
#define SPECIALIZED __attribute__((always_inline)) static inline

SPECIALIZED bool copy_text(char *to, struct pl_bytes text, const char *end, bool has_avx2)
{
#if defined(__x86_64__)
    if (has_avx2 && (text.len >= PL_JSON_AVX2_BYTES || end - text.data >= PL_JSON_AVX2_BYTES))
        return pl_json_copy_run_avx2(to, text.data, text.len);
#endif
    (void)has_avx2;
    return pl_json_copy_run_within(to, text.data, text.len, end);
}

SPECIALIZED char *put_text(char *to, const char *text, size_t len)
{
    memcpy(to, text, 8); /* each text of a frame has so many bytes */
    return to + len;
}

/* Write it to `to`, which has room. The end of what was written, or NULL when there is an escape to write. */
SPECIALIZED char *write_usual_entry(char *to, enum pl_json_dialect dialect, char before,
                                    const struct usual_entry *entry, const char *end, bool has_avx2)
{
    const struct frame *string = &frames[dialect][PL_TYPE_S], *number = &frames[dialect][PL_TYPE_N];

    *to++ = before;
    *to++ = '"';
    if (!copy_text(to, entry->name, end, has_avx2))
        return NULL;
    to += entry->name.len;
    if (entry->type == PL_TYPE_N) {
        to = put_text(to, number->between, number->between_len);
        return put_text(to + pl_number_format_encoded(entry->value, to), number->behind, number->behind_len);
    }
    to = put_text(to, string->between, string->between_len);
    if (!copy_text(to, entry->value, end, has_avx2))
        return NULL;
    return put_text(to + entry->value.len, string->behind, string->behind_len);
}

/* Write entries from the front of `*entries` as long as they are usual ones, and step over them. */
SPECIALIZED char write_usual_entries(struct pl_buf *out, enum pl_json_dialect dialect, char before,
                                     struct pl_bytes *entries, bool has_avx2)
{
    enum {
        AROUND = 2 + sizeof(struct frame) + PL_NUMBER_TEXT_MAX
    }; /* a short copy writes less than that too much */
    const char *at = entries->data, *end = at + entries->len;
    struct usual_entry entry;

    while (at < end && read_usual_entry(at, end, &entry)) {
        const char *next = entry.value.data + entry.value.len;
        char *to = pl_buf_reserve(out, (size_t)(next - at) + AROUND);

        if (to == NULL || (to = write_usual_entry(to, dialect, before, &entry, end, has_avx2)) == NULL)
            break;
        at = next;
        before = ',';
        out->len = (size_t)(to - out->data);
    }
    *entries = pl_bytes(at, (size_t)(end - at));
    return before;
}

/* Returns the entries after the first. */
static struct pl_bytes write_any_entry(struct pl_buf *out, enum pl_json_dialect dialect, char before,
                                       struct pl_bytes entries)
{
    struct pl_bytes name;
    struct pl_value value;

    if (!pl_attribute_take(&entries, &name, &value))
        return entries;
    pl_buf_append_byte(out, (uint8_t)before);
    pl_json_write_string(out, name);
    pl_buf_append_byte(out, ':');
    pl_json_write_value(out, dialect, value);
    return entries;
}

SPECIALIZED void write_all_entries(struct pl_buf *out, enum pl_json_dialect dialect, struct pl_bytes entries,
                                   bool has_avx2)
{
    char before = '{';

    if (entries.len == 0)
        pl_buf_append_byte(out, '{');
    while (entries.len > 0) {
        before = write_usual_entries(out, dialect, before, &entries, has_avx2);
        if (entries.len > 0) {
            entries = write_any_entry(out, dialect, before, entries);
            before = ',';
        }
    }
    pl_buf_append_byte(out, '}');
}

static void write_entries(struct pl_buf *out, enum pl_json_dialect dialect, struct pl_bytes entries)
{
    write_all_entries(out, dialect, entries, false);
}

#if defined(__x86_64__)
__attribute__((target("avx2"))) static void
write_entries_avx2(struct pl_buf *out, enum pl_json_dialect dialect, struct pl_bytes entries)
{
    if (dialect == PL_JSON_PLAIN)
        write_all_entries(out, PL_JSON_PLAIN, entries, true);
    else
        write_all_entries(out, PL_JSON_TYPED, entries, true);
}
#endif

static void write_list(struct pl_buf *out, enum pl_json_dialect dialect, struct pl_bytes elements)
{
    struct pl_value value;
    char before = '[';

    if (elements.len == 0)
        pl_buf_append_byte(out, '[');
    while (pl_value_take(&elements, &value)) {
        pl_buf_append_byte(out, (uint8_t)before);
        pl_json_write_value(out, dialect, value);
        before = ',';
    }
    pl_buf_append_byte(out, ']');
}

static void write_element(struct pl_buf *out, enum pl_json_dialect dialect, enum pl_type set,
                          struct pl_bytes element)
{
    if (set == PL_TYPE_SS) {
        pl_json_write_string(out, element);
    } else if (set == PL_TYPE_NS) {
        write_number(out, dialect, element);
    } else if (dialect == PL_JSON_TYPED) {
        write_base64(out, element);
    } else {
        write_text(out, "{\"$binary\":");
        write_base64(out, element);
        pl_buf_append_byte(out, '}');
    }
}

static void write_set(struct pl_buf *out, enum pl_json_dialect dialect, struct pl_value set)
{
    struct pl_bytes elements = set.payload, element;
    char before = '[';

    while (pl_element_take(&elements, &element)) {
        pl_buf_append_byte(out, (uint8_t)before);
        write_element(out, dialect, set.type, element);
        before = ',';
    }
    pl_buf_append_byte(out, ']');
}

/* Would the plain reader take the map for a marker? */
static bool looks_like_marker(struct pl_bytes entries)
{
    struct pl_bytes name;
    struct pl_value value;

    return pl_attribute_take(&entries, &name, &value) && name.len > 0 && name.data[0] == '$' &&
           entries.len == 0;
}

/* The member in which a value is wrapped, as in {"N":...} or {"$set":...}. NULL: it is not wrapped. */
static const char *wrapper_of(enum pl_json_dialect dialect, struct pl_value value)
{
    if (dialect == PL_JSON_TYPED)
        return pl_type_name(value.type);
    switch (value.type) {
    case PL_TYPE_B:
        return "$binary";
    case PL_TYPE_M:
        return looks_like_marker(value.payload) ? "$map" : NULL;
    case PL_TYPE_SS:
    case PL_TYPE_NS:
    case PL_TYPE_BS:
        return "$set";
    default:
        return NULL;
    }
}

static void write_inside(struct pl_buf *out, enum pl_json_dialect dialect, struct pl_value value)
{
    switch (value.type) {
    case PL_TYPE_S:
        pl_json_write_string(out, value.payload);
        break;
    case PL_TYPE_N:
        write_number(out, dialect, value.payload);
        break;
    case PL_TYPE_B:
        write_base64(out, value.payload);
        break;
    case PL_TYPE_BOOL:
        write_text(out, pl_value_bool(value) ? "true" : "false");
        break;
    case PL_TYPE_NULL:
        write_text(out, dialect == PL_JSON_TYPED ? "true" : "null");
        break;
    case PL_TYPE_L:
        write_list(out, dialect, value.payload);
        break;
    case PL_TYPE_M:
        write_entries(out, dialect, value.payload);
        break;
    case PL_TYPE_SS:
    case PL_TYPE_NS:
    case PL_TYPE_BS:
        write_set(out, dialect, value);
        break;
    }
}

void pl_json_write_value(struct pl_buf *out, enum pl_json_dialect dialect, struct pl_value value)
{
    const char *wrapper = wrapper_of(dialect, value);

    if (wrapper == NULL) {
        write_inside(out, dialect, value);
        return;
    }
    write_text(out, "{\"");
    write_text(out, wrapper);
    write_text(out, "\":");
    write_inside(out, dialect, value);
    pl_buf_append_byte(out, '}');
}

void pl_json_write_item(struct pl_buf *out, enum pl_json_dialect dialect, struct pl_item item)
{
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx2")) {
        write_entries_avx2(out, dialect, item.bytes);
        return;
    }
#endif
    write_entries(out, dialect, item.bytes);
}
