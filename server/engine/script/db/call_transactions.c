/* SPDX-License-Identifier: MIT */
#include "engine/script/db/call.h"
#include "engine/script/db/call_methods.h"
#include "engine/script/db/call_mistakes.h"
#include "engine/script/db/call_options.h"
#include "engine/script/db/call_update.h"
#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/library/bind_caller.h"
#include "engine/script/values/bind_contents.h"
#include "engine/script/values/bind_copy.h"
#include "engine/script/values/bind_item.h"
#include "engine/script/values/bind_refusal.h"
#include "engine/script/values/bind_value.h"
#include "model/exceeded.h"
#include "model/transaction.h"

/*
 *     db:transact({ { put = "Users", item = {..} }, { check = "Users", key = {..}, condition = ".." } }, opts)
 *         true; or nil, a sentence, a code, and for each item its reason
 *     db:transact({ { get = "Users", key = {..}, project = ".." } }, opts)
 *         the items in that order, nil where there is none, and how many were asked for as `n`
 *     db:call(procedure, args, opts)
 *     db:eval(source, args, opts)
 *         its result, or true if it has none; or nil, a message and a code
 */
enum { REQUEST = 2, OPTIONS, BOX, ENTRY };

#define GUARDED                                                                                              \
    (PL_LUA_BIT(CONDITION) | PL_LUA_BIT(ARGS) | PL_LUA_BIT(NAMES) | PL_LUA_BIT(VALUES) |                     \
     PL_LUA_BIT(ON_FAILURE))

/* Each action, the member for its item or key, and the options that it may have. */
static const struct action {
    enum pl_operation_name name;
    const char *word, *subject;
    uint32_t allowed;
} actions[] = {
    { PL_OP_PUT, "put", "item", PL_LUA_BIT(PUT) | PL_LUA_BIT(ITEM) | GUARDED },
    { PL_OP_UPDATE, "update", "key",
      PL_LUA_BIT(UPDATE) | PL_LUA_BIT(KEY) | PL_LUA_BIT(EXPRESSION) | GUARDED },
    { PL_OP_DELETE, "delete", "key", PL_LUA_BIT(DELETE) | PL_LUA_BIT(KEY) | GUARDED },
    { PL_OP_CONDITION_CHECK, "check", "key", PL_LUA_BIT(CHECK) | PL_LUA_BIT(KEY) | GUARDED },
    { PL_OP_GET, "get", "key", PL_LUA_BIT(GET) | PL_LUA_BIT(KEY) | PL_LUA_BIT(PROJECT) | PL_LUA_BIT(NAMES) },
};

enum { ACTION_COUNT = sizeof actions / sizeof actions[0] };

/* ---- the request ------------------------------------------------------------------------------------ */

/* The entry has a function under this name. Its class may have methods such as `get` and `update`. */
static bool is_method(lua_State *L, const char *name)
{
    bool is_inherited;

    lua_pushstring(L, name);
    is_inherited = lua_rawget(L, ENTRY) == LUA_TNIL;
    lua_pop(L, 1);
    return is_inherited;
}

/* Find the action of the entry. The name of its table is then on top of the stack. */
static int find_action(lua_State *L, struct pl_call *call, lua_Integer i, const struct action **out)
{
    const struct action *found = NULL;

    for (int a = 0; a < ACTION_COUNT; a++) {
        int type = lua_getfield(L, ENTRY, actions[a].word);

        if (type == LUA_TNIL || (type == LUA_TFUNCTION && is_method(L, actions[a].word))) {
            lua_pop(L, 1);
            continue;
        }
        if (found != NULL)
            return pl_operation_refuse(call->op, PL_EINVALID,
                                       "TransactItems can only contain one of Check, Put, Update or Delete");
        found = &actions[a];
    }
    if (found == NULL)
        luaL_error(L, "transact: item %I: expected one of put, update, delete, check or get", (LUAI_UACINT)i);
    if (lua_type(L, -1) != LUA_TSTRING)
        luaL_error(L, "transact: item %I: expected a table's name as %s, got a %s", (LUAI_UACINT)i,
                   found->word, luaL_typename(L, -1));
    *out = found;
    return 0;
}

/* What was read into the call belongs to the child. Its memory is the call's, which lives long enough. */
static void hand_down(struct pl_operation *op, struct pl_operation *child)
{
    child->asked.params = op->asked.params;
    child->asked.params.arena = &child->arena;
    child->asked.condition_text = op->asked.condition_text;
    child->asked.condition_name = op->asked.condition_name;
    child->asked.condition_args = op->asked.condition_args;
    child->asked.update_text = op->asked.update_text;
    child->asked.projection_text = op->asked.projection_text;
    child->asked.return_old_on_failure = op->asked.return_old_on_failure;
    op->asked.params = (struct pl_expr_params){ .arena = &op->arena };
    op->asked.condition_text = op->asked.condition_name = op->asked.update_text = op->asked.projection_text =
        pl_bytes(NULL, 0);
    op->asked.condition_args = NULL;
    op->asked.return_old_on_failure = false;
}

static int take_child(lua_State *L, struct pl_call *call, lua_Integer i)
{
    struct pl_operation *op = call->op, *child = &op->children[i - 1];
    const struct action *action = NULL;
    int rc;

    pl_operation_init(child, PL_OP_GET);
    op->child_count = (uint32_t)i;
    rc = find_action(L, call, i, &action);
    if (rc != 0)
        return rc;
    child->name = action->name;
    rc = pl_call_text(L, -1, call, "table's name", &child->asked.table_name);
    if (rc == 0)
        rc = pl_options_read(L, ENTRY, action->allowed, call);
    if (rc == 0 && action->name == PL_OP_UPDATE && lua_getfield(L, ENTRY, "expression") != LUA_TNIL &&
        !lua_isstring(L, -1))
        rc = pl_update_take(L, -1, call);
    if (rc != 0)
        return rc;
    hand_down(op, child);
    if (lua_getfield(L, ENTRY, action->subject) != LUA_TTABLE && pl_item_view_test(L, -1) == NULL)
        luaL_error(L, "transact: item %I: expected a table as %s, got a %s", (LUAI_UACINT)i, action->subject,
                   luaL_typename(L, -1));
    return pl_call_item(L, lua_gettop(L), call, child, &child->asked.item);
}

static int choose_name(struct pl_operation *op)
{
    bool reads = op->children[0].name == PL_OP_GET;

    op->name = reads ? PL_OP_TRANSACT_GET : PL_OP_TRANSACT_WRITE;
    for (uint32_t i = 1; i < op->child_count; i++)
        if ((op->children[i].name == PL_OP_GET) != reads)
            return pl_operation_refuse(op, PL_EINVALID, "a transaction reads or writes: get stands alone");
    if (reads && op->asked.token.data != NULL)
        return pl_operation_refuse(op, PL_EINVALID,
                                   "a transaction that reads takes no token: it may be asked again");
    return 0;
}

/* The entries are read again after a refusal. So if one is a view, the whole request is replaced by a copy. */
static int push_entry(lua_State *L, lua_Integer i)
{
    int type = lua_rawgeti(L, REQUEST, i);

    if (type != LUA_TUSERDATA)
        return type;
    lua_settop(L, BOX);
    lua_pushcfunction(L, pl_copy);
    lua_pushvalue(L, REQUEST);
    lua_call(L, 1, 1);
    lua_replace(L, REQUEST);
    return lua_rawgeti(L, REQUEST, i);
}

static int take(lua_State *L, struct pl_call *call)
{
    struct pl_operation *op = call->op;
    lua_Integer count = pl_call_list_length(L, REQUEST, "transact");
    int rc = pl_transaction_check_count((uint64_t)count, pl_operation_why(op));

    if (rc != 0)
        return rc;
    luaL_checkstack(L, 16, NULL);
    op->children = pl_arena_zalloc(&op->arena, (size_t)count, sizeof *op->children);
    if (op->children == NULL)
        return PL_ENOMEM;
    for (lua_Integer i = 1; i <= count && rc == 0; i++) {
        lua_settop(L, BOX);
        if (push_entry(L, i) != LUA_TTABLE)
            luaL_error(L, "transact: item %I: expected a table, got a %s", (LUAI_UACINT)i,
                       luaL_typename(L, -1));
        rc = take_child(L, call, i);
    }
    lua_settop(L, BOX);
    return rc != 0 ? rc : choose_name(op);
}

/* ---- the result ------------------------------------------------------------------------------------- */

static void push_reason(lua_State *L, const struct pl_call *call, const struct pl_operation *child)
{
    const struct pl_reply *reply = &child->reply;
    struct pl_bytes code = pl_transaction_reason_code(reply->rc);
    struct pl_reason room;

    lua_newtable(L);
    lua_pushlstring(L, code.data, code.len);
    lua_setfield(L, -2, "code");
    if (reply->rc == 0)
        return;
    lua_pushstring(L, pl_exceeded_name_limit(reply->rc, pl_reply_sentence(reply), &room));
    lua_setfield(L, -2, "message");
    if (reply->rc == PL_EREJECTED && reply->duplicate != NULL) {
        pl_item_push_copy(L, *reply->duplicate);
        lua_setfield(L, -2, "duplicate");
    }
    if (pl_refusal_push_fields(L, reply->rc, reply->why))
        lua_setfield(L, -2, "refusal");
    if (!reply->has_item)
        return;
    pl_call_push_item(L, call, child, reply->item);
    lua_setfield(L, -2, "item");
}

/* The sentence may be too long for a reason. The call's memory holds it while Lua copies it. */
static int push_cancellation(lua_State *L, struct pl_call *call)
{
    const struct pl_operation *op = call->op;
    bool has_code = false;

    pl_buf_clear(call->rows);
    pl_transaction_write_sentence(call->rows, op);
    if (pl_buf_status(call->rows) != 0)
        return pl_call_fail(L, PL_ENOMEM, NULL);
    lua_pushnil(L);
    lua_pushlstring(L, call->rows->data, call->rows->len);
    lua_pushstring(L, pl_error_code(PL_ECANCELLED));
    lua_createtable(L, (int)op->child_count, 0);
    for (uint32_t i = 0; i < op->child_count; i++) {
        push_reason(L, call, &op->children[i]);
        lua_rawseti(L, -2, (lua_Integer)i + 1);
    }
    for (uint32_t i = 0; i < op->child_count && !has_code; i++)
        has_code = pl_refusal_push_fields(L, op->children[i].reply.rc, op->children[i].reply.why);
    pl_call_end(call);
    return has_code ? 5 : 4;
}

static bool is_handled(lua_State *L, const struct pl_operation *op, uint32_t i)
{
    bool is;

    lua_rawgeti(L, REQUEST, (lua_Integer)i + 1);
    is = pl_options_expect_failure(L, -1, &op->children[i], op->children[i].reply.rc);
    lua_pop(L, 1);
    return is;
}

/* The function's error names the first refused action, so the handled ones before it lose their reasons. */
static bool has_unhandled_refusal(lua_State *L, struct pl_operation *op, int rc)
{
    uint32_t i = 0;

    if (op->name != PL_OP_TRANSACT_WRITE || rc != PL_ECANCELLED)
        return op->name == PL_OP_TRANSACT_WRITE;
    while (i < op->child_count && (op->children[i].reply.rc == 0 || is_handled(L, op, i)))
        i++;
    if (i == op->child_count)
        return false;
    while (i > 0)
        op->children[--i].reply.rc = 0;
    return true;
}

static int refuse(lua_State *L, struct pl_call *call, int rc)
{
    if (!call->is_of_program && has_unhandled_refusal(L, call->op, rc))
        pl_call_refused(L, call, rc);
    if (rc != PL_ECANCELLED)
        return pl_call_fail_reply(L, call, rc);
    call->engine->failed(L, call, rc);
    return push_cancellation(L, call);
}

static void push_items(lua_State *L, const struct pl_call *call)
{
    const struct pl_operation *op = call->op;

    lua_createtable(L, (int)op->child_count, 1);
    lua_pushinteger(L, op->child_count);
    lua_setfield(L, -2, "n");
    for (uint32_t i = 0; i < op->child_count; i++) {
        if (!op->children[i].reply.has_item)
            continue;
        pl_call_push_item(L, call, &op->children[i], op->children[i].reply.item);
        lua_rawseti(L, -2, (lua_Integer)i + 1);
    }
}

static int transact_function(lua_State *L)
{
    struct pl_call *call = pl_call_begin(L, 1, PL_OP_COMMIT);

    pl_call_end(call);
    luaL_argcheck(L, call->engine->transact != NULL, REQUEST,
                  "only an embedding program can pass a function: in a module, use a procedure");
    luaL_argcheck(L, lua_isnil(L, OPTIONS), OPTIONS, "a function takes no options");
    return call->engine->transact(L);
}

static int transact(lua_State *L)
{
    struct pl_call *call;
    int rc;

    pl_diagnostics_take_arguments(L, OPTIONS);
    if (lua_isfunction(L, REQUEST))
        return transact_function(L);
    pl_contents_check(L, REQUEST, "transact");
    luaL_checktype(L, REQUEST, LUA_TTABLE);
    call = pl_call_begin(L, 1, PL_OP_TRANSACT_WRITE);
    rc = pl_options_read(L, OPTIONS, PL_LUA_BIT(TOKEN) | PL_LUA_BIT(CAPACITY), call);
    if (rc == 0)
        rc = take(L, call);
    if (rc == 0)
        rc = pl_call_run(L, call);
    if (rc != 0)
        return refuse(L, call, rc);
    pl_options_charge(L, OPTIONS, call);
    if (call->op->name == PL_OP_TRANSACT_GET)
        push_items(L, call);
    else
        lua_pushboolean(L, 1);
    pl_call_end(call);
    return 1;
}

/* A program does not see what a chunk prints, but it must see the warnings. */
static void pass_on_warnings(lua_State *L, struct pl_bytes printed)
{
    enum { SKIPPED = sizeof PL_PRINTED_WARNING - 1 };

    for (const char *end; printed.len > 0 && (end = memchr(printed.data, '\n', printed.len)) != NULL;) {
        size_t len = (size_t)(end - printed.data);

        if (pl_bytes_has_prefix(printed, pl_str(PL_PRINTED_WARNING "EVAL:"))) {
            pl_diagnostics_warn_caller(L, lua_pushlstring(L, printed.data + SKIPPED, len - SKIPPED));
            lua_pop(L, 1);
        }
        printed = pl_bytes(end + 1, printed.len - len - 1);
    }
}

static int call_or_eval(lua_State *L, bool is_eval)
{
    struct pl_call *call;
    int rc;

    pl_diagnostics_take_arguments(L, 4);
    luaL_checktype(L, 2, LUA_TSTRING);
    luaL_argexpected(L, lua_isnil(L, 3) || lua_istable(L, 3) || pl_item_view_test(L, 3) != NULL, 3, "table");
    if (!is_eval)
        pl_caller_take_option(L, 4);
    call = pl_call_begin(L, 1, PL_OP_CALL);
    call->op->asked.procedure = pl_str(PL_EVAL_PROCEDURE);
    rc = is_eval ? pl_call_text(L, 2, call, "source", &call->op->asked.lua_source)
                 : pl_call_text(L, 2, call, "procedure's name", &call->op->asked.procedure);
    if (rc == 0)
        rc = pl_options_read(
            L, 4, PL_LUA_BIT(TOKEN) | (is_eval ? 0 : PL_LUA_BIT(WAIT_MS) | PL_LUA_BIT(ON_FAILURE)), call);
    if (rc == 0 && !is_eval)
        rc = pl_caller_name(L, 5, call);
    if (rc == 0 && !lua_isnil(L, 3))
        rc = pl_call_item(L, 3, call, call->op, &call->op->asked.item);
    if (rc == 0)
        rc = pl_call_run(L, call);
    if (is_eval)
        pass_on_warnings(L, call->op->reply.text);
    if (rc != 0 && call->engine->call_failed != NULL && pl_options_have_on_failure(L, 4))
        call->engine->call_failed(L, call, rc);
    if (rc != 0 && (rc != PL_EREJECTED || !pl_options_have_on_failure(L, 4)))
        pl_call_refused(L, call, rc);
    if (rc != 0)
        return pl_call_fail_reply(L, call, rc);
    if (call->op->reply.result == NULL)
        lua_pushboolean(L, 1);
    else if (call->op->reply.result->type == PL_TYPE_NULL)
        lua_pushnil(L);
    else
        pl_value_push_copy(L, *call->op->reply.result);
    pl_call_end(call);
    return 1;
}

static int call_procedure(lua_State *L)
{
    return call_or_eval(L, false);
}

int pl_call_eval(lua_State *L)
{
    return call_or_eval(L, true);
}

const luaL_Reg pl_transaction_methods[] = {
    { "call", call_procedure },
    { "transact", transact },
    { NULL, NULL },
};
