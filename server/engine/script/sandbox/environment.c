/* SPDX-License-Identifier: MIT */
#include "engine/script/sandbox/environment.h"

#include "engine/script/db/bind_db.h"
#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/diagnostics/hints.h"
#include "engine/script/diagnostics/rules.h"
#include "engine/script/library/bind_string.h"
#include "engine/script/library/bind_table.h"
#include "engine/script/library/bind_utf8.h"
#include "engine/script/library/library.h"
#include "engine/script/library/local_time.h"
#include "engine/script/modules/require.h"
#include "engine/script/sandbox/bind_metatable.h"
#include "engine/script/sandbox/globals.h"
#include "engine/script/sandbox/library_proxy.h"
#include "engine/script/sandbox/metafields.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/settings.h"
#include "engine/script/values/bind_copy.h"
#include "engine/script/values/bind_item.h"
#include "engine/script/values/bind_number.h"

#include <lauxlib.h>
#include <lualib.h>

/* The initial globals of every module. They are in the registry under this address. */
static const char template_key;

enum { DATE_FORMAT_MAX = 256 };

static int protected_call(lua_State *L)
{
    int status;

    luaL_checkany(L, 1);
    status = lua_pcall(L, lua_gettop(L) - 1, LUA_MULTRET, 0);
    if (status == LUA_ERRMEM)
        pl_sandbox_fail_memory(L);
    pl_sandbox_check(L);
    if (status == LUA_ERRRUN)
        pl_hints_explain_caught(L, 1);
    luaL_checkstack(L, 1, "too many results");
    lua_pushboolean(L, status == LUA_OK);
    lua_insert(L, 1);
    return lua_gettop(L);
}

/*
 * Runs before a script's own message handler. The hook raises the error that ends a call, and Lua runs the
 * handler inside that hook, where no other hook can run. So a handler with an endless loop would never end.
 */
static int handle(lua_State *L)
{
    lua_settop(L, 1);
    if (!pl_sandbox_may_run_handler(L))
        return 1;
    pl_hints_explain_caught(L, 2);
    lua_pushvalue(L, lua_upvalueindex(1));
    lua_insert(L, 1);
    lua_call(L, 1, 1);
    return 1;
}

static int protected_call_with_handler(lua_State *L)
{
    int status;

    luaL_checktype(L, 2, LUA_TFUNCTION);
    lua_pushvalue(L, 2);
    lua_pushcclosure(L, handle, 1);
    lua_pushvalue(L, 1);
    lua_replace(L, 2);
    lua_replace(L, 1);
    status = lua_pcall(L, lua_gettop(L) - 2, LUA_MULTRET, 1);
    if (status == LUA_ERRMEM)
        pl_sandbox_fail_memory(L);
    pl_sandbox_check(L);
    lua_pushboolean(L, status == LUA_OK);
    lua_replace(L, 1);
    return lua_gettop(L);
}

static int raw_set(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    luaL_checkany(L, 2);
    luaL_checkany(L, 3);
    lua_settop(L, 3);
    if (pl_globals_are_hidden(L, 1) || pl_library_proxy_is(L, 1))
        lua_settable(L, 1);
    else
        lua_rawset(L, 1);
    return 1;
}

static int64_t wall_seconds(lua_State *L)
{
    pl_sandbox_note_draw(L, PL_DRAW_SECOND);
    return pl_clock_latest_wall_ms(pl_sandbox_clock(pl_sandbox_of(L))) / 1000;
}

static int os_time(lua_State *L)
{
    if (lua_isnoneornil(L, 1)) {
        lua_pushinteger(L, wall_seconds(L));
        return 1;
    }
    pl_copy_if_view(L, 1);
    return pl_local_time_from_utc_fields(L);
}

static int os_date(lua_State *L)
{
    size_t len;

    luaL_optlstring(L, 1, "%c", &len);
    luaL_argcheck(L, len <= DATE_FORMAT_MAX, 1, "format is too long");
    if (lua_isnoneornil(L, 1)) {
        lua_settop(L, 2);
        lua_pushliteral(L, "%c");
        lua_replace(L, 1);
    }
    if (lua_isnoneornil(L, 2)) {
        lua_settop(L, 1);
        lua_pushinteger(L, wall_seconds(L));
    } else if (lua_type(L, 2) == LUA_TNUMBER) {
        /* perilune.now() and a record's `at` have milliseconds, which Lua's own function refuses. */
        lua_settop(L, 2);
        lua_pushinteger(L, 1);
        lua_arith(L, LUA_OPIDIV);
    }
    if (lua_tostring(L, 1)[0] != '!')
        pl_local_time_make_format_utc(L);
    return lua_tocfunction(L, lua_upvalueindex(1))(L);
}

static int os_clock(lua_State *L)
{
    pl_sandbox_note_draw(L, PL_DRAW_CLOCK);
    lua_pushnumber(L, (lua_Number)pl_clock_monotonic_ns(pl_sandbox_clock(pl_sandbox_of(L))) / 1e9);
    return 1;
}

static void copy_fields(lua_State *L, int from, int to, const char *const *names)
{
    for (; *names != NULL; names++) {
        lua_getfield(L, from, *names);
        lua_setfield(L, to, *names);
    }
}

/* Push the library that Lua's own `open` makes. package.loaded does not exist here. */
static int push_stock(lua_State *L, lua_CFunction open)
{
    lua_pushcfunction(L, open);
    lua_call(L, 0, 1);
    return lua_gettop(L);
}

static int to_number(lua_State *L)
{
    if (lua_type(L, 1) == LUA_TUSERDATA)
        pl_number_round_any(L, 1);
    else if (lua_type(L, 1) == LUA_TSTRING)
        pl_sandbox_charge(L, lua_rawlen(L, 1));
    return lua_tocfunction(L, lua_upvalueindex(1))(L);
}

static const luaL_Reg own_functions[] = {
    { "pcall", protected_call },
    { "xpcall", protected_call_with_handler },
    { "rawset", raw_set },
    { "tostring", pl_tostring },
    { NULL, NULL },
};

static void add_base(lua_State *L, int template)
{
    static const char *const stock[] = { "assert",   "error",  "ipairs", "next", "pairs",    "rawget",
                                         "rawequal", "rawlen", "select", "type", "_VERSION", NULL };
    int base = push_stock(L, luaopen_base);

    copy_fields(L, base, template, stock);
    pl_bind_item_wrap_base(L, template);
    pl_bind_metatable_open(L, template);
    lua_getfield(L, base, "tonumber");
    lua_pushcclosure(L, to_number, 1);
    lua_setfield(L, template, "tonumber");
    lua_settop(L, base - 1);
    lua_pushvalue(L, template);
    luaL_setfuncs(L, own_functions, 0);
    lua_pop(L, 1);

    /* luaopen_base has filled the state's own globals. Replace them, so that no script can reach them. */
    lua_newtable(L);
    lua_rawseti(L, LUA_REGISTRYINDEX, LUA_RIDX_GLOBALS);
}

/* Methods of strings are the library's functions, but in a separate table. */
static void lock_strings(lua_State *L, int library)
{
    lua_pushliteral(L, "");
    lua_getmetatable(L, -1);
    lua_pushvalue(L, library);
    lua_setfield(L, -2, "__index");
    lua_pushboolean(L, 0);
    lua_setfield(L, -2, "__metatable");
    lua_pop(L, 2);
}

/* Pops the library. */
static void add_standard(lua_State *L, int template, const char *name)
{
    pl_library_proxy_wrap(L, name);
    lua_setfield(L, template, name);
}

static void add_string(lua_State *L, int template)
{
    int stock = push_stock(L, luaopen_string);

    pl_string_library_push(L, stock);
    lock_strings(L, stock + 1);
    add_standard(L, template, "string");
    lua_settop(L, stock - 1);
}

static void add_table(lua_State *L, int template)
{
    int stock = push_stock(L, luaopen_table);

    pl_table_library_push(L, stock);
    add_standard(L, template, "table");
    lua_settop(L, stock - 1);
}

/* Lua's own seed is the second and the state's address, which a reloaded state often has again. */
static void seed_random(lua_State *L, int math)
{
    struct pl_random random = pl_random_system();

    lua_getfield(L, math, "randomseed");
    lua_pushinteger(L, (lua_Integer)pl_random_next(&random));
    lua_pushinteger(L, (lua_Integer)pl_random_next(&random));
    lua_call(L, 2, 0);
}

/* Lua's own function is the second upvalue, and finds its generator in the first. */
static int math_random(lua_State *L)
{
    pl_sandbox_note_draw(L, PL_DRAW_RANDOM);
    return lua_tocfunction(L, lua_upvalueindex(2))(L);
}

static int call_with_floats(lua_State *L)
{
    for (int arg = lua_gettop(L); arg > 0; arg--)
        pl_number_round_stored(L, arg);
    return lua_tocfunction(L, lua_upvalueindex(1))(L);
}

static void add_math(lua_State *L, int template)
{
    static const char *const names[] = { "huge", "max",       "maxinteger", "min", "mininteger",
                                         "pi",   "tointeger", "type",       "ult", NULL };
    static const char *const of_floats[] = { "abs", "acos", "asin",  "atan", "ceil", "cos",
                                             "deg", "exp",  "floor", "fmod", "log",  "modf",
                                             "rad", "sin",  "sqrt",  "tan",  NULL };
    int stock = push_stock(L, luaopen_math);

    seed_random(L, stock);
    lua_newtable(L);
    copy_fields(L, stock, stock + 1, names);
    lua_getfield(L, stock, "random");
    lua_getupvalue(L, -1, 1);
    lua_insert(L, -2);
    lua_pushcclosure(L, math_random, 2);
    lua_setfield(L, -2, "random");
    for (const char *const *name = of_floats; *name != NULL; name++) {
        lua_getfield(L, stock, *name);
        lua_pushcclosure(L, call_with_floats, 1);
        lua_setfield(L, -2, *name);
    }
    add_standard(L, template, "math");
    lua_settop(L, stock - 1);
}

static void add_os(lua_State *L, int template)
{
    int stock = push_stock(L, luaopen_os);

    lua_newtable(L);
    lua_getfield(L, stock, "time");
    lua_pushcclosure(L, os_time, 1);
    lua_setfield(L, -2, "time");
    lua_getfield(L, stock, "date");
    lua_pushcclosure(L, os_date, 1);
    lua_setfield(L, -2, "date");
    lua_getfield(L, stock, "difftime");
    lua_setfield(L, -2, "difftime");
    lua_pushcfunction(L, os_clock);
    lua_setfield(L, -2, "clock");
    add_standard(L, template, "os");
    lua_settop(L, stock - 1);
}

static void add_utf8(lua_State *L, int template)
{
    pl_utf8_library_push(L);
    add_standard(L, template, "utf8");
}

static int setting(lua_State *L)
{
    struct pl_bytes name, value;

    name.data = luaL_checklstring(L, 1, &name.len);
    pl_rules_forbid_in_project(L, "a setting");
    if (pl_script_settings_get(pl_sandbox_limits(pl_sandbox_of(L))->settings, name, &value))
        lua_pushlstring(L, value.data, value.len);
    else
        lua_pushnil(L);
    return 1;
}

static void add_perilune(lua_State *L, int template)
{
    pl_library_push(L, setting);
    lua_getfield(L, -1, "json");
    pl_library_proxy_wrap(L, NULL);
    lua_setfield(L, -2, "json");
    lua_getfield(L, -1, "time");
    pl_library_proxy_wrap(L, NULL);
    lua_setfield(L, -2, "time");
    pl_library_proxy_wrap(L, NULL);
    lua_setfield(L, template, "perilune");
}

static void add_log(lua_State *L, int template, const struct pl_log_outlet *outlet)
{
    pl_log_function_push(L, outlet, PL_LOG_INFO);
    lua_setfield(L, template, "print");
    lua_newtable(L);
    pl_log_function_push(L, outlet, PL_LOG_INFO);
    lua_setfield(L, -2, "info");
    pl_log_function_push(L, outlet, PL_LOG_WARN);
    lua_setfield(L, -2, "warn");
    pl_log_function_push(L, outlet, PL_LOG_ERROR);
    lua_setfield(L, -2, "error");
    pl_library_proxy_wrap(L, NULL);
    lua_setfield(L, template, "log");
}

void pl_environment_open(lua_State *L, const struct pl_log_outlet *outlet)
{
    int template;

    pl_metafields_disable(L);
    lua_newtable(L);
    template = lua_gettop(L);
    add_base(L, template);
    add_string(L, template);
    add_table(L, template);
    add_math(L, template);
    add_os(L, template);
    add_utf8(L, template);
    add_perilune(L, template);
    add_log(L, template, outlet);
    pl_diagnostics_open(L, outlet);
    pl_bind_db_open(L);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &template_key);
}

void pl_environment_add_require(lua_State *L, const struct pl_lua_files *files)
{
    lua_rawgetp(L, LUA_REGISTRYINDEX, &template_key);
    pl_require_function_push(L, files, -1);
    lua_setfield(L, -2, "require");
    lua_pop(L, 1);
}

void pl_environment_push_template(lua_State *L)
{
    lua_rawgetp(L, LUA_REGISTRYINDEX, &template_key);
}

void pl_environment_push(lua_State *L)
{
    int template, fresh;

    pl_environment_push_template(L);
    template = lua_gettop(L);
    lua_newtable(L);
    fresh = template + 1;
    lua_pushnil(L);
    while (lua_next(L, template) != 0) {
        lua_pushvalue(L, -2);
        lua_insert(L, -2);
        lua_rawset(L, fresh);
    }
    lua_pushvalue(L, fresh);
    lua_setfield(L, fresh, "_G");
    lua_remove(L, template);
}
