/* SPDX-License-Identifier: MIT */
#include "engine/script/library/bind_unicode.h"

#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_value.h"

#include <lauxlib.h>
#include <utf8proc.h>

enum {
    SLICE_BYTES = 256,
    SLICE_BYTES_MAX = 512,            /* utf8proc takes quadratic time to order a run of combining marks */
    POINTS_MAX = 7 * SLICE_BYTES_MAX, /* a character decomposes into at most 6 code points for each byte */
    SEPARATED_BYTES_MAX = 2 * (SLICE_BYTES_MAX + 4), /* with a space after each character */
    COST_PER_BYTE = 64,                              /* for the time limit, compared with copying */
    CAPITAL_SIGMA = 0x3A3,
    FINAL_SIGMA = 0x3C2,
    TERMS_MAX = 1000,
    TERM_BYTES_MAX = 60,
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

/* Push the first argument as `add` converts it. */
static void push_converted(lua_State *L, void (*add)(luaL_Buffer *out, struct slice *slice))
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
        add(&out, &slice);
    }
    luaL_pushresult(&out);
}

int pl_unicode_lower(lua_State *L)
{
    push_converted(L, add_lowered);
    return 1;
}

/* ---- words ------------------------------------------------------------------------------------------ */

static bool continues_word(int32_t first, int32_t c)
{
    return (is_letter_or_digit(c) && !stands_alone(first) && !stands_alone(c)) || is_attached(c);
}

static bool take_word(lua_State *L, struct pl_bytes *text, bool (*continues)(int32_t first, int32_t c),
                      struct pl_bytes *out)
{
    for (size_t start = 0, end, len; start < text->len; start = end) {
        int32_t first, c;

        end = start + decode(*text, start, &first);
        if (!is_letter_or_digit(first))
            continue;
        while ((len = decode(*text, end, &c)) > 0 && continues(first, c))
            end += len;
        pl_sandbox_charge(L, (end - start) * COST_PER_BYTE);
        *out = pl_bytes(text->data + start, end - start);
        *text = pl_bytes(text->data + end, text->len - end);
        return true;
    }
    return false;
}

int pl_unicode_words(lua_State *L)
{
    struct pl_bytes text, word;
    lua_Integer count = 0;

    pl_unicode_lower(L);
    text.data = lua_tolstring(L, -1, &text.len);
    lua_newtable(L);
    while (take_word(L, &text, continues_word, &word)) {
        lua_pushlstring(L, word.data, word.len);
        lua_rawseti(L, -2, ++count);
    }
    pl_table_mark_list(L, -1);
    return 1;
}

/* ---- terms ------------------------------------------------------------------------------------------ */

enum { LATIN = 0, GREEK = 0x370, HANGUL = 0x1100, KATAKANA = 0x30A0 };

/* utf8proc does not know scripts, so the first code point of a script's main block stands for it. ASCII digits count as Latin. */
static int32_t script_of(int32_t c)
{
    static const int32_t starts[] = { LATIN,  GREEK,  0x400,  0x530,  0x590,    0x600,  0x900,    0x980,
                                      0xA00,  0xA80,  0xB00,  0xB80,  0xC00,    0xC80,  0xD00,    0xD80,
                                      0xE00,  0xE80,  0xF00,  0x1000, 0x10A0,   HANGUL, 0x1200,   0x13A0,
                                      0x1400, 0x1780, 0x1800, 0x3000, KATAKANA, 0x3100, INT32_MAX };
    const int32_t *start = starts;

    if ((c >= 0x1D00 && c <= 0x1EFF) || (c >= 0x2C60 && c <= 0x2C7F) || (c >= 0xA720 && c <= 0xA7FF))
        return LATIN;
    if (c >= 0xAC00 && c <= 0xD7FF)
        return HANGUL;
    if (c >= 0x31F0 && c <= 0x31FF)
        return KATAKANA;
    while (start[1] <= c)
        start++;
    return *start;
}

/* Unicode does not decompose these letters, but people type them without their strokes too. */
static int32_t plain_letter(int32_t c)
{
    static const int32_t pairs[][2] = { { U'ø', 'o' }, { U'đ', 'd' }, { U'ħ', 'h' },
                                        { U'ı', 'i' }, { U'ł', 'l' }, { U'ŧ', 't' } };

    for (size_t i = 0; i < sizeof pairs / sizeof *pairs && c >= pairs[i][0]; i++)
        if (c == pairs[i][0])
            return pairs[i][1];
    return c;
}

/* NFKC turns some symbols into letters, which must not become a part of the word beside them. */
enum sign {
    NO_SIGN,
    ENCLOSED,     /* one letter, such as Ⓐ. Several in a row make a word */
    ABBREVIATION, /* several letters, such as № or ㎏, which make a word of their own */
    TRADEMARK,    /* raised letters, such as ™, which make no word, as ® does not */
};

static enum sign sign_of(int32_t c)
{
    int32_t first;

    if (c < 0x80 || !has_category(c, UTF8PROC_CATEGORY_SM, UTF8PROC_CATEGORY_SO) ||
        utf8proc_get_property(c)->decomp_type == 0)
        return NO_SIGN;
    if (utf8proc_decompose_char(c, &first, 1, UTF8PROC_DECOMPOSE | UTF8PROC_COMPAT, NULL) == 1)
        return ENCLOSED;
    return utf8proc_get_property(c)->decomp_type == UTF8PROC_DECOMP_TYPE_SUPER ? TRADEMARK : ABBREVIATION;
}

/* Copy the slice to `out`, with a space wherever a sign ends a word. The result is a view of `out`. */
static struct pl_bytes separate_signs(const struct slice *slice, char out[SEPARATED_BYTES_MAX])
{
    size_t len = 0, step;
    enum sign last = NO_SIGN;
    int32_t c;

    for (size_t at = 0; at <= slice->text.len; at += step) {
        enum sign sign;

        step = decode(slice->text, at, &c);
        sign = sign_of(step > 0 ? c : slice->next);
        if (at > 0 && (sign != last || sign > ENCLOSED) && !is_attached(c))
            out[len++] = ' ';
        if (step == 0)
            break;
        if (sign != TRADEMARK) {
            memcpy(out + len, slice->text.data + at, step);
            len += step;
        }
        last = at > 0 && is_attached(c) ? last : sign;
    }
    return pl_bytes(out, len);
}

/* Here `follows_letter` means a Latin or Greek one. In other scripts, marks are vowels or make other letters. */
static void add_folded(luaL_Buffer *out, struct slice *slice)
{
    const utf8proc_option_t composed = UTF8PROC_STABLE | UTF8PROC_COMPOSE;
    int32_t points[POINTS_MAX + 1];
    char separated[SEPARATED_BYTES_MAX];
    struct pl_bytes text = separate_signs(slice, separated);
    utf8proc_ssize_t kept = 0;
    utf8proc_ssize_t count =
        utf8proc_decompose((const uint8_t *)text.data, (utf8proc_ssize_t)text.len, points, POINTS_MAX,
                           composed | UTF8PROC_COMPAT | UTF8PROC_CASEFOLD | UTF8PROC_IGNORE);

    PL_ASSERT(count >= 0 && count <= POINTS_MAX);
    for (utf8proc_ssize_t i = 0; i < count; i++) {
        if (!has_category(points[i], UTF8PROC_CATEGORY_MN, UTF8PROC_CATEGORY_ME))
            slice->follows_letter = script_of(points[i]) <= GREEK;
        else if (slice->follows_letter)
            continue;
        points[kept++] = plain_letter(points[i]);
    }
    luaL_addlstring(out, (const char *)points, (size_t)utf8proc_reencode(points, kept, composed));
}

/* The modifier letters, such as the apostrophe of Ukrainian, are used in several scripts. */
static bool continues_term(int32_t first, int32_t c)
{
    return continues_word(first, c) &&
           (script_of(c) == script_of(first) || is_attached(c) || (c >= 0x2B0 && c <= 0x2FF));
}

/* The stack ends with the set of the terms so far, and their list. */
static void add_term(lua_State *L, struct pl_bytes term, lua_Integer *count)
{
    lua_pushlstring(L, term.data, term.len);
    lua_pushvalue(L, -1);
    if (lua_rawget(L, -4) == LUA_TNIL) {
        lua_pushvalue(L, -2);
        lua_pushboolean(L, true);
        lua_rawset(L, -6);
        lua_pushvalue(L, -2);
        lua_rawseti(L, -4, ++*count);
    }
    lua_pop(L, 2);
}

int pl_unicode_terms(lua_State *L)
{
    struct pl_bytes text, term;
    lua_Integer count = 0;

    push_converted(L, add_folded);
    text.data = lua_tolstring(L, -1, &text.len);
    lua_newtable(L);
    lua_newtable(L);
    while (count < TERMS_MAX && take_word(L, &text, continues_term, &term))
        add_term(L, pl_bytes_shortened(term, TERM_BYTES_MAX), &count);
    pl_table_mark_list(L, -1);
    return 1;
}
