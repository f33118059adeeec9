/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_STREAM_TRIGGER_INTERNAL_H
#define PL_NODE_STREAM_TRIGGER_INTERNAL_H

#include "base/trusted_clock.h"
#include "engine/execute/retry.h"
#include "engine/records/addition_mark.h"
#include "engine/records/fresh_letter.h"
#include "node/stream/trigger.h"

/**
 * What the files of a trigger's step share. Only they and their tests include this.
 *
 *     trigger.c              chooses the step, and keeps the lanes within their memory
 *     trigger_read.c         copies records from the stream
 *     trigger_checkpoint.c   loads and moves the checkpoint
 *     trigger_failure.c      what follows an error, and the log
 *     trigger_window.c       the step of a `run` trigger
 *     trigger_run.c          one run of its Lua function
 *     trigger_marks.c        finds the records that 0.6.0 has left partly applied
 *     trigger_deliver.c      the step of a `deliver` trigger, such as a webhook
 *     trigger_lambda.c       the step of a `lambda` trigger
 *     trigger_retry.c        the retries of an unordered `deliver` trigger
 *     trigger_dead_letter.c  stores and replays dead letters
 */

static inline uint64_t pl_trigger_now_ns(const struct pl_trigger_context *context)
{
    return pl_clock_monotonic_ns(&context->clock);
}

static inline int64_t pl_trigger_wall_ms(const struct pl_trigger_context *context)
{
    return pl_clock_wall_ms(&context->clock);
}

/* 0 while the clock is in doubt, so that no record is given up for its age. */
static inline int64_t pl_trigger_trusted_ms(const struct pl_trigger_context *context)
{
    return pl_trusted_clock_is_in_doubt(context->trust) ? 0 : pl_trigger_wall_ms(context);
}

static inline bool pl_trigger_is_past_retention(const struct pl_trigger_context *context,
                                                const struct pl_trigger_source *source,
                                                const struct pl_stream_record *record)
{
    return pl_trigger_wall_ms(context) - record->at_ms > source->retention_ms;
}

static inline void pl_trigger_count(atomic_uint_fast64_t *counter, uint64_t more)
{
    atomic_fetch_add_explicit(counter, more, memory_order_relaxed);
}

/* ---- reading ---------------------------------------------------------------------------------------- */

/** Call this after reading. PL_EMOVED: the lane's partition has moved, so what was read may be incomplete. */
static inline int pl_trigger_check_owner(struct pl_trigger_context *context, const struct pl_trigger_lane *at)
{
    return pl_trigger_check_epochs(context, (struct pl_span){ at->partition, at->partition }, at->epoch);
}

/** Read the lane's next records into its memory. `applied`: see pl_trigger_step(). A failure keeps what was read before it. */
int pl_trigger_read_piece(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                          struct pl_trigger_lane *at, uint64_t applied);

/* ---- the checkpoint --------------------------------------------------------------------------------- */

/** An update of the trigger's progress that changes nothing yet. */
struct pl_progress_update pl_trigger_progress_update(const struct pl_trigger_source *source);

/** Commit `progress_update` with the open run of `context->runner`, if any, and wait for the reply. */
int pl_trigger_move(struct pl_trigger_context *context, uint16_t partition,
                    struct pl_progress_update *progress_update, struct pl_reason *why);

/** An update that moves the lane's checkpoint to `to`. */
struct pl_progress_update pl_trigger_lane_update(const struct pl_trigger_source *source,
                                                 const struct pl_trigger_lane *at, uint64_t to);

/** Commit such an update with `context->effects`, as pl_trigger_move() does. The caller then tells the lane. */
int pl_trigger_move_lane(struct pl_trigger_context *context, const struct pl_trigger_lane *at,
                         struct pl_progress_update progress_update, struct pl_reason *why);

/** Write the checkpoint alone. The lane keeps its records and its pause. */
int pl_trigger_save_position(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                             struct pl_trigger_lane *at, struct pl_reason *why);

/** The records before `end` have passed. The buffered writes are made with the checkpoint. */
int pl_trigger_finish_records(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                              struct pl_trigger_lane *at, uint32_t end, bool had_effects,
                              struct pl_reason *why);

/** Somebody else has moved the checkpoint, or its state is unknown: read it again from what is stored. */
int pl_trigger_load_again(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                          struct pl_trigger_lane *at);

/* ---- failures --------------------------------------------------------------------------------------- */

/** Log an event of the trigger, at most once a minute for each place in its module. */
void pl_trigger_log(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                    enum pl_log_level level, const char *event, const char *sentence);

/** Log why the trigger waits, unless it was removed or another node runs it now. */
void pl_trigger_log_wait(struct pl_trigger_context *context, const struct pl_trigger_source *source, int rc,
                         const struct pl_reason *why);

/** Let the lane do the same again after a pause. This uses up no attempt. */
void pl_trigger_pause(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                      struct pl_trigger_lane *at, int rc, const struct pl_reason *why);

/** The function has failed on the window of `lane`. Log that, and let the lane decide whether to try again. */
void pl_trigger_count_attempt(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                              struct pl_lane *lane, int rc, bool first, struct pl_reason *why);

/** The lane's window has failed with `rc`, of any kind. `first`: its first record is known to be the cause. */
void pl_trigger_fail(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                     struct pl_trigger_lane *at, int rc, bool first, struct pl_reason *why);

/* ---- `run` triggers --------------------------------------------------------------------------------- */

/** One run of the function, and its requests. */
struct pl_trigger_run {
    struct pl_trigger_context *context;
    const struct pl_trigger_source *source;
    uint16_t partition;
    uint32_t conflicts; /* of earlier runs, in a row */
    struct pl_commit_history history;
    uint32_t lone_conflicts;          /* those of them that had a single record */
    struct pl_trigger_commit *commit; /* not NULL: the run may leave its commit there */
};

/** Run the lane's window and commit it, or leave the commit in `context->commit`. */
void pl_trigger_step_run(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                         struct pl_trigger_lane *at);

/** Continue with the window whose commit was left to the caller, and now has its reply. */
void pl_trigger_finish_window(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                              struct pl_trigger_lane *at, const struct pl_trigger_commit *commit);

/**
 * Call the function with `records`. 0: the run is still open in `context->runner`, and `batch` says which record
 * it named as failed. After a failure the run has ended.
 */
int pl_trigger_run_records(struct pl_trigger_run *run, struct pl_lane_record *records, uint32_t record_count,
                           struct pl_script_batch *batch, struct pl_reason *why);

/** Whether a run or its commit failed with `rc` only because it conflicted or was too large. Counts conflicts. */
bool pl_trigger_run_did_not_fit(struct pl_trigger_run *run, int rc);
/** The run of a single record has ended with `rc`. True: it has had a conflict, and may run again now. */
bool pl_trigger_run_again(struct pl_trigger_run *run, int rc);

/** Prepare `record` for a Lua function. `out` has views into the record, and into what is appended to `keys`. */
int pl_trigger_show_record(const struct pl_trigger_source *source, const struct pl_stream_record *record,
                           struct pl_buf *keys, struct pl_script_record *out);

/* ---- partly applied records ------------------------------------------------------------------------- */

/** The first record from `from` on that has marks, or UINT64_MAX. PL_EIO, PL_ECORRUPT. */
int pl_trigger_find_marks(struct pl_trigger_context *context, struct pl_marked_record from,
                          uint64_t *sequence);

/** Keep the lane from running a record that has marks. After 0, its first record may have become `partly_applied`. */
int pl_trigger_stop_at_marks(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                             struct pl_trigger_lane *at);

/** Append the removal of all marks of the record to `context->effects`. */
int pl_trigger_delete_marks(struct pl_trigger_context *context, struct pl_marked_record record);

/* ---- `deliver` and `lambda` triggers ---------------------------------------------------------------- */

/** A delivery or a call of a handler has ended with `rc`. Extend or end the trigger's streak of failures. */
void pl_trigger_note_delivery(const struct pl_trigger_context *context,
                              const struct pl_trigger_source *source, int rc);

/** Deliver the lane's first record, and move the checkpoint behind it. */
void pl_trigger_step_deliver(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                             struct pl_trigger_lane *at);

/** Post the lane's window to the handler, and move the checkpoint behind what it has accepted. */
void pl_trigger_step_lambda(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                            struct pl_trigger_lane *at);

/** Pass the record that has failed, and store its retry in the same change. If that fails, the lane retries it. */
void pl_trigger_set_aside(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                          struct pl_trigger_lane *at);

/** Call the trigger's `deliver`. After 0, `*delivered` is false if the filter rejected the record. */
int pl_trigger_deliver(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                       const struct pl_stream_record *record, bool *delivered, struct pl_reason *why);

/** Run the partition's first retry, if it is due. After 0, `*step` is as pl_trigger_step() returns it. A failure is not the function's. */
int pl_trigger_retry(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                     struct pl_trigger_lane *at, enum pl_lane_step *step, struct pl_reason *why);

/** The outcome of pl_trigger_invoke(), also after a failure. */
struct pl_trigger_invocation {
    uint32_t done_count; /* records at the front that are handled, or filtered out */
    bool was_sent;
    bool blames_next; /* the failure is that of the record after those, and not of the whole batch */
};

/** Post as many of `records` to the trigger's `lambda` as fit into one event. After 0, at least one is done. */
int pl_trigger_invoke(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                      struct pl_lane_record *records, uint32_t count, struct pl_trigger_invocation *out,
                      struct pl_reason *why);

/* ---- dead letters ----------------------------------------------------------------------------------- */

/** The key that a fresh letter of this record, or this letter, has. Both use `context->scratch`. PL_ENOMEM, PL_ECORRUPT. */
int pl_trigger_name_record(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                           const struct pl_stream_record *record, struct pl_fresh_letter *out);
int pl_trigger_name_letter(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                           const struct pl_dead_letter *letter, struct pl_fresh_letter *out);

/**
 * The lane's records before `end` are handled. Append to the empty `context->effects` that they overtake the dead letters of their items.
 * PL_EOVERLOAD: those are too many for one change. Then some are overtaken, the open run has ended, and the records must run again.
 */
int pl_trigger_overtake_letters(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                                struct pl_trigger_lane *at, uint32_t end, struct pl_reason *why);

/** Store the lane's window as dead letters, and pass it in the same change. */
void pl_trigger_step_dead_letters(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                                  struct pl_trigger_lane *at);

/** Store the dead letter again, with one more attempt and with `error` in place of its own. */
int pl_trigger_keep_dead_letter(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                                const struct pl_dead_letter *letter, const char *error,
                                struct pl_reason *why);

#endif
