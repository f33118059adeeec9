/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_VALUES_BIND_CONTENTS_H
#define PL_ENGINE_SCRIPT_VALUES_BIND_CONTENTS_H

#include <lua.h>
#include <stdbool.h>

/**
 * The engine walks a script's tables with lua_next(), which knows neither metatables nor views. These functions come first, so
 * that it reads a table as Lua code would, or says that it cannot:
 *
 *     fields with known names, such as options    Lua code would index them      pl_contents_inherit()
 *     lists, and entries with any names           Lua code would walk them       pl_contents_check()
 *     values to store or encode                   no code of the script may run  pl_contents_are_hidden()
 *
 * Each of them may raise, and leaves other types of values to its caller.
 */

/**
 * Replace the view or table at `index` by a plain table, if it has fields with these names that lua_next() would miss. `names`
 * ends with NULL. An inherited function is a method of a class, and is left out. True if it has inherited a field.
 *
 * This runs the script's __index. Its errors are passed on, unless it raises for every unknown name, as a strict table does.
 */
bool pl_contents_inherit(lua_State *L, int index, const char *const *names);

/** Push the field of the table at `index`, as Lua code would read it, and return its type. Pushes nil if __index raises. */
int pl_contents_try_field(lua_State *L, int index, const char *name);

/** Push a table with the own fields of the table at `index`, and without its metatable. */
void pl_contents_push_own(lua_State *L, int index);

/**
 * Push a table with the data that the table at `index` inherits from other tables, without the methods of its class. False if there
 * is none, and then nothing is pushed. Runs no code of the script, so it misses what an __index function would return.
 */
bool pl_contents_push_inherited(lua_State *L, int index);

/** Warn that such data is ignored. `what` begins the message. */
void pl_contents_warn_inherited(lua_State *L, int index, const char *what);

/** Raise for such data under a name that is almost one of `names`. Call it before pl_contents_inherit(), which drops those fields. */
void pl_contents_refuse_misspelled(lua_State *L, int index, const char *const *names);

/** Replace a view at `index` by a table. Raise if a table's contents are hidden, and warn if it inherits some. `what` begins the message. */
void pl_contents_check(lua_State *L, int index, const char *what);

#define PL_CONTENTS_HIDDEN "the table has its contents behind __pairs: copy them into a plain table first"

/**
 * True for a table that has no fields and can get none, but shows some to `pairs`. Another table without fields may be an empty
 * object, so it only causes a warning if it inherits data. Runs no code of the script, and raises only for lack of memory.
 */
bool pl_contents_are_hidden(lua_State *L, int index);

#endif
