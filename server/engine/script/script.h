/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_SCRIPT_H
#define PL_ENGINE_SCRIPT_SCRIPT_H

#include "base/clock.h"
#include "base/feature_set.h"
#include "engine/script/diagnostics/findings.h"
#include "engine/script/diagnostics/log.h"
#include "engine/script/functions.h"
#include "engine/script/modules/files.h"
#include "engine/script/sandbox/limits.h"
#include "model/item.h"
#include "model/table.h"

/**
 * The Lua modules of one `--scripts` directory, loaded: their table definitions, and the functions in them,
 * in one closed Lua state.
 *
 * A script belongs to one thread at a time, and no thread ever waits for it: a shard has its own, loaded from
 * the same texts. To reload, a new one is loaded beside the old one, and then replaces it. The old one is
 * never changed.
 *
 * After a call that ran out of memory, the state is made again from the texts. Values that functions keep in
 * their upvalues are then lost, so they should not keep any.
 */
struct pl_script;

/**
 * Run every top-level file and read the table that it returns. Files in subdirectories run when they are
 * required. The texts are copied. When one fails, all fail, with
 * PL_ECONFIG and "messages.lua:12: indexes.ByUser.sort_key: expected ...", or PL_ENOMEM. `log` outlives the
 * script, and may be NULL: it gets the messages of the functions, and their errors. Must run on a thread with
 * a stack of 16 MiB, like every call below.
 */
int pl_script_load(const struct pl_script_limits *limits, struct pl_clock clock, struct pl_script_log *log,
                   const struct pl_script_file *files, uint32_t file_count, struct pl_script **out,
                   struct pl_reason *why);

void pl_script_free(struct pl_script *script);

/** What the checks at load have found. A clone has none. */
const struct pl_findings *pl_script_findings(const struct pl_script *script);

const struct pl_lua_files *pl_script_files(const struct pl_script *script);

/** How many tables the files define: at most one each. */
uint32_t pl_script_table_count(const struct pl_script *script);

/** Definition `i`, in the order of the files; lives as long as the script (or a reference to it). */
struct pl_table *pl_script_definition(const struct pl_script *script, uint32_t i);

/**
 * The functions of table `name`, NULL when no file defines it. Good as long as the script: look it up once
 * when a table is opened, not at every write.
 */
struct pl_table_script *pl_script_table(struct pl_script *script, struct pl_bytes name);

/** The definition that these functions were read from: it says which of them exist. */
const struct pl_table *pl_table_script_definition(const struct pl_table_script *table);

/** The hash of their file's text, and of the files that it may require. */
uint64_t pl_table_script_hash(const struct pl_table_script *table);
/** The same with the other modules that its computed indexes follow, if there are any: see engine/shard/code_hash.h. */
uint64_t pl_table_script_full_hash(const struct pl_table_script *table);
/** False if the module surely does not call perilune.terms. */
bool pl_table_script_may_use_terms(const struct pl_table_script *table);

/** The line of their file that sets `field`, for error messages. */
uint32_t pl_table_script_line(const struct pl_table_script *table, const char *field);

/**
 * The calls. `arena` and `buf` receive the result's bytes. The result is a view into `*buf`, or into `new` or
 * `old` when the function returned one of those unchanged. A failure leaves `out` unchanged, and does not
 * affect the next call.
 *
 * PL_ESCRIPT: the function raised an error, ran out of instructions, time or memory, or returned a value that
 * is no item. The sentence names the file and, where Lua knows it, the line. PL_ENOMEM: the machine has no
 * memory left. Calling a function that the definition does not have is PL_ESCRIPT too.
 * PL_EREJECTED: the function has called perilune.refuse().
 */

/**
 * before_write(old, new): `old` is NULL when there is none, `new` is NULL for a delete.
 *
 *     put or update   an item, or a table that makes one   that is stored
 *                     true                                 `new` is stored
 *                     nil or false, and a reason           PL_EREJECTED with that reason
 *                     false                                PL_EREJECTED with a general one
 *                     nothing at all                       PL_ESCRIPT: somebody forgot `return new`
 *     delete          nil (that is what `new` is), true    the delete goes on; `out` is untouched
 *                     nil or false, and a reason; false    PL_EREJECTED
 *                     an item                              PL_ESCRIPT
 *
 * `*unchanged` is true when `new` is to be stored (or deleted) as it was. The write itself checks the result
 * against the table's keys and PL_ITEM_SIZE_MAX.
 */
int pl_script_before_write(struct pl_table_script *table, struct pl_write_context *context,
                           const struct pl_item *old, const struct pl_item *new, struct pl_arena *arena,
                           struct pl_buf *buf, struct pl_item *out, bool *unchanged, struct pl_reason *why);

/** conditions[i](old, new, args), `i` counting pl_table.conditions. `args` is NULL when none were given. */
int pl_script_condition(struct pl_table_script *table, uint32_t i, const struct pl_item *old,
                        const struct pl_item *new, const struct pl_value *args, bool *holds,
                        struct pl_reason *why);

/** The same by name; PL_EINVALID when the table has no such condition. */
int pl_script_condition_named(struct pl_table_script *table, struct pl_bytes name, const struct pl_item *old,
                              const struct pl_item *new, const struct pl_value *args, bool *holds,
                              struct pl_reason *why);

/**
 * indexes[i].project(item), `i` counting pl_table.indexes. `*kind` says what `out` is. Only the function of a global index
 * may return a list. PL_EINVALID: the list is far beyond the limits of an index.
 */
int pl_script_project(struct pl_table_script *table, uint32_t i, const struct pl_item *item,
                      struct pl_arena *arena, struct pl_buf *buf, struct pl_item *out,
                      enum pl_projected *kind, struct pl_reason *why);

/** run(item) of the migration `name`. When it returns nothing or the item itself, `*is_kept` is true. A refusal is PL_ESCRIPT too. */
int pl_script_migrate(struct pl_table_script *table, struct pl_bytes name, const struct pl_item *item,
                      struct pl_arena *arena, struct pl_buf *buf, struct pl_item *out, bool *is_kept,
                      struct pl_reason *why);

/**
 * triggers[i]: calls its filter with each record, and then its run(records, db) with those that pass, if any;
 * all in one call. `callbacks` run the requests that it makes with `db`.
 *
 *     nothing, nil, true                    done
 *     nil or false, and a reason; false     PL_EREJECTED with that reason
 *     { failed = { sequence, ... } }        0, and `failed_from` is the lowest: those before it are done
 *     anything else                         PL_ESCRIPT
 */
int pl_script_trigger(struct pl_table_script *table, uint32_t i, struct pl_script_batch *batch,
                      const struct pl_db_callbacks *callbacks, struct pl_reason *why);
/** The same by name; PL_ENOTFOUND when the table's file has no such trigger. */
int pl_script_trigger_named(struct pl_table_script *table, struct pl_bytes name,
                            struct pl_script_batch *batch, const struct pl_db_callbacks *callbacks,
                            struct pl_reason *why);

/** Routine `i` of a kind, or NULL after the last. It lives as long as the script. */
const struct pl_routine *pl_script_routine(const struct pl_script *script, enum pl_routine_kind kind,
                                           uint32_t i);
/** The routine with this name, or NULL. */
const struct pl_routine *pl_script_find_routine(const struct pl_script *script, enum pl_routine_kind kind,
                                                struct pl_bytes name);
/** The route that answers the request, or NULL. */
const struct pl_routine *pl_script_find_route(const struct pl_script *script,
                                              const struct pl_route_request *request);
/** The hash of the routine's module, as pl_table_script_hash() has it. 0 if a program has defined the routine. */
uint64_t pl_script_routine_hash(const struct pl_script *script, const struct pl_routine *routine);

/**
 * Call a routine of `script`: a procedure as f(db, args), a job as run(db, http, due). PL_EREJECTED: it returned
 * false, or nil and a message.
 */
int pl_script_call_routine(struct pl_script *script, const struct pl_routine *routine,
                           struct pl_routine_call *call, const struct pl_db_callbacks *callbacks,
                           struct pl_reason *why);

/** True if the next call would first reset variables or make the state again, which can take as long as loading the modules. */
bool pl_script_needs_refresh(const struct pl_script *script);
/** Do that now, if it is due. PL_ESCRIPT, PL_ENOMEM. */
int pl_script_refresh(struct pl_script *script, struct pl_reason *why);

/** Hide the settings' values in `why`, which may quote a request of the script. Either may be NULL. */
void pl_script_redact(const struct pl_script *script, struct pl_reason *why);

/**
 * Load the same texts again, for another thread and with other limits, but the same settings.
 * `script` is only read. What the files
 * log while they run was logged the first time, and is dropped.
 */
int pl_script_clone(const struct pl_script *script, const struct pl_script_limits *limits,
                    struct pl_clock clock, struct pl_script **out, struct pl_reason *why);

/** Like pl_script_clone(), but it only copies the texts. The clone defines nothing until it is finished. PL_ENOMEM. */
int pl_script_clone_lazily(const struct pl_script *script, const struct pl_script_limits *limits,
                           struct pl_clock clock, struct pl_script **out);

/** If `*script` is a lazy clone, replace it by a loaded one. False: that has failed and is logged, and may be tried again. */
bool pl_script_finish_clone(struct pl_script **script);

/**
 * A clone without a log, for scouting runs. It belongs to `script`. With `may_load` it is loaded or refreshed if that is due.
 * NULL: it is not ready. Its variables keep whatever its runs leave in them, even interrupted ones.
 */
struct pl_script *pl_script_scout(struct pl_script *script, bool may_load);

/**
 * Make the variables of a procedure in that clone as after a load. If that takes long, the clone is not ready until it is
 * refreshed. Returns the cost in values (variables.h).
 */
uint32_t pl_script_reset_scout(struct pl_script *script, struct pl_bytes procedure);

/** Bytes the Lua state holds, for STATS. */
size_t pl_script_used_bytes(const struct pl_script *script);

/** For db:schedule in another Lua state (library/run_context.h). `script` and the result may be NULL. */
const struct pl_call_checker *pl_script_checker(const struct pl_script *script);

#endif
