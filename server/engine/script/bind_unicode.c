/* SPDX-License-Identifier: MIT */
#include "engine/script/bind_unicode.h"

#include "engine/script/bind_value.h"
#include "engine/script/sandbox.h"

#include <lauxlib.h>
#include <utf8proc.h>

enum {
    SLICE_BYTES = 256,
    SLICE_BYTES_MAX = 512,            /* utf8proc takes quadratic time to order a run of combining marks */
    POINTS_MAX = 4 * SLICE_BYTES_MAX, /* a character decomposes into at most 3 code points for each 2 bytes */
    COST_PER_BYTE = 64,               /* for the time limit, compared with copying */
    CAPITAL_SIGMA = 0x3A3,
    FINAL_SIGMA = 0x3C2,
};

/* ---- characters ------------------------------------------------------------------------------------- */

/* The character at byte `at` of valid UTF-8, or 0 at its end. Returns its length in bytes. */
static size_t decode(struct pl_bytes text, size_t at, int32_t *out)
{
    *out = 0;
    if (at == text.len)
        return 0;
    return (size_t)utf8proc_iterate((const uint8_t *)text.data + at, (utf8proc_ssize_t)(text.len - at), out);
}

static bool has_category(int32_t c, utf8proc_category_t first, utf8proc_category_t last)
{
    utf8proc_category_t category = utf8proc_category(c);

    return category >= first && category <= last;
}

static bool has_case(int32_t c)
{
    return has_category(c, UTF8PROC_CATEGORY_LU, UTF8PROC_CATEGORY_LT);
}

/* Combining marks, and the vowels and final consonants of Hangul, belong to the character before them. */
static bool is_attached(int32_t c)
{
    return has_category(c, UTF8PROC_CATEGORY_MN, UTF8PROC_CATEGORY_ME) || (c >= 0x1160 && c <= 0x11FF);
}

static bool is_letter_or_digit(int32_t c)
{
    return has_category(c, UTF8PROC_CATEGORY_LU, UTF8PROC_CATEGORY_LO) ||
           has_category(c, UTF8PROC_CATEGORY_ND, UTF8PROC_CATEGORY_NO);
}

/* Hiragana and Han characters are written without spaces, and only a dictionary could group them. */
static bool stands_alone(int32_t c)
{
    return (c >= 0x3040 && c <= 0x309F) || (c >= 0x3400 && c <= 0x9FFF) || (c >= 0xF900 && c <= 0xFAFF) ||
           (c >= 0x20000 && c <= 0x3FFFF);
}

/* ---- lower case ------------------------------------------------------------------------------------- */

/* A part of the text that is converted at once, so that nothing is allocated and the time limit holds. */
struct slice {
    struct pl_bytes text;
    bool follows_letter;
    int32_t next; /* the character after it */
};

static void cut_slice(struct pl_bytes *rest, struct slice *slice)
{
    size_t at = 0, len;

    while ((len = decode(*rest, at, &slice->next)) > 0 &&
           at < (at >= SLICE_BYTES && is_attached(slice->next) ? SLICE_BYTES_MAX : SLICE_BYTES))
        at += len;
    slice->text = pl_bytes(rest->data, at);
    *rest = pl_bytes(rest->data + at, rest->len - at);
}

static void add_lowered(luaL_Buffer *out, struct slice *slice)
{
    const utf8proc_option_t composed = UTF8PROC_STABLE | UTF8PROC_COMPOSE;
    int32_t points[POINTS_MAX + 1];
    utf8proc_ssize_t count = utf8proc_decompose(
        (const uint8_t *)slice->text.data, (utf8proc_ssize_t)slice->text.len, points, POINTS_MAX, composed);

    PL_ASSERT(count > 0 && count <= POINTS_MAX);
    points[count] = slice->next;
    for (utf8proc_ssize_t i = 0; i < count; i++) {
        int32_t c = points[i];

        points[i] = c == CAPITAL_SIGMA && slice->follows_letter && !has_case(points[i + 1])
                        ? FINAL_SIGMA
                        : utf8proc_tolower(c);
        slice->follows_letter = has_case(c) || (slice->follows_letter && is_attached(c));
    }
    luaL_addlstring(out, (const char *)points, (size_t)utf8proc_reencode(points, count, composed));
}

int pl_unicode_lower(lua_State *L)
{
    struct slice slice = { .follows_letter = false };
    struct pl_bytes rest;
    luaL_Buffer out;

    rest.data = luaL_checklstring(L, 1, &rest.len);
    pl_sandbox_charge(L, rest.len);
    luaL_argcheck(L, pl_bytes_is_utf8(rest), 1, "the text is not UTF-8");
    luaL_buffinit(L, &out);
    while (rest.len > 0) {
        cut_slice(&rest, &slice);
        pl_sandbox_charge(L, slice.text.len * COST_PER_BYTE);
        add_lowered(&out, &slice);
    }
    luaL_pushresult(&out);
    return 1;
}

/* ---- words ------------------------------------------------------------------------------------------ */

static bool continues_word(int32_t first, int32_t c)
{
    return (is_letter_or_digit(c) && !stands_alone(first) && !stands_alone(c)) || is_attached(c);
}

int pl_unicode_words(lua_State *L)
{
    struct pl_bytes text;
    lua_Integer count = 0;

    pl_unicode_lower(L);
    text.data = lua_tolstring(L, -1, &text.len);
    lua_newtable(L);
    for (size_t start = 0, end, len; start < text.len; start = end) {
        int32_t first, c;

        end = start + decode(text, start, &first);
        if (!is_letter_or_digit(first))
            continue;
        while ((len = decode(text, end, &c)) > 0 && continues_word(first, c))
            end += len;
        pl_sandbox_charge(L, (end - start) * COST_PER_BYTE);
        lua_pushlstring(L, text.data + start, end - start);
        lua_rawseti(L, -2, ++count);
    }
    pl_table_mark_list(L, -1);
    return 1;
}
