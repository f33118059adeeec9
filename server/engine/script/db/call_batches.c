/* SPDX-License-Identifier: MIT */
#include "engine/script/db/call.h"
#include "engine/script/db/call_methods.h"
#include "engine/script/db/call_options.h"
#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/values/bind_contents.h"
#include "engine/script/values/bind_item.h"
#include "engine/script/values/bind_value.h"
#include "model/transaction.h"

/*
 *     db:batch_get({ Users = { key, key } }, opts)                    { Users = { item } }
 *     db:batch_write({ Users = { put = { item }, delete = { key } } })   true
 *
 * A second result, in the form of the first argument, has what was not processed because there was no
 * throughput for it, or because it was beyond 16 MB. In a transaction a batch may be empty, and has only the transaction's limits.
 */
enum { REQUEST = 2, OPTIONS, BOX, BATCH_GET_MAX = 100, BATCH_WRITE_MAX = 25 };

struct batch {
    struct pl_call *call;
    uint32_t count; /* children counted, or made */
    uint32_t room;  /* for children; 0: they are being counted */
};

static int too_many(struct pl_call *call, const char *operation, uint32_t most)
{
    return pl_operation_refuse(call->op, PL_EINVALID, "Too many items requested for the %s call (limit: %u)",
                               operation, most);
}

/* Raises an error about the value on top of the stack. */
static void refuse_type(lua_State *L, const char *expected, struct pl_bytes table)
{
    const char *type = luaL_typename(L, -1);

    luaL_error(L, "%s %s, got a %s", expected, lua_pushlstring(L, table.data, table.len), type);
}

static int make_child(lua_State *L, struct batch *batch, struct pl_bytes table, enum pl_operation_name name)
{
    struct pl_operation *op = batch->call->op, *child = &op->children[batch->count];

    if (batch->count == batch->room) /* a finalizer of the program may change the tables in between */
        luaL_error(L, "batch: the request grew while it was read");
    pl_operation_init(child, name);
    op->child_count = ++batch->count;
    child->asked.table_name = table;
    child->asked.consistent = op->asked.consistent;
    child->asked.projection_text = op->asked.projection_text;
    child->asked.params = op->asked.params;
    child->asked.params.arena = &child->arena;
    child->asked.report = op->asked.report;
    if (!lua_istable(L, -1) && pl_item_view_test(L, -1) == NULL)
        refuse_type(L, "batch: expected tables in the list of", table);
    return pl_call_item(L, lua_gettop(L), batch->call, child, &child->asked.item);
}

/* The list on top of the stack. */
static int walk_list(lua_State *L, struct batch *batch, struct pl_bytes table, enum pl_operation_name name)
{
    lua_Integer count;
    int rc = 0;

    pl_contents_check(L, -1, "batch");
    if (!lua_istable(L, -1))
        refuse_type(L, "batch: expected a list for", table);
    count = pl_call_list_length(L, -1, "batch");
    if (batch->room == 0) {
        batch->count += (uint32_t)count;
        if (count > PL_TRANSACTION_WRITES_MAX || batch->count > PL_TRANSACTION_WRITES_MAX)
            batch->count = PL_TRANSACTION_WRITES_MAX + 1;
        return 0;
    }
    for (lua_Integer i = 1; rc == 0 && i <= count; i++) {
        lua_rawgeti(L, -1, i);
        rc = make_child(L, batch, table, name);
        lua_pop(L, 1);
    }
    return rc;
}

static int walk_writes(lua_State *L, struct batch *batch, struct pl_bytes table)
{
    static const char *const fields[] = { "put", "delete", NULL };
    int rc = 0, writes = lua_gettop(L);

    pl_contents_refuse_misspelled(L, writes, fields);
    pl_contents_inherit(L, writes, fields);
    if (!lua_istable(L, writes))
        refuse_type(L, "batch_write: expected { put = {..}, delete = {..} } for", table);
    for (lua_pushnil(L); rc == 0 && lua_next(L, writes) != 0; lua_pop(L, 1)) {
        const char *word = lua_type(L, -2) == LUA_TSTRING ? lua_tostring(L, -2) : "";

        if (strcmp(word, "put") == 0)
            rc = walk_list(L, batch, table, PL_OP_PUT);
        else if (strcmp(word, "delete") == 0)
            rc = walk_list(L, batch, table, PL_OP_DELETE);
        else
            luaL_error(L, "batch_write: expected put and delete, got %s", luaL_tolstring(L, -2, NULL));
    }
    lua_settop(L, writes);
    return rc;
}

static int walk_tables(lua_State *L, struct batch *batch)
{
    bool writes = batch->call->op->name == PL_OP_BATCH_WRITE;
    struct pl_bytes table;
    int rc = 0;

    for (lua_pushnil(L); rc == 0 && lua_next(L, REQUEST) != 0; lua_pop(L, 1)) {
        luaL_argcheck(L, lua_type(L, -2) == LUA_TSTRING, REQUEST, "expected tables' names as keys");
        rc = pl_call_text(L, -2, batch->call, "table's name", &table);
        if (rc == 0)
            rc = writes ? walk_writes(L, batch, table) : walk_list(L, batch, table, PL_OP_GET);
    }
    lua_settop(L, BOX);
    return rc;
}

/* The request is read twice: a child is large, so the children are counted before memory for them is allocated. */
static int take(lua_State *L, struct pl_call *call)
{
    bool writes = call->op->name == PL_OP_BATCH_WRITE;
    const char *name = writes ? "BatchWriteItem" : "BatchGetItem";
    struct batch batch = { .call = call };
    uint32_t total, most = writes ? BATCH_WRITE_MAX : BATCH_GET_MAX;
    int rc;

    pl_contents_check(L, REQUEST, "batch");
    luaL_checktype(L, REQUEST, LUA_TTABLE);
    luaL_checkstack(L, 12, NULL);
    rc = walk_tables(L, &batch);
    if (rc != 0)
        return rc;
    total = batch.count;
    if (total == 0)
        return call->is_in_transaction
                   ? 0
                   : pl_operation_refuse(call->op, PL_EINVALID,
                                         "The requestItems parameter is required for %s", name);
    if (total > most && !call->is_in_transaction)
        return too_many(call, name, most);
    if (total > PL_TRANSACTION_WRITES_MAX)
        return pl_operation_refuse(call->op, PL_ELIMIT,
                                   "a transaction can %s at most %d items: divide the work, or use a job",
                                   writes ? "write" : "read", PL_TRANSACTION_WRITES_MAX);
    pl_call_count_copy(L, call, total * sizeof *call->op->children);
    call->op->children = pl_arena_zalloc(&call->op->arena, total, sizeof *call->op->children);
    if (call->op->children == NULL)
        return PL_ENOMEM;
    batch = (struct batch){ .call = call, .room = total };
    rc = walk_tables(L, &batch);
    if (rc == 0 && batch.count < total) /* an __index may give another list each time */
        luaL_error(L, "batch: the request shrank while it was read");
    return rc;
}

static struct pl_call *run(lua_State *L, enum pl_operation_name name, uint32_t allowed, int *result)
{
    struct pl_call *call;
    int rc;

    pl_diagnostics_take_arguments(L, OPTIONS);
    call = pl_call_begin(L, 1, name);
    rc = pl_options_read(L, OPTIONS, allowed, call);
    if (rc == 0)
        rc = take(L, call);
    if (rc == 0 && call->op->child_count > 0)
        rc = pl_call_run(L, call);
    if (rc == 0)
        pl_options_charge(L, OPTIONS, call);
    *result = rc;
    return call;
}

/* Every table of the request is in the result, even when none of its items exists. */
static void push_tables(lua_State *L)
{
    lua_newtable(L);
    for (lua_pushnil(L); lua_next(L, REQUEST) != 0; lua_rawset(L, -4)) {
        lua_copy(L, -2, -1);
        lua_newtable(L);
        pl_table_mark_list(L, -1);
    }
}

/* Push the field `name` of the table on top of the stack. It is made when it is missing. */
static void push_field(lua_State *L, struct pl_bytes name)
{
    lua_pushlstring(L, name.data, name.len);
    lua_rawget(L, -2);
    if (!lua_isnil(L, -1))
        return;
    lua_pop(L, 1);
    lua_newtable(L);
    lua_pushlstring(L, name.data, name.len);
    lua_pushvalue(L, -2);
    lua_rawset(L, -4);
}

/* The number of results: one more when something was not processed. */
static int push_unprocessed(lua_State *L, const struct pl_operation *op, int results)
{
    if (op->reply.unprocessed == 0)
        return results;
    lua_newtable(L);
    for (uint32_t i = 0; i < op->child_count; i++) {
        const struct pl_operation *child = &op->children[i];
        int whole = lua_gettop(L);

        if (child->reply.rc != PL_ETHROUGHPUT)
            continue;
        push_field(L, child->asked.table_name);
        if (child->name != PL_OP_GET)
            push_field(L, pl_str(child->name == PL_OP_PUT ? "put" : "delete"));
        pl_item_push_copy(L, child->asked.item);
        lua_rawseti(L, -2, (lua_Integer)lua_rawlen(L, -2) + 1);
        lua_settop(L, whole);
    }
    return results + 1;
}

static int batch_get(lua_State *L)
{
    int rc;
    struct pl_call *call = run(L, PL_OP_BATCH_GET, PL_LUA_READING | PL_LUA_BIT(UNVALIDATED), &rc);
    struct pl_bytes rest = pl_buf_view(call->rows), table;
    struct pl_item item;
    uint32_t child;

    if (rc != 0)
        return pl_call_fail_reply(L, call, rc);
    push_tables(L);
    while (pl_rows_take(&rest, &child, &item)) {
        table = call->op->children[child].asked.table_name;
        push_field(L, table);
        pl_call_push_item(L, call, &call->op->children[child], item);
        lua_rawseti(L, -2, (lua_Integer)lua_rawlen(L, -2) + 1);
        lua_pop(L, 1);
    }
    rc = push_unprocessed(L, call->op, 1);
    pl_call_end(call);
    return rc;
}

/* An empty batch is refused, and that loses no write. */
static bool is_empty(lua_State *L, struct pl_call *call)
{
    struct batch batch = { .call = call };

    return walk_tables(L, &batch) == 0 && batch.count == 0;
}

static int batch_write(lua_State *L)
{
    int rc;
    struct pl_call *call = run(L, PL_OP_BATCH_WRITE, PL_LUA_BIT(CAPACITY), &rc);

    if (rc != 0 && is_empty(L, call)) {
        rc = pl_call_fail(L, rc, call->lost ? NULL : call->op->reply.why);
        pl_call_end(call);
        return rc;
    }
    if (rc != 0)
        pl_call_refused(L, call, rc);
    if (rc != 0)
        return pl_call_fail_reply(L, call, rc);
    lua_pushboolean(L, 1);
    rc = push_unprocessed(L, call->op, 1);
    pl_call_end(call);
    return rc;
}

const luaL_Reg pl_batch_methods[] = {
    { "batch_get", batch_get },
    { "batch_write", batch_write },
    { NULL, NULL },
};
