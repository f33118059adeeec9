/* SPDX-License-Identifier: MIT */
#include "database.h"
#include "engine/script/db/call.h"
#include "engine/script/values/bind_contents.h"

#include <lauxlib.h>

/*
 * db:load(table, items, { raw = }). Items are gathered as the children of one call, a few at a time so that they stay in the
 * processor's cache, and several such batches share a sync.
 * The engine has none of them while the iterator runs, so the iterator may use the database. Writing them before each
 * of its calls would cost a sync for each item.
 */
enum { DB = 1, TABLE, ITEMS, OPTIONS, BOX, ITEM, MESSAGE };
enum { BATCH_ITEMS_MAX = 128, BATCH_BYTES_MAX = 256 << 10, BATCHES_PER_SYNC = 128 };

struct load {
    struct pl_call *call;
    bool is_list, is_raw;
    uint32_t room;      /* children */
    uint32_t gathered;  /* of those */
    size_t size_bytes;  /* of their items */
    lua_Integer stored; /* items before them */
    lua_Integer synced; /* of those */
    uint32_t batches;
};

/* What has ended the gathering of a batch. */
enum ending {
    BATCH_IS_FULL,
    NO_MORE_ITEMS,
    ITEM_IS_REFUSED,
    ITEM_IS_NO_TABLE,
    ITERATOR_FAILED, /* it returned nil and MESSAGE */
    ITERATOR_RAISED, /* ITEM is the error */
};

static bool read_raw(lua_State *L)
{
    static const char *const names[] = { "raw", NULL };
    bool is_raw = false;

    if (lua_isnil(L, OPTIONS))
        return false;
    luaL_checktype(L, OPTIONS, LUA_TTABLE);
    pl_contents_inherit(L, OPTIONS, names);
    for (lua_pushnil(L); lua_next(L, OPTIONS) != 0; lua_pop(L, 1)) {
        if (lua_type(L, -2) != LUA_TSTRING || strcmp(lua_tostring(L, -2), "raw") != 0)
            luaL_error(L, "there is no option '%s' here; there are: raw", luaL_tolstring(L, -2, NULL));
        if (!lua_isboolean(L, -1))
            luaL_error(L, "raw: expected true or false, got a %s", luaL_typename(L, -1));
        is_raw = lua_toboolean(L, -1);
    }
    return is_raw;
}

/* A single item or a list with holes would otherwise load nothing, or only a part, without an error. */
static uint32_t check_list(lua_State *L)
{
    lua_Unsigned count = 0;

    luaL_argexpected(L, lua_istable(L, ITEMS), ITEMS, "list or iterator");
    pl_contents_check(L, ITEMS, "load");
    for (lua_pushnil(L); lua_next(L, ITEMS) != 0; lua_pop(L, 1))
        count++;
    luaL_argcheck(L, count == lua_rawlen(L, ITEMS), ITEMS, "expected a list without holes or names");
    return count < BATCH_ITEMS_MAX ? (uint32_t)count + 1 : BATCH_ITEMS_MAX;
}

static int add_item(lua_State *L, struct load *load)
{
    struct pl_operation *op = load->call->op, *child = &op->children[load->gathered];
    int rc;

    if (load->gathered == op->child_count)
        pl_operation_init(&op->children[op->child_count++], PL_OP_PUT);
    else
        pl_operation_reset(child, PL_OP_PUT);
    child->asked.table_name = op->asked.table_name;
    child->asked.params.literals = true;
    if (load->is_raw) {
        child->asked.actor = PL_ACTOR_RAW;
        child->features = PL_FEATURE_RAW_WRITES;
    }
    rc = pl_call_item(L, ITEM, load->call, child, &child->asked.item);
    if (rc != 0)
        return rc;
    load->gathered++;
    load->size_bytes += child->asked.item.bytes.len;
    return 0;
}

static enum ending gather(lua_State *L, struct load *load)
{
    load->gathered = 0;
    load->size_bytes = 0;
    while (load->gathered < load->room && load->size_bytes < BATCH_BYTES_MAX) {
        lua_settop(L, BOX);
        if (load->is_list) {
            lua_rawgeti(L, ITEMS, load->stored + load->gathered + 1);
        } else {
            lua_pushvalue(L, ITEMS);
            if (lua_pcall(L, 0, 2, 0) != LUA_OK)
                return ITERATOR_RAISED;
            if (lua_isnil(L, ITEM) && lua_toboolean(L, MESSAGE))
                return ITERATOR_FAILED;
        }
        if (!lua_istable(L, ITEM))
            return lua_isnil(L, ITEM) ? NO_MORE_ITEMS : ITEM_IS_NO_TABLE;
        if (add_item(L, load) != 0)
            return ITEM_IS_REFUSED;
    }
    return BATCH_IS_FULL;
}

static const struct pl_reply unsure = { .rc = PL_EUNSURE };

/* Returns the reply of the first item that has failed, or NULL. */
static const struct pl_reply *write_items(struct load *load)
{
    const struct pl_operation *children = load->call->op->children;

    if (pl_perilune_run_children(load->call->owner, load->gathered) != 0)
        return &unsure;
    for (uint32_t i = 0; i < load->gathered; i++, load->stored++)
        if (children[i].reply.rc != 0)
            return &children[i].reply;
    return NULL;
}

static const struct pl_reply *write_batch(lua_State *L, struct load *load, bool is_last)
{
    struct pl_perilune *db = pl_database_check(L, DB); /* the iterator may have closed it */
    const struct pl_reply *failure = write_items(load);

    if (failure == NULL && !is_last && ++load->batches % BATCHES_PER_SYNC != 0)
        return NULL;
    if (pl_perilune_sync(db) != 0) {
        load->stored = load->synced;
        return &unsure;
    }
    load->synced = load->stored;
    return failure;
}

static int fail(lua_State *L, const struct load *load, int rc, const char *message)
{
    lua_pushnil(L);
    lua_pushfstring(L, "item %I: %s", (LUAI_UACINT)load->stored + 1, message);
    lua_pushstring(L, pl_error_code(rc));
    lua_pushinteger(L, load->stored);
    pl_call_end(load->call);
    return 4;
}

/* No put has shown that the table exists. */
static int finish_empty(lua_State *L)
{
    struct pl_call *call = pl_call_begin(L, DB, PL_OP_DESCRIBE);
    int rc = pl_call_text(L, TABLE, call, "table's name", &call->op->asked.table_name), count = 0;

    if (rc == 0)
        rc = pl_call_run(L, call);
    if (rc != 0)
        count = pl_call_fail_reply(L, call, rc);
    else
        pl_call_end(call);
    lua_pushinteger(L, 0);
    return count + 1;
}

/* Whatever ends a load, the items before that are written first. */
static int run(lua_State *L, struct load *load)
{
    const struct pl_reply *failure;
    enum ending ending;

    do {
        ending = gather(L, load);
        failure = write_batch(L, load, ending != BATCH_IS_FULL);
    } while (failure == NULL && ending == BATCH_IS_FULL);
    if (failure == NULL && ending == ITEM_IS_REFUSED)
        failure = &load->call->op->reply;
    if (failure != NULL && ending != ITERATOR_RAISED)
        return fail(L, load, failure->rc, pl_reply_sentence(failure));
    if (ending == ITERATOR_FAILED)
        return fail(L, load, PL_ESCRIPT, luaL_tolstring(L, MESSAGE, NULL));
    pl_call_end(load->call);
    if (ending == ITERATOR_RAISED)
        return lua_error(L);
    if (ending == ITEM_IS_NO_TABLE)
        return luaL_error(L, "load: item %I: expected a table, got a %s", (LUAI_UACINT)load->stored + 1,
                          luaL_typename(L, ITEM));
    if (load->stored == 0)
        return finish_empty(L);
    lua_pushinteger(L, load->stored);
    return 1;
}

int pl_database_load(lua_State *L)
{
    struct pl_operation *op;
    struct load load = { 0 };
    int rc;

    if (lua_gettop(L) > OPTIONS && lua_isfunction(L, ITEMS) && lua_istable(L, OPTIONS))
        return luaL_error(L, "load: pass the list itself, without pairs or ipairs");
    lua_settop(L, OPTIONS);
    if (pl_perilune_transaction(pl_database_check(L, DB)) != NULL)
        return luaL_error(L, "load: it cannot be part of a transaction");
    luaL_checktype(L, TABLE, LUA_TSTRING);
    load.is_list = !pl_database_is_callable(L, ITEMS);
    load.room = load.is_list ? check_list(L) : BATCH_ITEMS_MAX;
    load.is_raw = read_raw(L);
    load.call = pl_call_begin(L, DB, PL_OP_BATCH_WRITE);
    op = load.call->op;
    op->children = pl_arena_alloc(&op->arena, load.room * sizeof *op->children);
    rc = op->children == NULL ? PL_ENOMEM
                              : pl_call_text(L, TABLE, load.call, "table's name", &op->asked.table_name);
    return rc != 0 ? pl_call_fail_reply(L, load.call, rc) : run(L, &load);
}
