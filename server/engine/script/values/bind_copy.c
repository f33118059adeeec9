/* SPDX-License-Identifier: MIT */
#include "engine/script/values/bind_copy.h"

#include "engine/script/sandbox/globals.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_item.h"
#include "engine/script/values/bind_stored.h"

#include <lauxlib.h>

/* Stack indexes. COPIES maps each original to its copy, and is also the list of the originals that were found. */
enum { COPIES = 2, RESULT, ORIGINAL, COPY };
enum { ENTRY_CHARGE_BYTES = 64 };

/* Replace the value on top by its copy. That of a table is still empty. */
static void replace_by_copy(lua_State *L, lua_Integer *found)
{
    const struct pl_item_view *view = pl_item_view_test(L, -1);

    if (view != NULL) {
        luaL_argcheck(L, !pl_item_view_is_over(view), 1, "item used after its function returned");
        pl_item_view_push_copy(L, view);
        lua_remove(L, -2);
    } else if (lua_istable(L, -1)) {
        lua_pushvalue(L, -1);
        if (lua_rawget(L, COPIES) == LUA_TNIL) {
            lua_pop(L, 1);
            lua_newtable(L);
            lua_pushvalue(L, -2);
            lua_pushvalue(L, -2);
            lua_rawset(L, COPIES);
            lua_pushvalue(L, -2);
            lua_rawseti(L, COPIES, ++*found);
        }
        lua_remove(L, -2);
    }
}

int pl_copy(lua_State *L)
{
    lua_Integer found = 0;

    luaL_checkany(L, 1);
    lua_settop(L, 1);
    if (lua_istable(L, 1))
        lua_newtable(L);
    lua_pushvalue(L, 1);
    replace_by_copy(L, &found);
    for (lua_Integer i = 1; i <= found; i++) {
        lua_rawgeti(L, COPIES, i);
        pl_globals_reveal(L, ORIGINAL);
        lua_pushvalue(L, ORIGINAL);
        lua_rawget(L, COPIES);
        for (lua_pushnil(L); lua_next(L, ORIGINAL) != 0;) {
            pl_sandbox_charge(L, ENTRY_CHARGE_BYTES);
            replace_by_copy(L, &found);
            lua_pushvalue(L, -2);
            lua_insert(L, -2);
            lua_rawset(L, COPY);
        }
        if (lua_getmetatable(L, ORIGINAL)) {
            lua_setmetatable(L, COPY);
            pl_stored_pass_on(L, ORIGINAL, COPY);
        }
        lua_settop(L, RESULT);
    }
    return 1;
}

void pl_copy_if_view(lua_State *L, int index)
{
    const struct pl_item_view *view = pl_item_view_test(L, index);

    if (view == NULL)
        return;
    if (pl_item_view_is_over(view))
        luaL_error(L, "item used after its function returned");
    index = lua_absindex(L, index);
    lua_pushcfunction(L, pl_copy);
    lua_pushvalue(L, index);
    lua_call(L, 1, 1);
    lua_replace(L, index);
}
