/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_MODULES_MODULE_H
#define PL_ENGINE_SCRIPT_MODULES_MODULE_H

#include "engine/script/modules/files.h"
#include "engine/script/modules/inheritance.h"
#include "engine/script/modules/routine.h"
#include "engine/script/sandbox/sandbox.h"
#include "model/table.h"

/**
 * One Lua file that defines a table, routines, or both. Running it returns a Lua table with data and
 * functions. The data becomes a pl_table. The functions stay in the Lua state, and are kept as references.
 */
struct pl_module {
    bool is_read;           /* the first run has succeeded */
    struct pl_table *table; /* owned reference; NULL: the module has only routines */
    struct pl_routines routines;
    int before_write;
    int *conditions;
    int *projects;
    int *migrations;
    int *runs;    /* of triggers */
    int *filters; /* LUA_NOREF: has none */
};

/**
 * Run `file` in a new environment of `sandbox`, for at most `time_ms`. The first run reads the definition into
 * `module->table`. A later one (another state, the same text) only finds its functions again. PL_ECONFIG with "file:line:
 * field.path: what was expected", or PL_ENOMEM. A file that others require need not define anything. `findings` gets those of
 * the checks at load, or is NULL if this text has been checked already.
 */
int pl_module_run(struct pl_module *module, struct pl_sandbox *sandbox, const struct pl_lua_file *file,
                  uint32_t time_ms, struct pl_findings *findings, struct pl_reason *why);

/**
 * Read the definition on top of an embedding program's stack, as a first run would. The references go into the table
 * below it. Pops both. Errors as above, and a finding is PL_ECONFIG too.
 */
int pl_module_read(struct pl_module *module, lua_State *L, const struct pl_lua_file *file,
                   struct pl_reason *why);

/** True if the value at `index` is meant as a definition, and not as shared code. May raise. */
bool pl_module_is_definition(lua_State *L, int index);

/** Free the module. Its references end with their state. */
void pl_module_deinit(struct pl_module *module);

#endif
