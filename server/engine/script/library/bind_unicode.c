/* SPDX-License-Identifier: MIT */
#include "engine/script/library/bind_unicode.h"

#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_value.h"
#include "model/text/unicode.h"

#include <lauxlib.h>

enum {
    COST_PER_BYTE = 64, /* for the time limit, compared with copying */
    TERMS_MAX = 1000,
    TERM_BYTES_MAX = 60,
};

/* ---- lower case ------------------------------------------------------------------------------------- */

/* Push the first argument as `convert` changes it, in slices so that the time limit holds. */
static void push_converted(lua_State *L,
                           struct pl_bytes (*convert)(struct pl_text_slice *slice, int32_t *points))
{
    struct pl_text_slice slice = { .follows_letter = false };
    struct pl_bytes rest;
    luaL_Buffer out;

    rest.data = luaL_checklstring(L, 1, &rest.len);
    pl_sandbox_charge(L, rest.len);
    luaL_argcheck(L, pl_bytes_is_utf8(rest), 1, "the text is not UTF-8");
    luaL_buffinit(L, &out);
    while (rest.len > 0) {
        int32_t points[PL_SLICE_POINTS_MAX + 1];
        struct pl_bytes converted;

        pl_unicode_cut_slice(&rest, &slice);
        pl_sandbox_charge(L, slice.text.len * COST_PER_BYTE);
        converted = convert(&slice, points);
        luaL_addlstring(&out, converted.data, converted.len);
    }
    luaL_pushresult(&out);
}

int pl_unicode_lower(lua_State *L)
{
    push_converted(L, pl_unicode_lower_slice);
    return 1;
}

int pl_unicode_fold(lua_State *L)
{
    push_converted(L, pl_unicode_caseless_slice);
    return 1;
}

/* ---- words ------------------------------------------------------------------------------------------ */

static bool take_word(lua_State *L, struct pl_bytes *text, bool (*continues)(int32_t first, int32_t c),
                      struct pl_bytes *out)
{
    for (size_t start = 0, end, len; start < text->len; start = end) {
        int32_t first, c;

        end = start + pl_unicode_decode(*text, start, &first);
        if (!pl_unicode_is_letter_or_digit(first))
            continue;
        while ((len = pl_unicode_decode(*text, end, &c)) > 0 && continues(first, c))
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
    while (take_word(L, &text, pl_unicode_continues_word, &word)) {
        lua_pushlstring(L, word.data, word.len);
        lua_rawseti(L, -2, ++count);
    }
    pl_table_mark_list(L, -1);
    return 1;
}

/* ---- terms ------------------------------------------------------------------------------------------ */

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

    push_converted(L, pl_unicode_fold_slice);
    text.data = lua_tolstring(L, -1, &text.len);
    lua_newtable(L);
    lua_newtable(L);
    while (count < TERMS_MAX && take_word(L, &text, pl_unicode_continues_term, &term))
        add_term(L, pl_bytes_shortened(term, TERM_BYTES_MAX), &count);
    pl_table_mark_list(L, -1);
    return 1;
}
