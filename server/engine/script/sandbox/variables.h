/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_SANDBOX_VARIABLES_H
#define PL_ENGINE_SCRIPT_SANDBOX_VARIABLES_H

#include "engine/script/diagnostics/log.h"
#include "engine/script/modules/files.h"
#include "engine/script/sandbox/sandbox.h"

/**
 * The variables of the modules in one sandbox, and what becomes of them when the server interrupts a run. Such a run
 * may have left a cache half filled. The rule is that variables either continue, or are as after a real load.
 *
 * Files that have required each other form a *component*. A function can change nothing outside of its component.
 * After an interruption, the first of these ways is taken that is possible:
 *
 *     undo      All that the function can reach was saved before the run, and is put back. The variables continue
 *               as if the run had not begun. That is only right if the run has had no other effect.
 *     restore   The component's baseline (baseline.h), which was saved after loading, is put back. That equals a
 *               load only if loading has drawn no random value and read no clock, or if nothing has changed.
 *               A clock of whole seconds does not count while it still shows the second of that load.
 *     load      The component's files run again, and its baseline is saved.
 *
 * Saving takes time, so no component has a baseline until one of its runs is interrupted. A procedure is saved before
 * its runs only while that costs less than the other ways, as when its module has a large table that it does not use.
 *
 * Costs are in *values*: one is the time that it takes to compare one Lua value with its saved copy.
 * A function that runs out of memory exhausts the sandbox, which must then be replaced.
 */
struct pl_variables;

/** For a sandbox in which no file has run. `sandbox`, `files` and `log` outlive it; `log` may be NULL. NULL: no memory. */
struct pl_variables *pl_variables_new(struct pl_sandbox *sandbox, const struct pl_lua_files *files,
                                      struct pl_script_log *log);
void pl_variables_free(struct pl_variables *variables);

/** Let the functions that take a Lua state find `variables`. May raise. */
void pl_variables_open(lua_State *L, struct pl_variables *variables);

/** The next thing to run is this module, or one of its functions. That makes its component the *current* one. */
void pl_variables_enter(struct pl_variables *variables, const struct pl_lua_file *module);

/** Push the current component's additions to the libraries (library_additions.h). A state without files is one component. May raise. */
void pl_variables_push_additions(lua_State *L);

/* ---- loading: for require.c and module.c. Those with a Lua state may raise --------------------------- */

/** The running code requires `file`, which thus joins the current component. Raises if their additions conflict. */
void pl_variables_note_require(lua_State *L, const struct pl_lua_file *file);

/** Push what `file` has returned. False: it is not loaded, and nothing is pushed. */
bool pl_variables_push_result(lua_State *L, const struct pl_lua_file *file);

/** Push the table of globals of `file`. False: it is not loaded in the current component, and nothing is pushed. */
bool pl_variables_push_globals(lua_State *L, const struct pl_lua_file *file);

/**
 * `file` has run. Its table of globals and then its result are on top of the stack, and stay there. What it has drawn is
 * in `draws`, a set of enum pl_sandbox_draw.
 */
void pl_variables_add_file(lua_State *L, const struct pl_lua_file *file, unsigned draws);

/** As luaL_ref() in the registry, for a function of the entered module. The reference ends when that is unloaded. */
int pl_variables_ref(lua_State *L);

/** True until pl_variables_loaded(), and again after pl_variables_unload(). */
bool pl_variables_are_loading(lua_State *L);

/** The running call has changed something that no baseline covers, so only a load can reset its component. */
void pl_variables_demand_load(lua_State *L);

/** The entered module has run, which took so much work (run_budget.h). */
void pl_variables_note_load(struct pl_variables *variables, uint64_t work);

/** All modules that had to run have done so. */
void pl_variables_loaded(struct pl_variables *variables);

/* ---- interruptions. These are about the current component -------------------------------------------- */

/**
 * Before a run of the function with this reference: save all that it can reach, unless that is more than `values_max`.
 * Each run that is prepared like this must be followed by pl_variables_finish_undo().
 */
void pl_variables_prepare_undo(struct pl_variables *variables, int function, uint32_t values_max);

/** Drop what was saved, and with `undoes` put it back first. False: it was not saved. `*cost` is that of both steps. */
bool pl_variables_finish_undo(struct pl_variables *variables, bool undoes, uint32_t *cost);

/** Make the variables as after a load, without one. False: that is not possible, and they are unchanged. */
bool pl_variables_restore(struct pl_variables *variables);

/** The cost of pl_variables_restore(). 0: there is no baseline. */
uint32_t pl_variables_restore_cost(struct pl_variables *variables);

/** The cost of a load. */
uint32_t pl_variables_load_cost(struct pl_variables *variables);

/** Whether loading has drawn a random value or read a clock that is finer than seconds, so that any change needs a load. */
bool pl_variables_have_drawn(struct pl_variables *variables);

/** Whether loading has read the time in whole seconds, so that changes need at most one load in each second. */
bool pl_variables_have_read_seconds(struct pl_variables *variables);

/** Forget the component's files. The caller then runs each module for which pl_variables_is_current() holds. */
void pl_variables_unload(struct pl_variables *variables);
bool pl_variables_is_current(struct pl_variables *variables, const struct pl_lua_file *file);

/** Save the baseline after those modules have run. False: they have required further files, so this was no fresh load. */
bool pl_variables_save(struct pl_variables *variables);

#endif
