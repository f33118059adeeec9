/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_SANDBOX_SANDBOX_H
#define PL_ENGINE_SCRIPT_SANDBOX_SANDBOX_H

#include "base/clock.h"
#include "base/error.h"
#include "base/feature.h"
#include "engine/script/sandbox/limits.h"
#include "engine/script/sandbox/loan.h"
#include "engine/script/sandbox/run_budget.h"

#include <lua.h>
#include <stdbool.h>

/**
 * A Lua state with limits. A script in it cannot run for ever, use up the machine's memory, or end the
 * process.
 *
 * Three parts watch a call. When one sees that a limit is exceeded, it lets the hook run at every instruction
 * from then on. So a pcall in the script cannot prevent the end:
 *
 *     the hook       every 100 instructions (10 or 1 while very long strings exist)
 *     the allocator  every megabyte handed out, and whenever memory runs short
 *     pl_sandbox_charge()  every megabyte that a C function moves or compares
 *
 * Memory beyond the limit comes from a reserve of a sixteenth until the next instruction, where a collection
 * is safe. Lua gets NULL only for a request that exceeds the reserve too, or for a single block of more than
 * a quarter of the limit, or in a call that should have ended but runs no instruction.
 */
struct pl_rules;
struct pl_sandbox;
struct pl_traceback;

/** An empty state. Zero limits take their defaults. */
int pl_sandbox_new(const struct pl_script_limits *limits, struct pl_clock clock, struct pl_sandbox **out);

void pl_sandbox_free(struct pl_sandbox *sandbox);

lua_State *pl_sandbox_state(const struct pl_sandbox *sandbox);
struct pl_loan *pl_sandbox_loan(struct pl_sandbox *sandbox);
/** The owner sets them before each call (rules.h). */
struct pl_rules *pl_sandbox_rules(struct pl_sandbox *sandbox);
const struct pl_clock *pl_sandbox_clock(const struct pl_sandbox *sandbox);

/**
 * Call `body(L)` with `arg` as a light userdata, protected and within the limits (`time_ms` for this call).
 * PL_ESCRIPT with the error's text, PL_EREJECTED after perilune.refuse(), or PL_ENOMEM. What `body` leaves on
 * the stack is dropped: it returns results through `arg`.
 */
int pl_sandbox_call(struct pl_sandbox *sandbox, uint32_t time_ms, lua_CFunction body, void *arg,
                    struct pl_reason *why);

/**
 * The following calls also spend from `budget`; NULL: from none. With a budget, a call that exceeds any limit is abandoned.
 */
void pl_sandbox_set_budget(struct pl_sandbox *sandbox, struct pl_run_budget *budget);

/** Where the last call has raised its error (diagnostics.h). Empty if it has not. */
const struct pl_traceback *pl_sandbox_traceback(const struct pl_sandbox *sandbox);

/**
 * Run `cleanup` once after the running call, however that ends. If it raises, the sandbox is exhausted. There is only one such
 * function at a time. If it defers itself, it also runs after the next call.
 */
void pl_sandbox_defer(lua_State *L, lua_CFunction cleanup);

/** Run that function now, between two functions of a script within one call. Does nothing outside of a sandbox. May raise. */
void pl_sandbox_clean_up(lua_State *L);

/** The limits in force, defaults filled in. */
const struct pl_script_limits *pl_sandbox_limits(const struct pl_sandbox *sandbox);

/** Call this when all modules are loaded: memory that is used beyond that belongs to calls. */
void pl_sandbox_loaded(struct pl_sandbox *sandbox);

/**
 * Run a function of the server with `arg` as a light userdata, between calls or inside a C function that a script has called.
 * No limit applies, and the large blocks that it allocates never count towards the limit on memory. If it raises, this
 * returns false, and the sandbox is exhausted.
 */
bool pl_sandbox_maintain(struct pl_sandbox *sandbox, lua_CFunction function, void *arg);

/**
 * True if the last call was ended by a limit, by a lack of memory or by pl_sandbox_abort(), or was abandoned. It may have left a
 * cache half filled (variables.h). It stays true until pl_sandbox_clear_interruption() or the next call.
 */
bool pl_sandbox_was_interrupted(const struct pl_sandbox *sandbox);
void pl_sandbox_clear_interruption(struct pl_sandbox *sandbox);

/** True when a call ran out of memory or has kept half of it: no other call may use the state. */
bool pl_sandbox_is_exhausted(const struct pl_sandbox *sandbox);

/** What the last call has done, in the units of a budget, even if it had none. */
uint64_t pl_sandbox_work(const struct pl_sandbox *sandbox);

/** What makes two runs of the same code differ. PL_DRAW_SECOND is the time of day in whole seconds. */
enum pl_sandbox_draw { PL_DRAW_RANDOM = 1, PL_DRAW_CLOCK = 2, PL_DRAW_SECOND = 4 };

/**
 * The running code draws a random value or reads a clock. Raises in a `project`. Does nothing in the state of an
 * embedding program.
 */
void pl_sandbox_note_draw(lua_State *L, enum pl_sandbox_draw draw);

/** Note PL_DRAW_RANDOM for a value that seldom reaches a result, such as the text of a table. Never raises. */
void pl_sandbox_note_incidental_draw(lua_State *L);

/** Replace the set of noted draws, and return the former one. `L` belongs to a sandbox. */
unsigned pl_sandbox_swap_draws(lua_State *L, unsigned draws);

/** A script has asked for a weak table, which errors about memory mention from now on. True the first time. */
bool pl_sandbox_note_weak_table(lua_State *L);

size_t pl_sandbox_used_bytes(const struct pl_sandbox *sandbox);
/** The sum over all sandboxes of this process, exact to about a megabyte for each. Any thread may ask. */
size_t pl_sandbox_total_bytes(void);
/** The highest amount of memory that it has used. */
size_t pl_sandbox_peak_bytes(const struct pl_sandbox *sandbox);
/** The largest single block Lua may ask for. */
size_t pl_sandbox_block_max(const struct pl_sandbox *sandbox);

/** The sandbox that `L` belongs to; NULL when it is the state of an embedding program. */
struct pl_sandbox *pl_sandbox_of(lua_State *L);

/**
 * For C functions that scripts call: `bytes` were or will be moved. Raises when the time is over. Does
 * nothing in the state of an embedding program.
 */
void pl_sandbox_charge(lua_State *L, size_t bytes);

/** Count work that ends the call only if it has a budget. False: the call is being ended, so stop that work. Never raises. */
bool pl_sandbox_spend(lua_State *L, size_t work);

/** Like pl_sandbox_charge(), around a step that may take much longer than `bytes` suggests. It always looks at the clock. */
void pl_sandbox_charge_slow(lua_State *L, size_t bytes);

/**
 * Count `bytes` that a C function holds for the script as its memory, until pl_sandbox_give_back(). May collect garbage. If they
 * do not fit, the running call ends for lack of memory: this raises, and counts nothing. `L` belongs to a sandbox.
 */
void pl_sandbox_reserve(lua_State *L, size_t bytes);
void pl_sandbox_give_back(struct pl_sandbox *sandbox, size_t bytes);

/**
 * The machine has no memory: the running call ends with PL_ENOMEM at its next instruction, even if it catches
 * errors. Does nothing in the state of an embedding program.
 */
void pl_sandbox_fail_memory(lua_State *L);

/** Give the running call of a sandbox more time. */
void pl_sandbox_extend(lua_State *L, uint32_t time_ms);

/** End the running call of a sandbox with PL_ESCRIPT at its next instruction, even if it catches errors. */
void pl_sandbox_abort(lua_State *L);

/** Like pl_sandbox_abort(), for a call that has made no mistake and will run again. It gets no traceback. */
void pl_sandbox_restart(lua_State *L);

/** True while the running call is being ended by an error. */
bool pl_sandbox_has_ended(lua_State *L);

/** False if the hook may have raised the present error. A script's message handler would then run without limits. `L` belongs to a sandbox. */
bool pl_sandbox_may_run_handler(lua_State *L);

/** Raises when the call is being ended. pcall calls this before it gives an error to a script. */
void pl_sandbox_check(lua_State *L);

#endif
