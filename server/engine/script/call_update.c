/* SPDX-License-Identifier: MIT */
#include "engine/script/call_update.h"

#include "engine/script/call_options.h"
#include "engine/script/diagnostics.h"

#include <lauxlib.h>
#include <stdio.h>
#include <stdlib.h>

/* lua/perilune/client/update.lua writes the same expression for a server. */
static const struct clause {
    const char *field, *word;
    const char *sign; /* between an attribute and its value; NULL: the field is a list of names */
} clauses[] = { { "set", "SET ", "=" },
                { "remove", "REMOVE ", NULL },
                { "add", "ADD ", " " },
                { "delete", "DELETE ", " " } };

enum { CLAUSE_COUNT = sizeof clauses / sizeof clauses[0], ATTRIBUTES_MAX = 255, PLACEHOLDER_MAX = 16 };

/* An attribute's share of the text is at most ",#u_255=:u_255", so the most attributes fit into an expression. */
struct writer {
    struct pl_call *call;
    uint32_t count; /* attributes so far */
    size_t len;
    char text[ATTRIBUTES_MAX * 15 + 32];
};

static void check_fields(lua_State *L, int index)
{
    for (lua_pushnil(L); lua_next(L, index) != 0; lua_pop(L, 1)) {
        const char *field = lua_type(L, -2) == LUA_TSTRING ? lua_tostring(L, -2) : "";
        int i = 0;

        while (i < CLAUSE_COUNT && strcmp(field, clauses[i].field) != 0)
            i++;
        if (i == CLAUSE_COUNT)
            luaL_error(L, "update: expected set, remove, add and delete, got %s",
                       luaL_tolstring(L, -2, NULL));
        if (!lua_istable(L, -1))
            luaL_error(L, "update: %s: expected a table, got a %s", field, luaL_typename(L, -1));
    }
}

static int by_bytes(const void *a, const void *b)
{
    return pl_bytes_compare(*(const struct pl_bytes *)a, *(const struct pl_bytes *)b);
}

/* The clause's table is on top. The names are sorted, so that a repeated transaction matches its token. */
static int read_names(lua_State *L, const struct clause *clause, struct writer *w, struct pl_bytes *names,
                      uint32_t *count)
{
    int table = lua_gettop(L), name = clause->sign == NULL ? table + 2 : table + 1, rc = 0;

    for (lua_pushnil(L); rc == 0 && lua_next(L, table) != 0; lua_pop(L, 1)) {
        if (lua_type(L, name) != LUA_TSTRING || (clause->sign == NULL && !lua_isinteger(L, table + 1)))
            luaL_error(L, "update: %s: expected %s", clause->field,
                       clause->sign == NULL ? "a list of attributes' names" : "attributes' names as keys");
        if (lua_rawlen(L, name) == 0)
            rc = pl_operation_refuse(w->call->op, PL_EINVALID,
                                     "update: %s: an attribute's name cannot be empty", clause->field);
        else if (w->count + *count == ATTRIBUTES_MAX)
            rc = pl_operation_refuse(w->call->op, PL_EINVALID, "an update has at most %d attributes",
                                     ATTRIBUTES_MAX);
        else
            rc = pl_call_text(L, name, w->call, "attribute's name in the update", &names[(*count)++]);
    }
    lua_settop(L, table);
    if (rc == 0)
        qsort(names, *count, sizeof *names, by_bytes);
    return rc;
}

static void append(struct writer *w, struct pl_bytes text)
{
    memcpy(w->text + w->len, text.data, text.len);
    w->len += text.len;
}

static int append_placeholder(struct writer *w, char sign, struct pl_bytes *out)
{
    char name[PLACEHOLDER_MAX];
    int len = snprintf(name, sizeof name, "%cu_%u", sign, (unsigned)w->count);

    *out = pl_arena_copy(&w->call->op->arena, pl_bytes(name, (size_t)len));
    if (out->data == NULL)
        return PL_ENOMEM;
    append(w, *out);
    return 0;
}

/* Such as "Count + 1" for the attribute Count. */
static bool looks_like_a_sum(struct pl_bytes attribute, struct pl_bytes text)
{
    size_t at = attribute.len;

    return text.len > at + 3 && pl_bytes_has_prefix(text, attribute) &&
           (memcmp(text.data + at, " + ", 3) == 0 || memcmp(text.data + at, " - ", 3) == 0) &&
           text.data[at + 3] >= '0' && text.data[at + 3] <= ':';
}

static int write_value(lua_State *L, struct pl_bytes attribute, struct writer *w)
{
    const char *name = lua_pushlstring(L, attribute.data, attribute.len);
    struct pl_bytes placeholder;
    struct pl_value value;
    int rc;

    lua_pushvalue(L, -1);
    lua_rawget(L, -3);
    rc = pl_call_value(L, lua_gettop(L), w->call, name, &value);
    lua_pop(L, 2);
    if (rc == 0 && value.type == PL_TYPE_S && looks_like_a_sum(attribute, value.payload))
        pl_diagnostics_warn_caller(L,
                                   "update: a sum in quotes is stored as text: use add = { Name = number }");
    if (rc == 0)
        rc = append_placeholder(w, ':', &placeholder);
    return rc != 0 ? rc : pl_options_add_value(w->call, placeholder, value);
}

static int write_clause(lua_State *L, const struct clause *clause, struct writer *w)
{
    struct pl_bytes names[ATTRIBUTES_MAX], placeholder;
    uint32_t count = 0;
    int rc = read_names(L, clause, w, names, &count);

    for (uint32_t i = 0; rc == 0 && i < count; i++) {
        append(w, pl_str(i > 0 ? "," : w->count > 0 ? " " : ""));
        append(w, pl_str(i > 0 ? "" : clause->word));
        w->count++;
        rc = append_placeholder(w, '#', &placeholder);
        if (rc == 0)
            rc = pl_options_add_name(w->call, placeholder, names[i]);
        if (rc == 0 && clause->sign != NULL) {
            append(w, pl_str(clause->sign));
            rc = write_value(L, names[i], w);
        }
    }
    return rc;
}

static int take_table(lua_State *L, int index, struct pl_call *call)
{
    struct pl_asked *asked = &call->op->asked;
    struct writer w = { .call = call };
    int rc = 0;

    luaL_checkstack(L, 8, NULL);
    check_fields(L, index);
    asked->params.generated_placeholders = asked->params.name_count == 0 && asked->params.value_count == 0;
    for (int i = 0; rc == 0 && i < CLAUSE_COUNT; i++) {
        lua_pushstring(L, clauses[i].field);
        if (lua_rawget(L, index) == LUA_TTABLE)
            rc = write_clause(L, &clauses[i], &w);
        lua_pop(L, 1);
    }
    if (rc == 0 && w.count == 0) {
        lua_pushliteral(L, "add");
        if (lua_rawget(L, index) == LUA_TTABLE)
            pl_diagnostics_warn_caller(L, "update: nothing is added: check whether the number is nil");
        lua_pop(L, 1);
    }
    if (rc != 0 || w.count == 0)
        return rc;
    asked->update_text = pl_arena_copy(&call->op->arena, pl_bytes(w.text, w.len));
    return asked->update_text.data == NULL ? PL_ENOMEM : 0;
}

int pl_update_take(lua_State *L, int index, struct pl_call *call)
{
    if (lua_istable(L, index))
        return take_table(L, lua_absindex(L, index), call);
    return pl_call_text(L, index, call, "update expression", &call->op->asked.update_text);
}
