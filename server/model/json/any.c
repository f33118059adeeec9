/* SPDX-License-Identifier: MIT */
#include "model/json/any.h"

#include "model/json/value.h"

#include <stdlib.h>

enum { ESCAPE_BYTES = 6 }; /* of \uXXXX */

enum half { NO_SURROGATE, HIGH_SURROGATE, LOW_SURROGATE };

static bool is_among(char c, const char *characters)
{
    return c != '\0' && strchr(characters, c) != NULL;
}

static enum half half_at(const struct pl_buf *text, size_t at)
{
    static const char hex[] = "0123456789abcdefABCDEF";
    const char *p = text->data + at;

    if (text->len - at < ESCAPE_BYTES || p[0] != '\\' || p[1] != 'u' || !is_among(p[2], "dD") ||
        !is_among(p[4], hex) || !is_among(p[5], hex))
        return NO_SURROGATE;
    if (is_among(p[3], "89abAB"))
        return HIGH_SURROGATE;
    return is_among(p[3], "cdefCDEF") ? LOW_SURROGATE : NO_SURROGATE;
}

/* Valid JSON has a backslash only in a string, so this need not know where the strings are. */
static void replace_lone_surrogates(struct pl_buf *text)
{
    for (size_t at = 0; at < text->len;) {
        enum half half = half_at(text, at);

        if (half == HIGH_SURROGATE && half_at(text, at + ESCAPE_BYTES) == LOW_SURROGATE)
            at += (size_t)2 * ESCAPE_BYTES;
        else if (half != NO_SURROGATE)
            memcpy(text->data + at, "\\ufffd", ESCAPE_BYTES);
        else
            at += text->data[at] == '\\' ? 2 : 1;
    }
}

int pl_json_any_prepare(struct pl_buf *text)
{
    struct pl_json_reader r;
    struct pl_bytes value;
    int rc;

    replace_lone_surrogates(text);
    pl_json_reader_init(&r, pl_buf_view(text), NULL);
    rc = pl_json_any_take(&r, &value);
    return rc != 0 ? rc : pl_json_take_end(&r, NULL);
}

/* Each level takes a byte of the text. */
static int skip_deepest(struct pl_json_reader *r)
{
    size_t depth_max = (size_t)(r->end - r->at) + 1;
    char *owed = malloc(depth_max);
    int rc = owed == NULL ? PL_ENOMEM : pl_json_skip_within(r, owed, depth_max, NULL);

    free(owed);
    return rc;
}

int pl_json_any_take(struct pl_json_reader *r, struct pl_bytes *out)
{
    const char *start;
    int rc;

    pl_json_peek(r);
    start = r->at;
    rc = pl_json_skip(r, NULL);
    if (rc != 0) {
        r->at = start;
        rc = skip_deepest(r);
    }
    if (rc == 0)
        *out = pl_bytes(start, (size_t)(r->at - start));
    return rc;
}

int pl_json_any_find(struct pl_bytes value, const char *name, struct pl_arena *arena, struct pl_bytes *out)
{
    struct pl_json_reader r;
    struct pl_bytes found, member = { 0 };
    bool more = false;
    int rc = 0;

    pl_json_reader_init(&r, value, arena);
    if (pl_json_peek(&r) == PL_JSON_OBJECT)
        rc = pl_json_enter_object(&r, &more, NULL);
    while (rc == 0 && more) {
        rc = pl_json_take_name(&r, &found, NULL);
        if (rc == 0)
            rc = pl_json_any_take(&r, &member);
        if (rc != 0 || pl_bytes_equal(found, pl_str(name)))
            break;
        rc = pl_json_next(&r, '}', &more, NULL);
    }
    if (rc == 0)
        *out = more ? member : pl_str("");
    return rc;
}

int pl_json_any_read_string(struct pl_bytes value, struct pl_arena *arena, struct pl_bytes *out)
{
    struct pl_json_reader r;

    pl_json_reader_init(&r, value, arena);
    return pl_json_peek(&r) == PL_JSON_STRING ? pl_json_take_string(&r, out, NULL) : 0;
}
