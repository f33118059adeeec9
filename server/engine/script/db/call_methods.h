/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DB_CALL_METHODS_H
#define PL_ENGINE_SCRIPT_DB_CALL_METHODS_H

#include <lauxlib.h>

/** The methods of a database, one list for each file. Each ends with an empty entry. */
extern const luaL_Reg pl_item_methods[];        /* put get update delete */
extern const luaL_Reg pl_page_methods[];        /* query scan query_page scan_page count */
extern const luaL_Reg pl_batch_methods[];       /* batch_get batch_write */
extern const luaL_Reg pl_transaction_methods[]; /* transact */
extern const luaL_Reg pl_table_methods[]; /* create_table alter_table drop_table describe tables upgrade */
extern const luaL_Reg pl_dead_letter_methods[]; /* dead_letters replay_.. purge_dead_letters run_triggers */

/** db:search, which is among the page methods. */
int pl_call_search(lua_State *L);

/** db:eval. It is in no list, because modules must not load code. */
int pl_call_eval(lua_State *L);

/** db:get, but it returns its failure without `on_failure` too. */
int pl_call_get_in_pipeline(lua_State *L);

/** One of pl_item_methods, for another method to call directly, so that its errors name the script's line. */
static inline lua_CFunction pl_item_method(const char *name)
{
    const luaL_Reg *method = pl_item_methods;

    while (strcmp(method->name, name) != 0)
        method++;
    return method->func;
}

#endif
