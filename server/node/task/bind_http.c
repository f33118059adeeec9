/* SPDX-License-Identifier: MIT */
#include "node/task/bind_http.h"

#include "engine/script/library/bind_json.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_contents.h"
#include "node/task/task.h"

#include <lauxlib.h>
#include <strings.h>

enum { TIMEOUT_MS = 10000, NS_PER_MS = 1000000, CLOCK_CHECK_BYTES = 1 << 20 };

/* The stack of http.request: its argument, then the argument's fields in the order of `fields`. */
enum { OPTIONS = 1, URL, METHOD, HEADERS, BODY, JSON, TIMEOUT };
static const char *const fields[] = { "url", "method", "headers", "body", "json", "timeout_ms", NULL };
static const char *const methods[] = { "GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", NULL };

static int refuse(lua_State *L, const char *message)
{
    return luaL_error(L, "http.request: %s", message);
}

static void check_result(lua_State *L, int rc, const struct pl_reason *why)
{
    if (rc == PL_ENOMEM)
        pl_sandbox_fail_memory(L);
    if (rc != 0)
        refuse(L, pl_reason_text(why, rc));
}

/* ---- the request ------------------------------------------------------------------------------------ */

static struct pl_bytes check_string(lua_State *L, int index, const char *what)
{
    struct pl_bytes text;

    if (lua_type(L, index) != LUA_TSTRING)
        luaL_error(L, "http.request: %s must be a string, not %s", what, luaL_typename(L, index));
    text.data = lua_tolstring(L, index, &text.len);
    return text;
}

static bool is_one_of(struct pl_bytes word, const char *const *words)
{
    while (*words != NULL && !pl_bytes_equal(word, pl_str(*words)))
        words++;
    return *words != NULL;
}

static void push_fields(lua_State *L)
{
    if (lua_gettop(L) == 1) {
        pl_contents_refuse_misspelled(L, OPTIONS, fields);
        pl_contents_inherit(L, OPTIONS, fields);
    }
    if (lua_gettop(L) != 1 || !lua_istable(L, OPTIONS))
        refuse(L, "expected one table, as in http.request { url = ... }");
    for (lua_pushnil(L); lua_next(L, OPTIONS) != 0; lua_pop(L, 1))
        if (!is_one_of(check_string(L, -2, "a field's name"), fields))
            luaL_error(
                L, "http.request: unknown field %s; expected url, method, headers, body, json or timeout_ms",
                lua_tostring(L, -2));
    for (const char *const *field = fields; *field != NULL; field++) {
        lua_pushstring(L, *field);
        lua_rawget(L, OPTIONS);
    }
}

static struct pl_bytes read_body(lua_State *L)
{
    if (!lua_isnil(L, JSON)) {
        if (!lua_isnil(L, BODY))
            refuse(L, "give either body or json, not both");
        pl_lua_json_encode(L, JSON);
        lua_replace(L, BODY);
    }
    return lua_isnil(L, BODY) ? pl_bytes(NULL, 0) : check_string(L, BODY, "body");
}

static void read_method(lua_State *L, struct pl_http_client_request *request)
{
    static const char *const with_body[] = { "POST", "PUT", "PATCH", NULL };
    bool has_body = request->body.data != NULL;
    struct pl_bytes method =
        lua_isnil(L, METHOD) ? pl_str(has_body ? "POST" : "GET") : check_string(L, METHOD, "method");

    if (!is_one_of(method, methods))
        refuse(L, "method must be GET, HEAD, POST, PUT, PATCH, DELETE or OPTIONS");
    if (has_body && pl_bytes_equal(method, pl_str("HEAD")))
        refuse(L, "a HEAD request has no body");
    if (!has_body && is_one_of(method, with_body))
        request->body = pl_str(""); /* many servers require Content-Length: 0 */
    request->method = method.data;
}

static void add_header(lua_State *L, struct pl_http_client *client, struct pl_bytes name,
                       struct pl_bytes value)
{
    struct pl_reason why = { 0 };

    check_result(L, pl_http_client_add_header(client, name, value, &why), &why);
}

/* Returns true if one of the headers is Content-Type. */
static bool read_headers(lua_State *L, struct pl_http_client *client)
{
    bool has_type = false;

    if (lua_isnil(L, HEADERS))
        return false;
    pl_contents_check(L, HEADERS, "http.request: headers");
    if (!lua_istable(L, HEADERS))
        refuse(L, "headers must be a plain table of names and values");
    for (lua_pushnil(L); lua_next(L, HEADERS) != 0; lua_pop(L, 1)) {
        struct pl_bytes name = check_string(L, -2, "a header's name");

        lua_tostring(L, -1); /* converts a number in place */
        add_header(L, client, name, check_string(L, -1, "a header's value"));
        has_type = has_type || strcasecmp(name.data, "Content-Type") == 0;
    }
    return has_type;
}

/* A request never outlasts the time limit of its task. */
static uint32_t read_timeout_ms(lua_State *L, const struct pl_task *task)
{
    lua_Integer timeout_ms = lua_isnil(L, TIMEOUT) ? TIMEOUT_MS : lua_tointeger(L, TIMEOUT);
    uint64_t now_ns = pl_clock_monotonic_ns(&task->options.clock);
    uint64_t left_ms = (task->deadline_ns > now_ns ? (task->deadline_ns - now_ns) / NS_PER_MS : 0) + 1;

    if (timeout_ms < 1)
        refuse(L, "timeout_ms must be a positive integer");
    return (uint32_t)((uint64_t)timeout_ms < left_ms ? (uint64_t)timeout_ms : left_ms);
}

/*
 * A request fails if the server closes its idle connection at that moment, because nothing is sent twice. Programs do not expect that
 * of an idempotent method, so it avoids a connection that is near even a short idle timeout.
 */
static uint32_t idle_ms_max_of(const char *method)
{
    enum { IDLE_MS_MAX = 500 };

    return strcmp(method, "POST") == 0 || strcmp(method, "PATCH") == 0 ? 0 : IDLE_MS_MAX;
}

static void read_request(lua_State *L, struct pl_task *task, struct pl_http_client_request *out)
{
    push_fields(L);
    out->url = check_string(L, URL, "url");
    out->body = read_body(L);
    read_method(L, out);
    out->idle_ms_max = idle_ms_max_of(out->method);
    out->timeout_ms = read_timeout_ms(L, task);
    pl_http_client_reset(&task->client);
    if (!read_headers(L, &task->client) && !lua_isnil(L, JSON))
        add_header(L, &task->client, pl_str("Content-Type"), pl_str("application/json"));
}

/* ---- the response ----------------------------------------------------------------------------------- */

static void push_lower_case(lua_State *L, struct pl_bytes text)
{
    luaL_Buffer buffer;
    char *lower = luaL_buffinitsize(L, &buffer, text.len);

    for (size_t i = 0; i < text.len; i++)
        lower[i] =
            (char)(text.data[i] >= 'A' && text.data[i] <= 'Z' ? text.data[i] - 'A' + 'a' : text.data[i]);
    luaL_pushresultsize(&buffer, text.len);
}

/* Add to the table on top of the stack. The values of a repeated header are joined with commas. */
static void set_header(lua_State *L, struct pl_bytes name, struct pl_bytes value)
{
    int table = lua_gettop(L);

    push_lower_case(L, name);
    lua_pushvalue(L, -1);
    if (lua_rawget(L, table) == LUA_TNIL)
        lua_pop(L, 1);
    else
        lua_pushliteral(L, ", ");
    lua_pushlstring(L, value.data, value.len);
    lua_concat(L, lua_gettop(L) - table - 1);
    lua_rawset(L, table);
}

static void push_response(lua_State *L, const struct pl_http_client *client)
{
    struct pl_bytes rest = pl_buf_view(&client->headers), name, value;

    lua_createtable(L, 0, 3);
    lua_pushinteger(L, client->status);
    lua_setfield(L, -2, "status");
    lua_pushlstring(L, client->body.data, client->body.len);
    lua_setfield(L, -2, "body");
    lua_newtable(L);
    while (pl_http_client_take_header(&rest, &name, &value))
        set_header(L, name, value);
    lua_setfield(L, -2, "headers");
}

static int push_failure(lua_State *L, struct pl_task *task, const char *message)
{
    luaL_where(L, 1);
    pl_reason_set(&task->http.error, 0, "%shttp.request: %s", lua_tostring(L, -1), message);
    lua_pushnil(L);
    lua_pushfstring(L, "http.request: %s", message);
    return 2;
}

static int push_results(lua_State *L, struct pl_task *task)
{
    int status = (int)task->client.status, count = 0;

    if (status / 100 != 2)
        count = push_failure(L, task,
                             lua_pushfstring(L, "the server answered with status %d%s", status,
                                             status / 100 == 3 ? "; redirects are not followed" : ""));
    push_response(L, &task->client);
    return count + 1;
}

/* ---- the functions ---------------------------------------------------------------------------------- */

static int http_request(lua_State *L)
{
    struct pl_task *task = lua_touserdata(L, lua_upvalueindex(1));
    struct pl_http_client_request request = { 0 };
    struct pl_reason why = { 0 };
    int rc;

    if (task == NULL) /* see pl_program_lend() */
        return refuse(L, "http used after its function returned");
    read_request(L, task, &request);
    if (pl_task_check_before_sending(task) != 0) {
        if (pl_sandbox_of(L) == NULL)
            return refuse(L, task->why.text);
        pl_sandbox_abort(L);
        pl_sandbox_check(L);
    }
    task->http.error.text[0] = '\0';
    rc = pl_http_client_send(&task->client, &request, &why);
    pl_sandbox_charge(L, CLOCK_CHECK_BYTES); /* the wait counts towards the time limit */
    if (rc == PL_EIO)
        return push_failure(L, task, why.text);
    check_result(L, rc, &why);
    return push_results(L, task);
}

static bool is_unreserved(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '.' || c == '_' || c == '~';
}

static int http_escape(lua_State *L)
{
    static const char digits[] = "0123456789ABCDEF";
    size_t len;
    const char *text = luaL_checklstring(L, 1, &len);
    luaL_Buffer buffer;

    pl_sandbox_charge(L, len);
    luaL_buffinit(L, &buffer);
    for (size_t i = 0; i < len; i++) {
        uint8_t c = (uint8_t)text[i];
        char escaped[] = { '%', digits[c >> 4], digits[c & 0xf] };

        if (is_unreserved(c))
            luaL_addchar(&buffer, text[i]);
        else
            luaL_addlstring(&buffer, escaped, sizeof escaped);
    }
    luaL_pushresult(&buffer);
    return 1;
}

void pl_bind_http_push(lua_State *L, struct pl_loan *loan, void *task)
{
    static const luaL_Reg functions[] = { { "request", http_request },
                                          { "escape", http_escape },
                                          { NULL, NULL } };

    (void)loan; /* the table points only to the task, which outlives a sandbox's state */
    luaL_newlibtable(L, functions);
    lua_pushlightuserdata(L, task);
    luaL_setfuncs(L, functions, 1);
}
