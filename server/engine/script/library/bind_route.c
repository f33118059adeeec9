/* SPDX-License-Identifier: MIT */
#include "engine/script/library/bind_route.h"

#include "engine/script/library/bind_json.h"
#include "engine/script/modules/source.h"
#include "engine/script/values/bind_contents.h"
#include "engine/script/values/bind_value.h"

#include <lauxlib.h>

enum { HEADER_BYTES_MAX = 32 << 10 }; /* of a response */

static struct pl_bytes text_at(lua_State *L, int index)
{
    return pl_bytes(lua_tostring(L, index), lua_rawlen(L, index));
}

static void set_text(lua_State *L, const char *name, struct pl_bytes text)
{
    lua_pushlstring(L, text.data, text.len);
    lua_setfield(L, -2, name);
}

static struct pl_bytes push_lowered(lua_State *L, struct pl_bytes name)
{
    luaL_Buffer lowered;
    char *to = luaL_buffinitsize(L, &lowered, name.len);

    for (size_t i = 0; i < name.len; i++)
        to[i] = (char)(name.data[i] >= 'A' && name.data[i] <= 'Z' ? name.data[i] | 0x20 : name.data[i]);
    luaL_pushresultsize(&lowered, name.len);
    return text_at(L, -1);
}

/* ---- the request ------------------------------------------------------------------------------------ */

/* Returns whether it is UTF-8. */
static bool push_decoded(lua_State *L, struct pl_bytes text, bool is_query)
{
    luaL_Buffer decoded;

    luaL_pushresultsize(&decoded,
                        pl_percent_decode(text, is_query, luaL_buffinitsize(L, &decoded, text.len)));
    return pl_bytes_is_utf8(text_at(L, -1));
}

static bool push_parameters(lua_State *L, struct pl_bytes pattern, struct pl_bytes path)
{
    struct pl_bytes name, segment;
    bool is_text = true;

    lua_newtable(L);
    while (pl_path_take_segment(&pattern, &name) && pl_path_take_segment(&path, &segment)) {
        if (!pl_bytes_has_prefix(name, pl_str(":")))
            continue;
        lua_pushlstring(L, name.data + 1, name.len - 1);
        is_text &= push_decoded(L, segment, false);
        lua_rawset(L, -3);
    }
    return is_text;
}

/* Take the text before `separator`, and the separator. */
static struct pl_bytes take_until(struct pl_bytes *rest, char separator)
{
    const char *at = rest->len == 0 ? NULL : memchr(rest->data, separator, rest->len);
    struct pl_bytes part = at == NULL ? *rest : pl_bytes(rest->data, (size_t)(at - rest->data));

    *rest = at == NULL ? pl_str("") : pl_bytes(at + 1, rest->len - part.len - 1);
    return part;
}

/* Of a repeated name, the last value counts. */
static bool push_query(lua_State *L, struct pl_bytes query)
{
    bool is_text = true;

    lua_newtable(L);
    while (query.len > 0) {
        struct pl_bytes pair = take_until(&query, '&');

        if (pair.len == 0)
            continue;
        is_text &= push_decoded(L, take_until(&pair, '='), true);
        is_text &= push_decoded(L, pair, true);
        lua_rawset(L, -3);
    }
    return is_text;
}

/* Repeated ones are joined as in RFC 9110, section 5.3. */
static void push_headers(lua_State *L, struct pl_bytes headers)
{
    struct pl_bytes name, value;

    lua_newtable(L);
    while (pl_route_header_take(&headers, &name, &value)) {
        bool is_cookie = pl_bytes_equal(push_lowered(L, name), pl_str("cookie"));

        lua_pushvalue(L, -1);
        if (lua_rawget(L, -3) == LUA_TNIL) {
            lua_pop(L, 1);
            lua_pushlstring(L, value.data, value.len);
        } else {
            lua_pushstring(L, is_cookie ? "; " : ", ");
            lua_pushlstring(L, value.data, value.len);
            lua_concat(L, 3);
        }
        lua_rawset(L, -3);
    }
}

bool pl_route_push_request(lua_State *L, const struct pl_route_pattern *route,
                           const struct pl_route_request *request, struct pl_bytes address)
{
    struct pl_bytes path = pl_target_path(request->target);
    bool is_text = pl_bytes_is_utf8(path);

    lua_createtable(L, 0, 7);
    set_text(L, "method", request->method);
    set_text(L, "path", path);
    set_text(L, "address", address);
    set_text(L, "body", request->body);
    is_text &= push_parameters(L, route->path, path);
    lua_setfield(L, -2, "params");
    is_text &= push_query(L, pl_target_query(request->target));
    lua_setfield(L, -2, "query");
    push_headers(L, request->headers);
    lua_setfield(L, -2, "headers");
    return is_text;
}

/* ---- the response. These functions return a problem, or NULL. --------------------------------------- */

static bool is_token(struct pl_bytes name)
{
    for (size_t i = 0; i < name.len; i++)
        if (name.data[i] <= ' ' || (uint8_t)name.data[i] >= 0x7F ||
            strchr("\"(),/:;<=>?@[\\]{}", name.data[i]) != NULL)
            return false;
    return name.len > 0;
}

/* The value is on top, and may be turned into a string. */
static const char *add_value(lua_State *L, struct pl_bytes name, struct pl_buf *headers)
{
    struct pl_bytes value;

    if (!lua_isstring(L, -1))
        return lua_pushfstring(L, "the header %s must be a string, or a list of strings", name.data);
    value.data = lua_tolstring(L, -1, &value.len);
    if (headers->len + value.len > HEADER_BYTES_MAX)
        return "the headers exceed the limit of 32 KB";
    for (size_t i = 0; i < value.len; i++)
        if ((uint8_t)value.data[i] < ' ' || value.data[i] == 0x7F)
            return lua_pushfstring(L, "the header %s has a control character", name.data);
    pl_route_header_add(headers, name, value);
    return NULL;
}

/* The name and the value are on top. Without a problem, only the name stays. */
static const char *add_header(lua_State *L, struct pl_buf *headers)
{
    static const char framing[] =
        " connection content-length keep-alive te trailer transfer-encoding upgrade ";
    int value = lua_gettop(L);
    const char *problem = NULL;
    struct pl_bytes name;

    if (lua_type(L, value - 1) != LUA_TSTRING || !is_token(text_at(L, value - 1)))
        return "a header's name must be a word such as content-type";
    name = push_lowered(L, text_at(L, value - 1));
    if (pl_source_is_among(name, framing))
        return lua_pushfstring(L, "only the gateway may set the header %s", name.data);
    pl_value_unview(L, value);
    if (!lua_istable(L, value) || pl_value_type_of(L, value) != PL_TYPE_L) {
        bool is_empty_list = lua_istable(L, value) && (lua_pushnil(L), lua_next(L, value) == 0);

        lua_pushvalue(L, value);
        problem = is_empty_list ? NULL : add_value(L, name, headers);
    }
    for (lua_Integer i = 1;
         problem == NULL && lua_istable(L, value) && i <= (lua_Integer)lua_rawlen(L, value); i++) {
        lua_settop(L, value + 1);
        lua_rawgeti(L, value, i);
        problem = add_value(L, name, headers);
    }
    if (problem == NULL)
        lua_settop(L, value - 1);
    return problem;
}

static void add_default(struct pl_buf *headers, const char *name, const char *value)
{
    struct pl_bytes rest = pl_buf_view(headers), given, ignored;

    while (pl_route_header_take(&rest, &given, &ignored))
        if (pl_bytes_equal(given, pl_str(name)))
            return;
    pl_route_header_add(headers, pl_str(name), pl_str(value));
}

static const char *add_headers(lua_State *L, int table, bool is_json, struct pl_buf *headers)
{
    const char *problem = NULL;

    pl_value_unview(L, table);
    if (!lua_isnil(L, table) && !lua_istable(L, table))
        return "headers must be a table";
    if (lua_istable(L, table))
        pl_contents_check(L, table, "headers");
    for (lua_pushnil(L); problem == NULL && lua_istable(L, table) && lua_next(L, table) != 0;)
        problem = add_header(L, headers);
    add_default(headers, "content-type", is_json ? "application/json" : "text/plain; charset=utf-8");
    add_default(headers, "cache-control", "no-store");
    add_default(headers, "x-content-type-options", "nosniff");
    return problem;
}

/* The places of the response's fields on the stack, from the first. */
enum field { STATUS, HEADERS, BODY, JSON, FIELD_COUNT };

static const char *push_fields(lua_State *L, int index, int first)
{
    static const char *const names[] = { "status", "headers", "body", "json", NULL };

    lua_settop(L, first + FIELD_COUNT - 1);
    pl_value_unview(L, index);
    if (lua_isnil(L, index))
        return NULL;
    if (!lua_istable(L, index))
        return "a route returns a table with status, headers, and body or json";
    pl_contents_inherit(L, index, names);
    for (lua_pushnil(L); lua_next(L, index) != 0;) {
        const char *name = lua_type(L, -2) == LUA_TSTRING ? lua_tostring(L, -2) : "a value without a name";
        int field = STATUS;

        while (field < FIELD_COUNT && strcmp(name, names[field]) != 0)
            field++;
        if (field == FIELD_COUNT)
            return lua_pushfstring(L, "a response has the fields status, headers, body and json, but not %s",
                                   name);
        lua_replace(L, first + field);
    }
    return NULL;
}

static const char *take_body(lua_State *L, int first, struct pl_bytes *out)
{
    int body = first + BODY;

    if (!lua_isnil(L, first + JSON)) {
        if (!lua_isnil(L, body))
            return "a response has either body or json";
        pl_lua_json_encode(L, first + JSON);
        lua_replace(L, body);
    }
    if (!lua_isnil(L, body) && lua_type(L, body) != LUA_TSTRING && pl_value_type_of(L, body) != PL_TYPE_B)
        return "body must be a string or a binary";
    *out = lua_isnil(L, body) ? pl_str("") : pl_bytes_check(L, body);
    return out->len > PL_ITEM_SIZE_MAX ? "the body exceeds the limit of 400 KB" : NULL;
}

const char *pl_route_take_response(lua_State *L, int index, struct pl_buf *out)
{
    int first = lua_gettop(L) + 1, is_integer = true;
    struct pl_route_response response;
    const char *problem;
    lua_Integer status;

    luaL_checkstack(L, FIELD_COUNT + 12, NULL);
    problem = push_fields(L, index, first);
    if (problem == NULL)
        problem = take_body(L, first, &response.body);
    if (problem == NULL)
        problem = add_headers(L, first + HEADERS, !lua_isnil(L, first + JSON), out);
    if (problem != NULL)
        return problem;
    status = lua_isnil(L, first + STATUS) ? 200 : lua_tointegerx(L, first + STATUS, &is_integer);
    if (!is_integer || lua_type(L, first + STATUS) == LUA_TSTRING || status < 200 || status > 599)
        return "status must be an integer from 200 to 599";
    if (pl_buf_status(out) != 0)
        return NULL;
    response.status = (unsigned)status;
    response.headers = pl_bytes(lua_pushlstring(L, out->data, out->len), out->len);
    if (status == 204 || status == 205 || status == 304)
        response.body.len = 0;
    pl_buf_clear(out);
    pl_route_response_encode(&response, out);
    return NULL;
}
