/* SPDX-License-Identifier: MIT */
#include "engine/script/library/bind_errand.h"

#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/diagnostics/rules.h"
#include "engine/script/library/bind_caller.h"
#include "engine/script/library/bind_json.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_contents.h"
#include "engine/script/values/bind_refusal.h"
#include "engine/script/values/bind_value.h"
#include "model/jwt.h"
#include "model/password.h"

#include <lauxlib.h>

static const char host_key; /* in the registry */

void pl_errand_host_set(lua_State *L, const struct pl_errand_host *host)
{
    lua_pushlightuserdata(L, (void *)host);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &host_key);
}

static void run_for_program(lua_State *L, struct pl_errand *errand)
{
    const struct pl_errand_host *host;

    if (errand->kind != PL_ERRAND_CHECK_JWT) {
        pl_password_run(errand);
        return;
    }
    lua_rawgetp(L, LUA_REGISTRYINDEX, &host_key);
    host = lua_touserdata(L, -1);
    lua_pop(L, 1);
    host->check(L, errand);
}

static void run_for_function(lua_State *L, const char *name, struct pl_errand *errand)
{
    struct pl_run_context *context = pl_run_context_of(L);

    if (context == NULL) {
        luaL_error(L, "perilune.%s takes long, so only a procedure, a job or a deliver function may call it",
                   name);
        return;
    }
    context->is_personal = true;
    if (!context->run_errand(context, errand)) {
        if (pl_sandbox_of(L) != NULL)
            pl_sandbox_restart(L);
        luaL_error(L, "perilune.%s ends this run", name);
    }
}

/* Returns only if the errand has succeeded. A wrong password or token is a refusal with `code`. */
static void run(lua_State *L, const char *name, struct pl_errand *errand, const char *code)
{
    if (pl_rules_of_run(L) == NULL)
        run_for_program(L, errand);
    else
        run_for_function(L, name, errand);
    if (errand->rc == 0)
        return;
    if (errand->rc != PL_EREJECTED)
        luaL_error(L, "perilune.%s: %s", name, errand->problem);
    lua_settop(L, 0);
    lua_createtable(L, 0, 2);
    lua_pushstring(L, code);
    lua_setfield(L, 1, "code");
    lua_pushstring(L, errand->problem);
    lua_setfield(L, 1, "message");
    pl_refusal_raise(L);
}

static struct pl_bytes check_string(lua_State *L, int arg)
{
    luaL_checktype(L, arg, LUA_TSTRING);
    return pl_bytes(lua_tostring(L, arg), lua_rawlen(L, arg));
}

int pl_errand_hash_password(lua_State *L)
{
    struct pl_errand errand = { .kind = PL_ERRAND_HASH_PASSWORD, .arguments = { check_string(L, 1) } };

    pl_diagnostics_take_arguments(L, 1);
    run(L, "hash_password", &errand, NULL);
    lua_pushstring(L, errand.hash);
    return 1;
}

/* `user and user.Hash` may be false, and an attribute may be null. */
int pl_errand_check_password(lua_State *L)
{
    bool has_hash = lua_toboolean(L, 1) && pl_value_type_of(L, 1) != PL_TYPE_NULL;
    struct pl_errand errand = { .kind = PL_ERRAND_CHECK_PASSWORD, .arguments = { check_string(L, 2) } };

    pl_diagnostics_take_arguments(L, 2);
    errand.stored_hash = has_hash ? check_string(L, 1) : pl_str("");
    run(L, "check_password", &errand, "wrong_password");
    lua_pushboolean(L, true);
    return 1;
}

/* ---- tokens ----------------------------------------------------------------------------------------- */

enum { JWT = 1, PROVIDER };

/* The text stays on the stack. */
static struct pl_bytes take_field(lua_State *L, const char *name, bool is_required)
{
    lua_pushstring(L, name);
    if (lua_rawget(L, PROVIDER) == LUA_TNIL && !is_required)
        return pl_str("");
    if (lua_type(L, -1) != LUA_TSTRING || lua_rawlen(L, -1) == 0)
        luaL_error(L, "check_jwt: %s must be a string that is not empty", name);
    return pl_bytes(lua_tostring(L, -1), lua_rawlen(L, -1));
}

static void take_provider(lua_State *L, struct pl_provider *out)
{
    static const char *const names[] = { "issuer", "audience", "keys_url", NULL };

    pl_value_unview(L, PROVIDER);
    luaL_checktype(L, PROVIDER, LUA_TTABLE);
    pl_contents_inherit(L, PROVIDER, names);
    for (lua_pushnil(L); lua_next(L, PROVIDER) != 0; lua_pop(L, 1)) {
        const char *name = lua_type(L, -2) == LUA_TSTRING ? lua_tostring(L, -2) : "a value without a name";
        const char *const *known = names;

        while (*known != NULL && strcmp(name, *known) != 0)
            known++;
        if (*known == NULL)
            luaL_error(L, "check_jwt: expected the fields issuer, audience and keys_url, found %s", name);
    }
    out->issuer = take_field(L, "issuer", true);
    out->audience = take_field(L, "audience", true);
    out->keys_url = take_field(L, "keys_url", false);
}

/* A route passes whatever its header had, so nil is a bad token too. */
int pl_errand_check_jwt(lua_State *L)
{
    struct pl_errand errand = { .kind = PL_ERRAND_CHECK_JWT, .arguments = { pl_str("") } };

    pl_diagnostics_take_arguments(L, PROVIDER);
    if (!lua_isnil(L, JWT))
        errand.jwt = check_string(L, JWT);
    take_provider(L, &errand.provider);
    run(L, "check_jwt", &errand, "bad_token");
    pl_lua_json_decode(L, pl_jwt_claims(errand.jwt, lua_newuserdatauv(L, errand.jwt.len, 0)));
    lua_pushlstring(L, errand.provider.issuer.data, errand.provider.issuer.len);
    lua_pushliteral(L, "|");
    lua_getfield(L, -3, "sub");
    lua_concat(L, 3);
    lua_insert(L, -2);
    return 2;
}
