/* SPDX-License-Identifier: MIT */
#include "engine/script/db/call_update.h"

#include "engine/script/db/call_mistakes.h"
#include "engine/script/db/call_options.h"
#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/diagnostics/rules.h"
#include "engine/script/values/bind_contents.h"
#include "engine/script/values/bind_flat.h"
#include "engine/script/values/bind_item.h"
#include "model/blind_write.h"
#include "model/expr/simple_update.h"

#include <lauxlib.h>
#include <stdio.h>
#include <stdlib.h>

/* In the order of enum pl_action_kind. lua/perilune/client/update.lua writes the same expression for a server. */
static const struct clause {
    const char *field, *word;
    const char *sign;    /* between an attribute and its value; NULL: the field is a list of names */
    const char *example; /* what follows a path in the string form */
} clauses[] = { { "set", "SET ", "=", " = :value" },
                { "remove", "REMOVE ", NULL, "" },
                { "add", "ADD ", " ", " :value" },
                { "delete", "DELETE ", " ", " :value" } };

enum { CLAUSE_COUNT = sizeof clauses / sizeof clauses[0], ATTRIBUTES_MAX = 255, PLACEHOLDER_MAX = 16 };

/* An attribute's share of the text is at most ",#u_255=:u_255", so the most attributes fit into an expression. */
struct writer {
    struct pl_call *call;
    uint32_t count; /* attributes so far */
    size_t len;
    char text[ATTRIBUTES_MAX * 15 + 32];
};

/* CLAUSE_COUNT: the value at `index` names none. */
static int find_clause(lua_State *L, int index)
{
    struct pl_bytes field = pl_str("");
    int i = 0;

    if (lua_type(L, index) == LUA_TSTRING)
        field.data = lua_tolstring(L, index, &field.len);
    while (i < CLAUSE_COUNT &&
           (field.data[0] != clauses[i].field[0] || strcmp(field.data, clauses[i].field) != 0))
        i++;
    return i < CLAUSE_COUNT && field.len == strlen(clauses[i].field) ? i : CLAUSE_COUNT;
}

static void check_fields(lua_State *L, int index)
{
    for (lua_pushnil(L); lua_next(L, index) != 0; lua_pop(L, 1)) {
        int i = find_clause(L, -2);

        if (i == CLAUSE_COUNT)
            luaL_error(L, "update: expected set, remove, add and delete, got %s",
                       luaL_tolstring(L, -2, NULL));
        if (!lua_istable(L, -1) && pl_item_view_test(L, -1) == NULL)
            luaL_error(L, "update: %s: expected a table, got a %s", clauses[i].field, luaL_typename(L, -1));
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

    if (rc == 0 && count == 0 && clause == &clauses[PL_ACTION_ADD])
        pl_rules_raise(L, "update: nothing is added", "",
                       ": check whether the number is nil, or leave out add");
    for (uint32_t i = 0; rc == 0 && i < count; i++) {
        if (pl_name_looks_like_path(names[i]))
            pl_call_report_path(L, clause->field, names[i], clause->word, clause->example);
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

    check_fields(L, index);
    asked->params.generated_placeholders = asked->params.name_count == 0 && asked->params.value_count == 0;
    for (int i = 0; rc == 0 && i < CLAUSE_COUNT; i++) {
        lua_pushstring(L, clauses[i].field);
        lua_rawget(L, index);
        pl_contents_check(L, -1, clauses[i].field);
        if (lua_istable(L, -1))
            rc = write_clause(L, &clauses[i], &w);
        lua_pop(L, 1);
    }
    if (rc != 0)
        return rc;
    if (w.count == 0)
        pl_rules_raise(L, "update: nothing is changed, because Lua drops a field that is nil", "",
                       ": to remove an attribute, use remove = { \"Name\" }. If there is no change, leave "
                       "out the update");
    asked->update_text = pl_arena_copy(&call->op->arena, pl_bytes(w.text, w.len));
    return asked->update_text.data == NULL ? PL_ENOMEM : 0;
}

/* ---- simple updates, which need no text. Whatever gets an error is left to take_table() ---- */

struct simple {
    struct pl_call *call;
    uint32_t count;
    struct pl_simple_action actions[PL_SIMPLE_ACTIONS_MAX]; /* in the order of the text */
};

/*
 * The value is on top of the stack. Together the values stay below the size of an item, which only a text is checked
 * for.
 */
static bool take_operand(lua_State *L, struct simple *s, struct pl_simple_action *action)
{
    if (pl_call_value(L, lua_gettop(L), s->call, NULL, &action->value) != 0 ||
        action->value.whole.len > PL_ITEM_SIZE_MAX / PL_SIMPLE_ACTIONS_MAX / 2)
        return false;
    return action->value.type != PL_TYPE_S || !looks_like_a_sum(action->name, action->value.payload);
}

static bool comes_before(const struct pl_simple_action *a, const struct pl_simple_action *b)
{
    return a->kind != b->kind ? a->kind < b->kind : pl_bytes_compare(a->name, b->name) < 0;
}

/* A key and a value of the clause's table are on top of the stack. */
static bool take_action(lua_State *L, struct simple *s, enum pl_action_kind kind)
{
    struct pl_simple_action action = { .kind = kind };
    uint32_t at = s->count;

    if (s->count == PL_SIMPLE_ACTIONS_MAX ||
        !(kind == PL_ACTION_REMOVE ? lua_isinteger(L, -2) && pl_flat_read_name(L, -1, &action.name)
                                   : pl_flat_read_name(L, -2, &action.name) && take_operand(L, s, &action)))
        return false;
    if (pl_name_looks_like_path(action.name))
        return false;
    for (; at > 0 && comes_before(&action, &s->actions[at - 1]); at--)
        s->actions[at] = s->actions[at - 1];
    s->actions[at] = action;
    s->count++;
    return true;
}

/* A failure leaves values on the stack. */
static bool take_actions(lua_State *L, int index, struct simple *s)
{
    for (lua_pushnil(L); lua_next(L, index) != 0; lua_pop(L, 1)) {
        int clause = find_clause(L, -2);
        uint32_t count_before = s->count;

        if (clause == CLAUSE_COUNT || !lua_istable(L, -1))
            return false;
        for (lua_pushnil(L); lua_next(L, -2) != 0; lua_pop(L, 1))
            if (!take_action(L, s, (enum pl_action_kind)clause))
                return false;
        if (lua_getmetatable(L, -1))
            return false; /* it may hide or inherit contents */
        if (s->count == count_before && clause == PL_ACTION_ADD)
            return false;
    }
    return s->count > 0;
}

/*
 * A write that goes into a write buffer needs only its tree. Others may be sent to another node, or be prepared again.
 * The placeholders of the text would also change the message about unused ones, and a condition could use them.
 */
static bool needs_text(const struct pl_call *call)
{
    const struct pl_asked *asked = &call->op->asked;

    if (call->op->name != PL_OP_UPDATE || (!call->is_of_procedure && !pl_write_is_blind(call->op)))
        return true;
    if (asked->condition_text.len > 0)
        return memmem(asked->condition_text.data, asked->condition_text.len, "u_", 2) != NULL;
    return asked->params.name_count > 0 || asked->params.value_count > 0;
}

static bool take_simple(lua_State *L, int index, struct pl_call *call)
{
    struct simple s;
    int top = lua_gettop(L);

    s.call = call;
    s.count = 0;
    if (take_actions(L, index, &s) &&
        pl_simple_update_make(&call->op->arena, s.actions, s.count, &call->op->plan.update) == 0)
        return true;
    lua_settop(L, top);
    call->op->reply = (struct pl_reply){ 0 };
    return false;
}

int pl_update_take(lua_State *L, int index, struct pl_call *call)
{
    static const char *const fields[] = { "set", "remove", "add", "delete", NULL };

    if (lua_type(L, index) == LUA_TSTRING)
        return pl_call_text(L, index, call, "update expression", &call->op->asked.update_text);
    index = lua_absindex(L, index);
    luaL_checkstack(L, 8, NULL);
    if (lua_getmetatable(L, index)) {
        lua_pop(L, 1);
        pl_contents_refuse_misspelled(L, index, fields);
        pl_contents_inherit(L, index, fields);
    }
    return !needs_text(call) && take_simple(L, index, call) ? 0 : take_table(L, index, call);
}
