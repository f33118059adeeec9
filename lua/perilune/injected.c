/* SPDX-License-Identifier: MIT */
#include "injected.h"

#include "engine/script/values/bind_contents.h"

#include <lauxlib.h>
#include <string.h>

#define SECONDS_MAX 253402300799.0 /* the end of the year 9999 */

static void push_function(lua_State *L, const struct pl_program *program, int which)
{
    lua_settop(L, 0);
    pl_program_push_db(program, L);
    lua_getiuservalue(L, 1, which);
    lua_remove(L, 1);
}

/* ---- clock ------------------------------------------------------------------------------------------ */

struct reading {
    struct pl_program *program;
    int64_t wall_ms;
};

static int read_clock(lua_State *L)
{
    struct reading *reading = lua_touserdata(L, 1);
    lua_Number seconds;

    push_function(L, reading->program, PL_INJECTED_CLOCK);
    lua_call(L, 0, 1);
    if (lua_type(L, 1) != LUA_TNUMBER)
        return luaL_error(L, "expected seconds since 1970 as a number, got %s%s", lua_isnil(L, 1) ? "" : "a ",
                          luaL_typename(L, 1));
    seconds = lua_tonumber(L, 1);
    if (!(seconds >= 0 && seconds <= SECONDS_MAX))
        return luaL_error(L, "expected seconds since 1970, got %s", luaL_tolstring(L, 1, NULL));
    reading->wall_ms = (int64_t)(seconds * 1000 + 0.5);
    return 0;
}

/* The clock may call perilune.now() itself, which must then read the machine's. */
int64_t pl_injected_time_ms(lua_State *L, struct pl_program *program)
{
    struct reading reading = { .program = program };
    struct pl_clock given = program->clock;
    struct pl_reason why;
    int rc;

    program->clock = pl_clock_system();
    rc = pl_program_call(program, read_clock, &reading, NULL, &why);
    program->clock = given;
    if (rc != 0)
        luaL_error(L, "clock: %s", why.text);
    return reading.wall_ms;
}

/* ---- http ------------------------------------------------------------------------------------------- */

struct exchange {
    struct pl_program *program;
    struct pl_http_client *client;
    const struct pl_http_client_request *request;
};

/* Lua may run a finalizer whenever it allocates, so the client's bytes are copied before they are taken apart. */
static void push_request_headers(lua_State *L, const struct pl_http_client *client)
{
    size_t len = client->request_headers.len;
    const char *lines = lua_pushlstring(L, client->request_headers.data, len);

    lua_newtable(L);
    for (const char *line = lines; line < lines + len; line += strlen(line) + 1) {
        size_t name_len = strcspn(line, ":;");

        lua_pushlstring(L, line, name_len);
        lua_pushstring(L, line[name_len] == ':' ? line + name_len + 2 : "");
        lua_rawset(L, -3);
    }
    lua_remove(L, -2);
}

static void push_request(lua_State *L, const struct exchange *exchange)
{
    const struct pl_http_client_request *request = exchange->request;

    lua_createtable(L, 0, 5);
    lua_pushstring(L, request->method);
    lua_setfield(L, -2, "method");
    lua_pushlstring(L, request->url.data, request->url.len);
    lua_setfield(L, -2, "url");
    push_request_headers(L, exchange->client);
    lua_setfield(L, -2, "headers");
    lua_pushinteger(L, request->timeout_ms);
    lua_setfield(L, -2, "timeout_ms");
    if (request->body.data == NULL)
        return;
    lua_pushlstring(L, request->body.data, request->body.len);
    lua_setfield(L, -2, "body");
}

/* Append the string or number on top, and pop it. */
static void take_text(lua_State *L, const char *what, struct pl_buf *out)
{
    struct pl_bytes text;

    text.data = lua_tolstring(L, -1, &text.len);
    if (text.data == NULL)
        luaL_error(L, "the function http returned a %s as %s", luaL_typename(L, -1), what);
    else
        pl_buf_append_bytes(out, text);
    lua_pop(L, 1);
}

static void check_response_fields(lua_State *L)
{
    for (lua_pushnil(L); lua_next(L, 1) != 0; lua_pop(L, 1)) {
        const char *field = lua_type(L, -2) == LUA_TSTRING ? lua_tostring(L, -2) : "";

        if (strcmp(field, "status") != 0 && strcmp(field, "headers") != 0 && strcmp(field, "body") != 0)
            luaL_error(L,
                       "the function http returned the field '%s'; a response has status, headers and body",
                       luaL_tolstring(L, -2, NULL));
    }
}

static void take_response(lua_State *L, struct pl_http_client *client)
{
    lua_Integer status =
        lua_istable(L, 1) && lua_getfield(L, 1, "status") == LUA_TNUMBER ? lua_tointeger(L, -1) : 0;

    if (status < 100 || status > 599)
        luaL_error(
            L, "the function http must return a table with a status from 100 to 599, or nil and a message");
    check_response_fields(L);
    pl_http_client_reset(client);
    client->status = (long)status;
    if (lua_getfield(L, 1, "body") != LUA_TNIL)
        take_text(L, "body", &client->body);
    if (lua_getfield(L, 1, "headers") == LUA_TNIL)
        return;
    if (!lua_istable(L, -1))
        luaL_error(L, "the function http returned a %s as headers", luaL_typename(L, -1));
    pl_contents_check(L, -1, "the headers from the function http");
    for (lua_pushnil(L); lua_next(L, -2) != 0;) {
        lua_pushvalue(L, -2);
        take_text(L, "a header's name", &client->headers);
        pl_buf_append_byte(&client->headers, ':');
        take_text(L, "a header's value", &client->headers);
        pl_buf_append_byte(&client->headers, '\n');
    }
}

static int call_http(lua_State *L)
{
    const struct exchange *exchange = lua_touserdata(L, 1);

    push_function(L, exchange->program, PL_INJECTED_HTTP);
    push_request(L, exchange);
    lua_call(L, 1, 2);
    if (!lua_toboolean(L, 1) && lua_type(L, 2) == LUA_TSTRING)
        return lua_error(L);
    take_response(L, exchange->client);
    return 0;
}

int pl_injected_send(void *program, struct pl_http_client *client,
                     const struct pl_http_client_request *request, struct pl_reason *why)
{
    struct exchange exchange = { .program = program, .client = client, .request = request };
    int rc = pl_program_call(program, call_http, &exchange, NULL, why);

    if (rc == 0 && (client->headers.failed || client->body.failed))
        return PL_ENOMEM;
    return rc == PL_ESCRIPT ? PL_EIO : rc;
}
