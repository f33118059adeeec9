/* SPDX-License-Identifier: MIT */
#include "engine/script/values/bind_rows.h"

#include "engine/script/values/bind_stored.h"
#include "engine/script/values/bind_value.h"
#include "model/rows.h"

#include <lauxlib.h>

/*
 * Lua hashes and looks up every short string that it is given, which is much of the cost of a row. Rows of one page
 * mostly have the same names, and some of the same values, such as the partition key. So the strings of the previous
 * row stay on the stack, and are used again.
 */
enum { COLUMNS_MAX = 24, SLOTS = 2 * COLUMNS_MAX, SHORT_BYTES_MAX = 40 };

struct page {
    int list;                     /* the stack's slots follow it */
    struct pl_bytes known[SLOTS]; /* what is in each: the name, and then the string, of each column */
};

/* These texts are too short for memcmp() to pay, and those that differ usually do so at their end. */
static bool is_same(struct pl_bytes a, struct pl_bytes b)
{
    size_t left = a.len;

    if (a.len != b.len || b.data == NULL)
        return false;
    while (left > 0 && a.data[left - 1] == b.data[left - 1])
        left--;
    return left == 0;
}

static inline void push_string(lua_State *L, struct page *page, int slot, struct pl_bytes text)
{
    struct pl_bytes *known = &page->known[slot];

    if (is_same(text, *known)) {
        lua_pushvalue(L, page->list + 1 + slot);
        return;
    }
    lua_pushlstring(L, text.data, text.len);
    lua_copy(L, -1, page->list + 1 + slot);
    *known = text;
}

/* True for a null. */
static bool push_value(lua_State *L, struct page *page, int slot, struct pl_value value)
{
    int64_t integer;

    if (value.type == PL_TYPE_S && value.payload.len <= SHORT_BYTES_MAX)
        push_string(L, page, slot, value.payload);
    else if (value.type == PL_TYPE_S)
        lua_pushlstring(L, value.payload.data, value.payload.len);
    else if (value.type == PL_TYPE_N && pl_number_decode_natural(value.payload, &integer))
        lua_pushinteger(L, integer);
    else
        pl_value_push_copy(L, value);
    return value.type == PL_TYPE_NULL;
}

/* False if the row certainly has no null. */
static bool push_row(lua_State *L, struct page *page, struct pl_item item)
{
    struct pl_bytes rest = item.bytes, names[COLUMNS_MAX];
    struct pl_value values[COLUMNS_MAX];
    bool has_null = false;
    int count = 0;

    while (count < COLUMNS_MAX && pl_attribute_take(&rest, &names[count], &values[count]))
        count++;
    if (rest.len > 0) {
        pl_item_push_copy(L, item);
        return true;
    }
    lua_createtable(L, 0, count);
    for (int i = 0; i < count; i++) {
        push_string(L, page, 2 * i, names[i]);
        has_null |= push_value(L, page, 2 * i + 1, values[i]);
        lua_rawset(L, -3);
    }
    return has_null;
}

void pl_rows_push_copy(lua_State *L, const struct pl_table *table, bool hides_all, struct pl_bytes rows,
                       uint32_t count)
{
    struct page page = { .list = lua_gettop(L) + 1 };
    lua_Integer place = 0;
    struct pl_item item;
    uint32_t child;

    luaL_checkstack(L, SLOTS + LUA_MINSTACK, NULL);
    lua_createtable(L, (int)count, 0);
    lua_settop(L, page.list + SLOTS);
    while (pl_rows_take(&rows, &child, &item)) {
        if (push_row(L, &page, item))
            pl_stored_hide_nulls(L, table, item, hides_all);
        lua_rawseti(L, page.list, ++place);
    }
    lua_settop(L, page.list);
}
