/* SPDX-License-Identifier: MIT */
#include "script/bind_rows.h"

#include "model/rows.h"
#include "script/bind_value.h"

#include <lauxlib.h>

/*
 * Lua hashes and looks up every short string that it is given, which is much of the cost of a row. Rows of one page
 * mostly have the same names, and some of the same values, such as the partition key. So the strings of the previous
 * row stay on the stack, and are used again.
 */
enum { COLUMNS_MAX = 24, SLOTS = 2 * COLUMNS_MAX };

struct page {
    int list;                     /* the stack's slots follow it */
    struct pl_bytes known[SLOTS]; /* what is in each: the name, and then the string, of each column */
};

static void push_string(lua_State *L, struct page *page, int slot, struct pl_bytes text)
{
    struct pl_bytes *known = &page->known[slot];

    /* Texts that differ usually do so at their end. */
    if (text.len > 0 && text.len == known->len && text.data[text.len - 1] == known->data[text.len - 1] &&
        memcmp(text.data, known->data, text.len) == 0) {
        lua_pushvalue(L, page->list + 1 + slot);
        return;
    }
    lua_pushlstring(L, text.data, text.len);
    lua_copy(L, -1, page->list + 1 + slot);
    *known = text;
}

static void push_row(lua_State *L, struct page *page, struct pl_item item)
{
    struct pl_bytes rest = item.bytes, names[COLUMNS_MAX];
    struct pl_value values[COLUMNS_MAX];
    int count = 0;

    while (count < COLUMNS_MAX && pl_attribute_take(&rest, &names[count], &values[count]))
        count++;
    if (rest.len > 0) {
        pl_item_push_copy(L, item);
        return;
    }
    lua_createtable(L, 0, count);
    for (int i = 0; i < count; i++) {
        push_string(L, page, 2 * i, names[i]);
        if (values[i].type == PL_TYPE_S)
            push_string(L, page, 2 * i + 1, values[i].payload);
        else
            pl_value_push_copy(L, values[i]);
        lua_rawset(L, -3);
    }
}

void pl_rows_push_copy(lua_State *L, struct pl_bytes rows, uint32_t count)
{
    struct page page = { .list = lua_gettop(L) + 1 };
    lua_Integer place = 0;
    struct pl_item item;
    uint32_t child;

    luaL_checkstack(L, SLOTS + LUA_MINSTACK, NULL);
    lua_createtable(L, (int)count, 0);
    lua_settop(L, page.list + SLOTS);
    while (pl_rows_take(&rows, &child, &item)) {
        push_row(L, &page, item);
        lua_rawseti(L, page.list, ++place);
    }
    lua_settop(L, page.list);
}
