/* SPDX-License-Identifier: MIT */
#include "engine/script/sandbox/bind_metatable.h"

#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/modules/source.h"
#include "engine/script/sandbox/globals.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_item.h"
#include "engine/script/values/bind_record.h"
#include "engine/script/values/bind_stored.h"
#include "engine/script/values/bind_value.h"

#include <lauxlib.h>

#define GC_WARNING   "__gc has no effect in a module: the function is never called"
#define MODE_WARNING "__mode has no effect in a module: a weak table keeps its entries"

/* The first upvalue of both functions is a struct answers. The others, of setmetatable, save the search for these strings. */
enum { ANSWERS = 1 };
enum field_name { GC_NAME = ANSWERS + 1, MODE_NAME, CALL_NAME };

/*
 * Lua's usual deep copy ends with setmetatable(copy, getmetatable(original)). But getmetatable hides our marks: it gives nil for a
 * list, and false for a set. Giving those to a table without a metatable has no other use, and so it passes the mark on.
 *
 * Penlight asks for a table's metatable before it copies the children, and sets it afterwards. So the answers form a stack.
 */
struct answers {
    uint64_t call; /* of the sandbox, in which they were given */
    uint64_t
        list_bits; /* a bit for each nil that setmetatable has not yet got, the newest lowest: 1 for a list */
    bool is_nil_last; /* the newest of those is the last answer of all */
    bool is_false_of_set;
};

enum { CALL_STEPS_MAX = 100 };

static bool seems_plain(lua_State *L, int index)
{
    return pl_record_is_guarded(L, index) || pl_table_is_list_or_map(L, index);
}

static struct answers *answers_of_call(lua_State *L)
{
    struct answers *answers = lua_touserdata(L, lua_upvalueindex(ANSWERS));
    uint64_t call = pl_sandbox_loan(pl_sandbox_of(L))->call;

    if (answers->call != call)
        *answers = (struct answers){ .call = call };
    return answers;
}

/* An empty table has no children, so only the last answer can be meant for it. */
static void pass_on_list_mark(lua_State *L)
{
    struct answers *answers = answers_of_call(L);

    lua_pushnil(L);
    if ((answers->list_bits & 1) != 0 && (lua_next(L, 1) == 0 ? answers->is_nil_last : lua_isinteger(L, -2)))
        pl_table_mark_list_if_empty(L, 1);
    answers->list_bits >>= 1;
    answers->is_nil_last = false;
}

static bool is_false(lua_State *L, int index)
{
    return lua_isboolean(L, index) && !lua_toboolean(L, index);
}

static int push_field(lua_State *L, int metatable, enum field_name name)
{
    lua_pushvalue(L, lua_upvalueindex((int)name));
    return lua_rawget(L, metatable);
}

/* Whether the new metatable would make a cycle. Lua follows __call from table to table, and runs no hook meanwhile. */
static bool would_call_itself(lua_State *L)
{
    int metatable = 2;

    for (int i = 0; i < CALL_STEPS_MAX && push_field(L, metatable, CALL_NAME) == LUA_TTABLE; i++) {
        if (lua_rawequal(L, -1, 1))
            return true;
        if (!lua_getmetatable(L, -1))
            break;
        metatable = 3;
        lua_replace(L, metatable);
        lua_settop(L, metatable);
    }
    return false;
}

static void check_fields(lua_State *L)
{
    pl_globals_reveal(L, 2);
    if (would_call_itself(L))
        luaL_error(L, "setmetatable: '__call' leads back to the table itself, so a call would never end");
    if (push_field(L, 2, GC_NAME) != LUA_TNIL)
        pl_diagnostics_warn(L, GC_WARNING, "", "");
    if (push_field(L, 2, MODE_NAME) != LUA_TNIL && pl_sandbox_note_weak_table(L))
        pl_diagnostics_warn(L, MODE_WARNING, "", "");
}

static int set_metatable(lua_State *L)
{
    int type = lua_type(L, 2);

    if (!lua_istable(L, 1) && pl_item_view_test(L, 1) != NULL)
        return luaL_argerror(L, 1, "table expected, got perilune.item: pass perilune.copy(item)");
    luaL_checktype(L, 1, LUA_TTABLE);
    if (is_false(L, 2) && answers_of_call(L)->is_false_of_set && !lua_getmetatable(L, 1)) {
        pl_table_mark_set(L, 1);
        lua_settop(L, 1);
        return 1;
    }
    luaL_argexpected(L, type == LUA_TTABLE || type == LUA_TNIL, 2, "nil or table");
    if (lua_getmetatable(L, 1)) {
        pl_globals_reveal(L, 1);
        if (luaL_getmetafield(L, 1, "__metatable") != LUA_TNIL && !seems_plain(L, 1))
            return luaL_error(L, "cannot change a protected metatable");
    } else if (type == LUA_TNIL) {
        pass_on_list_mark(L);
        lua_settop(L, 1);
        return 1;
    }
    if (type == LUA_TTABLE)
        check_fields(L);
    lua_settop(L, 2);
    if (type == LUA_TTABLE || !pl_stored_reset_metatable(L, 1))
        lua_setmetatable(L, 1);
    lua_settop(L, 1);
    return 1;
}

static int get_metatable(lua_State *L)
{
    struct answers *answers = answers_of_call(L);
    const struct pl_item_view *view = pl_item_view_test(L, 1);
    bool is_table = view != NULL || lua_istable(L, 1), is_data;

    luaL_checkany(L, 1);
    is_data =
        view != NULL ? view->value.type == PL_TYPE_M || view->value.type == PL_TYPE_L : seems_plain(L, 1);
    if (is_data || !lua_getmetatable(L, 1) || pl_globals_are_hidden(L, 1))
        lua_pushnil(L);
    else
        luaL_getmetafield(L, 1, "__metatable");
    answers->is_nil_last = is_table && lua_isnil(L, -1);
    if (answers->is_nil_last)
        answers->list_bits = answers->list_bits << 1 | (is_data && pl_value_type_of(L, 1) == PL_TYPE_L);
    else if (is_false(L, -1))
        answers->is_false_of_set = is_table && (view != NULL || pl_table_is_set(L, 1));
    return 1;
}

void pl_bind_metatable_open(lua_State *L, int globals)
{
    *(struct answers *)lua_newuserdatauv(L, sizeof(struct answers), 0) = (struct answers){ 0 };
    lua_pushvalue(L, -1);
    lua_pushliteral(L, "__gc");
    lua_pushliteral(L, "__mode");
    lua_pushliteral(L, "__call");
    lua_pushcclosure(L, set_metatable, CALL_NAME);
    lua_setfield(L, globals, "setmetatable");
    lua_pushcclosure(L, get_metatable, ANSWERS);
    lua_setfield(L, globals, "getmetatable");
}

/* The token names a field, as in `t.name = value`, `t["name"] = value` or `function t:name()`. */
static bool is_assigned(struct pl_source_scan s, bool is_in_function_name)
{
    if (!pl_source_is_among(s.before, " . : [ "))
        return false;
    if (pl_source_is_among(s.after, " ] "))
        pl_source_scan_next(&s);
    pl_source_scan_next(&s);
    return is_in_function_name ||
           (pl_source_is_among(s.token, " = ") && !pl_source_is_among(s.after, " nil "));
}

/* Push "file:line" of the first assignment to this field. False: there is none, and nothing is pushed. */
static bool push_assignment(lua_State *L, const struct pl_lua_file *file, struct pl_bytes field)
{
    bool is_in_function_name = false;

    if (memmem(file->text.data, file->text.len, field.data, field.len) == NULL)
        return false;
    for (struct pl_source_scan s = pl_source_scan_begin(file->text); pl_source_scan_next(&s);) {
        struct pl_bytes name = s.token;

        is_in_function_name =
            is_in_function_name ? s.token.data[0] != '(' : pl_bytes_equal(s.token, pl_str("function"));
        pl_source_unquote(s.token, &name);
        if (pl_bytes_equal(name, field) && is_assigned(s, is_in_function_name)) {
            lua_pushfstring(L, "%s:%d", file->name,
                            (int)pl_source_line_at(file->text, (size_t)(name.data - file->text.data)));
            return true;
        }
    }
    return false;
}

void pl_bind_metatable_check_text(lua_State *L, const struct pl_lua_file *file)
{
    int top = lua_gettop(L);

    luaL_checkstack(L, 8, NULL);
    if (push_assignment(L, file, pl_str("__gc")))
        pl_diagnostics_warn_at(L, lua_tostring(L, -1), GC_WARNING);
    if (push_assignment(L, file, pl_str("__mode")) && pl_sandbox_note_weak_table(L))
        pl_diagnostics_warn_at(L, lua_tostring(L, -1), MODE_WARNING);
    lua_settop(L, top);
}
