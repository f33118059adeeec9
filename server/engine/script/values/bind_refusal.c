/* SPDX-License-Identifier: MIT */
#include "engine/script/values/bind_refusal.h"

#include "engine/script/diagnostics/sentence.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/sandbox/stack_home.h"
#include "engine/script/values/bind_contents.h"
#include "engine/script/values/bind_copy.h"
#include "engine/script/values/bind_value.h"
#include "model/refusal.h"

#include <lauxlib.h>

static const char metatable_key; /* in the registry; looking up a name could need memory */

enum { CODE_BYTES_MAX = 64 };

/* The userdata. */
struct refusal {
    size_t message_len, details_len;
    char bytes[]; /* the message, and then the details */
};

static struct pl_bytes message_at(lua_State *L, int index)
{
    const struct refusal *refusal = lua_touserdata(L, index);

    return pl_bytes(refusal->bytes, refusal->message_len);
}

static struct pl_bytes details_at(lua_State *L, int index)
{
    const struct refusal *refusal = lua_touserdata(L, index);

    return pl_bytes(refusal->bytes + refusal->message_len, refusal->details_len);
}

static void push_message(lua_State *L, int index)
{
    struct pl_bytes message = message_at(L, index);

    lua_pushlstring(L, message.data, message.len);
}

bool pl_refusal_read(lua_State *L, int index, struct pl_reason *why)
{
    bool is_refusal;

    if (lua_type(L, index) != LUA_TUSERDATA || !lua_getmetatable(L, index))
        return false;
    lua_rawgetp(L, LUA_REGISTRYINDEX, &metatable_key);
    is_refusal = lua_rawequal(L, -1, -2);
    lua_pop(L, 2);
    if (is_refusal && why != NULL) {
        pl_sentence_set(why, PL_EREJECTED, message_at(L, index));
        pl_reason_set_details(why, details_at(L, index));
    }
    return is_refusal;
}

static int to_string(lua_State *L)
{
    luaL_argexpected(L, pl_refusal_read(L, 1, NULL), 1, "refusal");
    push_message(L, 1);
    return 1;
}

/* Other errors are strings, so scripts join what pcall returns without asking for its type. */
static int concatenate(lua_State *L)
{
    pl_stack_home_warn_host(L);
    for (int i = 1; i <= 2; i++)
        if (pl_refusal_read(L, i, NULL))
            push_message(L, i);
        else
            lua_pushvalue(L, i);
    if (luaL_getmetafield(L, -2, "__concat") == LUA_TNIL &&
        luaL_getmetafield(L, -1, "__concat") == LUA_TNIL) {
        lua_concat(L, 2);
        return 1;
    }
    lua_insert(L, -3); /* lua_concat() must not call a metamethod (stack_home.h) */
    lua_call(L, 2, 1);
    return 1;
}

static int get_field(lua_State *L)
{
    struct pl_bytes name;
    struct pl_value value;

    luaL_argexpected(L, pl_refusal_read(L, 1, NULL), 1, "refusal");
    name.data = luaL_checklstring(L, 2, &name.len);
    if (pl_bytes_equal(name, pl_str("message")))
        push_message(L, 1);
    else if (pl_map_find(details_at(L, 1), name, &value))
        pl_value_push_copy(L, value);
    else
        lua_pushnil(L);
    return 1;
}

static void push_metatable(lua_State *L)
{
    if (lua_rawgetp(L, LUA_REGISTRYINDEX, &metatable_key) != LUA_TNIL)
        return;
    lua_pop(L, 1);
    lua_createtable(L, 0, 4);
    lua_pushcfunction(L, get_field);
    lua_setfield(L, -2, "__index");
    lua_pushcfunction(L, concatenate);
    lua_setfield(L, -2, "__concat");
    lua_pushcfunction(L, to_string);
    lua_setfield(L, -2, "__tostring");
    lua_pushboolean(L, false);
    lua_setfield(L, -2, "__metatable");
    lua_pushvalue(L, -1);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &metatable_key);
}

static int raise_refusal(lua_State *L, int message_index, struct pl_bytes details)
{
    size_t len;
    const char *message = luaL_checklstring(L, message_index, &len);
    struct refusal *refusal = lua_newuserdatauv(L, sizeof *refusal + len + details.len, 0);

    refusal->message_len = len;
    refusal->details_len = details.len;
    memcpy(refusal->bytes, message, len);
    memcpy(refusal->bytes + len, details.data, details.len);
    push_metatable(L);
    lua_setmetatable(L, -2);
    return lua_error(L);
}

/* ---- with a code ------------------------------------------------------------------------------------ */

enum { FIELDS = 1, CODE, MESSAGE, DATA }; /* the stack */

static void push_fields(lua_State *L)
{
    static const char *const names[] = { [CODE] = "code", [MESSAGE] = "message", [DATA] = "data", NULL };

    lua_settop(L, FIELDS);
    pl_contents_inherit(L, FIELDS, names + CODE);
    lua_settop(L, DATA);
    for (lua_pushnil(L); lua_next(L, FIELDS) != 0;) {
        const char *name = lua_type(L, -2) == LUA_TSTRING ? lua_tostring(L, -2) : "a value without a name";
        int slot = CODE;

        while (slot <= DATA && strcmp(name, names[slot]) != 0)
            slot++;
        if (slot > DATA)
            luaL_error(L, "refuse: expected the fields code, message and data, found %s", name);
        lua_replace(L, slot);
    }
    if (lua_type(L, CODE) != LUA_TSTRING || lua_rawlen(L, CODE) == 0 || lua_rawlen(L, CODE) > CODE_BYTES_MAX)
        luaL_error(L, "refuse: code must be a string of 1 to %d bytes", CODE_BYTES_MAX);
    if (!lua_isnil(L, MESSAGE) && lua_type(L, MESSAGE) != LUA_TSTRING)
        luaL_error(L, "refuse: message must be a string");
    if (lua_rawlen(L, MESSAGE) == 0)
        lua_copy(L, CODE, MESSAGE);
}

static int build_item(lua_State *L)
{
    pl_item_build(L, 2, lua_touserdata(L, 1));
    return 0;
}

/* Returns their length. They are built in a protected call, so that no error leaks the builder's memory. */
static size_t encode_details(lua_State *L, char out[PL_REFUSAL_BYTES_MAX])
{
    struct pl_arena arena = { 0 };
    struct pl_buf buf = { 0 };
    struct pl_builder builder;
    struct pl_item details = { 0 };
    struct pl_reason why = { 0 };
    int rc, status;

    lua_pushcfunction(L, build_item);
    lua_pushlightuserdata(L, &builder);
    lua_createtable(L, 0, 2);
    lua_pushvalue(L, CODE);
    lua_setfield(L, -2, "code");
    lua_pushvalue(L, DATA);
    lua_setfield(L, -2, "data");
    pl_builder_init(&builder, &buf, &arena);
    status = lua_pcall(L, 2, 0, 0);
    rc = status == LUA_OK ? pl_builder_finish_item(&builder, &details, &why) : PL_ENOMEM;
    if (rc == 0 && details.bytes.len + lua_rawlen(L, MESSAGE) <= PL_REFUSAL_BYTES_MAX)
        memcpy(out, details.bytes.data, details.bytes.len);
    else if (rc == 0)
        rc = pl_reason_set(&why, PL_ELIMIT, "code, message and data take %zu bytes, but the limit is %d",
                           details.bytes.len + (size_t)lua_rawlen(L, MESSAGE), PL_REFUSAL_BYTES_MAX);
    pl_buf_deinit(&buf);
    pl_arena_deinit(&arena);
    if (status != LUA_OK)
        lua_error(L);
    if (rc == PL_ENOMEM)
        pl_sandbox_fail_memory(L);
    if (rc != 0)
        luaL_error(L, "refuse: %s", pl_reason_text(&why, rc));
    return details.bytes.len;
}

int pl_refusal_raise(lua_State *L)
{
    char details[PL_REFUSAL_BYTES_MAX];

    if (pl_refusal_read(L, 1, NULL)) {
        lua_settop(L, 1);
        return lua_error(L);
    }
    pl_copy_if_view(L, 1);
    if (!lua_istable(L, 1))
        return raise_refusal(L, 1, pl_str(""));
    push_fields(L);
    return raise_refusal(L, MESSAGE, pl_bytes(details, encode_details(L, details)));
}

bool pl_refusal_push_fields(lua_State *L, int rc, const struct pl_reason *why)
{
    struct pl_item details;

    if (!pl_reason_details(why, rc, &details))
        return false;
    pl_item_push_copy(L, details);
    lua_pushstring(L, why->text);
    lua_setfield(L, -2, "message");
    return true;
}
