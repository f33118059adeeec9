/* SPDX-License-Identifier: MIT */

/* db:request of an embedded database: what the gateway would answer for a route. */
#include "database.h"

#include "engine/script/library/bind_caller.h"
#include "engine/script/values/bind_contents.h"
#include "model/caller.h"
#include "model/json/writer.h"
#include "model/refusal.h"
#include "model/route.h"

#include <lauxlib.h>
#include <strings.h>

/* The stack: the arguments, and then the request's fields in the order of `names`. */
enum { DB = 1, REQUEST, METHOD, PATH, HEADERS, BODY, ADDRESS, CALLER };
static const char *const names[] = { "method", "path", "headers", "body", "address", "caller", NULL };

/* ---- the request ------------------------------------------------------------------------------------ */

static void push_fields(lua_State *L)
{
    lua_settop(L, REQUEST);
    luaL_checktype(L, REQUEST, LUA_TTABLE);
    pl_contents_inherit(L, REQUEST, names);
    lua_settop(L, CALLER);
    for (lua_pushnil(L); lua_next(L, REQUEST) != 0;) {
        const char *name = lua_type(L, -2) == LUA_TSTRING ? lua_tostring(L, -2) : "a value without a name";
        int slot = METHOD;

        while (slot <= CALLER && strcmp(name, names[slot - METHOD]) != 0)
            slot++;
        if (slot > CALLER)
            luaL_error(L, "request: expected method, path, headers, body, address or caller, found %s", name);
        if (lua_type(L, -1) != (slot == HEADERS ? LUA_TTABLE : LUA_TSTRING))
            luaL_error(L, "request: %s must be a %s", name, slot == HEADERS ? "table" : "string");
        lua_replace(L, slot);
    }
    if (lua_isnil(L, PATH) || lua_tostring(L, PATH)[0] != '/')
        luaL_error(L, "request: path must begin with a slash");
}

static struct pl_bytes text_at(lua_State *L, int index, const char *otherwise)
{
    return lua_isnil(L, index) ? pl_str(otherwise) : pl_bytes(lua_tostring(L, index), lua_rawlen(L, index));
}

/* Returns the session that they have, as a view of the program's string. */
static struct pl_bytes add_headers(lua_State *L, struct pl_buf *out)
{
    static const char scheme[] = "Bearer ";
    struct pl_bytes session = pl_str("");
    int top = lua_gettop(L);

    for (lua_pushnil(L); lua_istable(L, HEADERS) && lua_next(L, HEADERS) != 0; lua_pop(L, 1)) {
        struct pl_bytes value;

        if (lua_type(L, -2) != LUA_TSTRING || lua_type(L, -1) != LUA_TSTRING)
            luaL_error(L, "request: the names and values of headers must be strings");
        value = text_at(L, -1, "");
        pl_route_header_add(out, text_at(L, -2, ""), value);
        if (strcasecmp(lua_tostring(L, -2), "authorization") == 0 &&
            strncasecmp(value.data, scheme, strlen(scheme)) == 0)
            session = pl_bytes_trim(pl_bytes(value.data + strlen(scheme), value.len - strlen(scheme)));
    }
    lua_settop(L, top);
    return session;
}

static int set_argument(struct pl_operation *op, const struct pl_route_request *request)
{
    struct pl_buf encoded = { 0 };
    struct pl_builder b;
    int rc;

    pl_route_request_encode(request, &encoded);
    pl_builder_init(&b, &op->bytes, &op->arena);
    pl_builder_begin_item(&b);
    pl_builder_name(&b, pl_str(PL_ROUTE_ARGUMENT));
    pl_builder_binary(&b, pl_buf_view(&encoded));
    pl_builder_end(&b);
    rc = pl_buf_status(&encoded) != 0 ? PL_ENOMEM : pl_builder_finish_item(&b, &op->asked.item, NULL);
    pl_buf_deinit(&encoded);
    return rc;
}

static int set_caller(lua_State *L, struct pl_call *call, struct pl_bytes session)
{
    struct pl_bytes address = text_at(L, ADDRESS, "127.0.0.1");
    struct pl_caller *caller;
    int rc;

    if (lua_isnil(L, CALLER))
        return pl_call_make_public(call->op, session, address, 0, NULL);
    rc = pl_caller_name(L, CALLER, call);
    if (rc != 0)
        return rc;
    caller = (struct pl_caller *)call->op->asked.caller; /* it was just made in the call's arena */
    caller->address = address;
    caller->is_public = true;
    return 0;
}

static int ask(lua_State *L, struct pl_call *call)
{
    struct pl_bytes session = add_headers(L, call->rows);
    struct pl_route_request request = { .method = text_at(L, METHOD, "GET"),
                                        .target = text_at(L, PATH, ""),
                                        .headers = pl_buf_view(call->rows),
                                        .body = text_at(L, BODY, "") };
    int rc = pl_buf_status(call->rows);

    call->op->asked.procedure = pl_str(PL_ROUTE_PROCEDURE);
    if (rc == 0)
        rc = set_argument(call->op, &request);
    pl_buf_clear(call->rows);
    return rc != 0 ? rc : set_caller(L, call, session);
}

/* ---- the response ----------------------------------------------------------------------------------- */

/* The name is on top, above the table. A repeated header becomes a list. */
static void set_header(lua_State *L, struct pl_bytes value)
{
    int earlier;

    lua_pushvalue(L, -1);
    earlier = lua_rawget(L, -3);
    if (earlier == LUA_TSTRING) {
        lua_newtable(L);
        lua_insert(L, -2);
        lua_rawseti(L, -2, 1);
    }
    lua_pushlstring(L, value.data, value.len);
    if (earlier == LUA_TNIL)
        lua_replace(L, -2);
    else
        lua_rawseti(L, -2, (lua_Integer)lua_rawlen(L, -2) + 1);
    lua_rawset(L, -3);
}

static void push_response(lua_State *L, struct pl_route_response response)
{
    bool is_head = pl_bytes_equal(text_at(L, METHOD, ""), pl_str("HEAD"));
    struct pl_bytes name, value;

    lua_createtable(L, 0, 3);
    lua_pushinteger(L, response.status);
    lua_setfield(L, -2, "status");
    lua_pushlstring(L, response.body.data, is_head ? 0 : response.body.len);
    lua_setfield(L, -2, "body");
    lua_newtable(L);
    while (pl_route_header_take(&response.headers, &name, &value)) {
        lua_pushlstring(L, name.data, name.len);
        set_header(L, value);
    }
    lua_setfield(L, -2, "headers");
}

/* Its views are of `memory`. */
static struct pl_route_response describe_failure(const struct pl_reply *reply, struct pl_buf *memory)
{
    struct pl_bytes code = pl_str(pl_error_code(reply->rc));
    struct pl_json_writer w = { .out = memory };
    struct pl_item details;
    size_t headers_len;

    pl_route_header_add(memory, pl_str("content-type"), pl_str("application/json"));
    headers_len = memory->len;
    pl_json_begin_object(&w, NULL);
    pl_json_put_bytes(&w, "code", code);
    pl_json_put_bytes(&w, "message", pl_public_message(code, pl_str(pl_reply_sentence(reply))));
    if (pl_reason_details(reply->why, reply->rc, &details))
        pl_json_put_item(&w, "refusal", PL_JSON_PLAIN, details);
    pl_json_end_object(&w);
    if (pl_buf_status(memory) != 0)
        return (struct pl_route_response){ .status = 500 };
    return (struct pl_route_response){ .status = pl_error_http_status(code),
                                       .headers = pl_bytes(memory->data, headers_len),
                                       .body =
                                           pl_bytes(memory->data + headers_len, memory->len - headers_len) };
}

int pl_database_request(lua_State *L)
{
    struct pl_route_response response;
    struct pl_call *call;
    int rc;

    if (pl_perilune_transaction(pl_database_check(L, DB)) != NULL)
        return luaL_error(L, "request: it cannot be part of a transaction");
    push_fields(L);
    call = pl_call_begin(L, DB, PL_OP_CALL);
    rc = ask(L, call);
    if (rc != 0 || ((rc = pl_call_run(L, call)) != 0 && call->lost))
        return pl_call_raise_reply(L, call, rc);
    if (rc != 0)
        response = describe_failure(&call->op->reply, call->rows);
    else
        PL_ASSERT(pl_route_response_decode(call->op->reply.result->payload, &response));
    push_response(L, response);
    pl_call_end(call);
    return 1;
}
