/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_TRIGGERS_H
#define PL_NODE_WORKER_TRIGGERS_H

#include "node/stream/lag.h"
#include "node/stream/schedule.h"
#include "node/worker/worker.h"

/**
 * Runs the triggers of the partitions that a group owns, while its replica here leads.
 * Each worker has its own set of the Lua modules, an attachment
 * to the node like a client's, and a snapshot to read from. They sleep until records were applied, a pause is
 * over, or a request for dead letters comes. Without threads the program's own thread does the same when it
 * calls pl_triggers_turn().
 *
 *     shard ─notified─▸ worker ─ take ─▸ a step of a lane (node/stream/trigger.h) ─ give back ─▸ take ...
 *                                             │ reads and writes, as a client
 */
struct pl_triggers;

/** Create the triggers. They do not run until they are opened and started. */
int pl_triggers_new(const struct pl_workers_options *options, struct pl_triggers **out);
/** Call this once the workers' replica is open. PL_ENOMEM, PL_EIO. */
int pl_triggers_open(struct pl_triggers *triggers);
/** Start the workers. After a failure some may run, and it may be called again. Not during pl_triggers_stop(). */
int pl_triggers_start(struct pl_triggers *triggers, uint64_t database_id);
/**
 * Stop all workers. Running functions are ended, and requests for dead letters fail with PL_ECLOSED (in a cluster those that have not begun with PL_ENOTLEADER). NULL is
 * allowed, and so is a second call.
 */
void pl_triggers_stop(struct pl_triggers *triggers);
/** They must be stopped, or never have been started. NULL is allowed. */
void pl_triggers_free(struct pl_triggers *triggers);

/**
 * Load the texts of `script` again for each worker (for none, when `triggers` is NULL). Must run on a thread
 * with the stack size that Lua needs.
 */
int pl_triggers_load(struct pl_triggers *triggers, const struct pl_script *script,
                     struct pl_worker_scripts *out, struct pl_reason *why);
/**
 * Use these modules from now on; functions that are running finish with the old ones. Takes them. `triggers`
 * may be NULL.
 */
void pl_triggers_switch(struct pl_triggers *triggers, struct pl_worker_scripts *scripts);

/** True if the modules have any triggers. Any thread. */
bool pl_triggers_are_defined(const struct pl_triggers *triggers);
/** Nothing runs while the group has newer tables than modules: the old functions must not get the new triggers' records. */
void pl_triggers_await_modules(struct pl_triggers *triggers, bool awaits);

/** REPLAY_DEAD_LETTERS or PURGE_DEAD_LETTERS: `op` goes back through pl_attachment_return(). Any thread. */
void pl_triggers_run_dead_letters(struct pl_triggers *triggers, struct pl_operation *op);

/**
 * Without threads: run what is due, for about `time_ms` at most. Does nothing when it is called from within
 * itself. Returns the time in ms until something will be due. 0: there is more now. UINT64_MAX: nothing.
 */
uint64_t pl_triggers_turn(struct pl_triggers *triggers, uint32_t time_ms);

/** What the trigger has done here. Zeroes if it was declared only a moment ago. Any thread. */
struct pl_schedule_report pl_triggers_report(struct pl_triggers *triggers, uint32_t trigger_id);

const struct pl_workers_options *pl_triggers_options(const struct pl_triggers *triggers);

/**
 * How far the trigger has come in a partition, which can be beyond its checkpoints in `snapshot`. Any thread. `triggers`
 * may be NULL. PL_ECORRUPT, PL_EIO.
 */
int pl_triggers_find_positions(struct pl_triggers *triggers, struct pl_snapshot *snapshot,
                               const struct pl_trigger_source *source, uint16_t partition,
                               struct pl_slot_positions *positions);

/* For tasks.h, whose workers run the lanes of `deliver` triggers. Any thread. */

/** Fill in the context of an attached worker, except for `script` and `task`. PL_ENOMEM, PL_EIO. */
int pl_triggers_init_context(struct pl_worker *worker, struct pl_trigger_context *context);
/** Like pl_schedule_take(). A step that was taken must be run or cancelled, which gives it back. */
bool pl_triggers_take_delivery(struct pl_triggers *triggers, const struct pl_wait_limit *limit,
                               uint64_t now_ns, struct pl_schedule_task *task, uint64_t *due_ns);
void pl_triggers_run_step(struct pl_triggers *triggers, struct pl_trigger_context *context,
                          const struct pl_schedule_task *task);
void pl_triggers_cancel_step(struct pl_triggers *triggers, const struct pl_schedule_task *task);

/* For letter_request.h. Any thread. */

/** As pl_replica_confirm_lead(). */
int pl_triggers_confirm_lead(const struct pl_triggers *triggers);
/** Like pl_schedule_hold(). PL_EMOVED: the modules have yet to be loaded. PL_EINUSE: it is not scheduled. PL_ENOTLEADER. */
int pl_triggers_hold(struct pl_triggers *triggers, uint32_t trigger_id,
                     const struct pl_trigger_source **source, struct pl_schedule_entry **out);
void pl_triggers_release(struct pl_triggers *triggers, struct pl_schedule_entry *entry);

/** pl_schedule_skip_time(), where `time_ns` may be 0. True if no trigger has anything to do now. Any thread. */
bool pl_triggers_skip_time(struct pl_triggers *triggers, uint64_t time_ns);

#endif
