/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DIAGNOSTICS_LOG_H
#define PL_ENGINE_SCRIPT_DIAGNOSTICS_LOG_H

#include "base/clock.h"
#include "base/error.h"
#include "base/logger.h"
#include "engine/script/settings.h"

/**
 * Logs why the functions of tables fail, and the messages that they log themselves. A node has one. Any
 * thread may call it, and `log` may be NULL.
 *
 * Neither kind can flood the log. A failure is written at once. After that, failures of the same kind (one
 * line of one function) are written at most once a minute, with their number. A module may write 100 messages
 * at once and 10 a second. Others are only counted, and the count is written.
 */
struct pl_script_log;

enum {
    PL_SCRIPT_LOG_PAUSE_S = 60,    /* between two lines about failures of one kind */
    PL_SCRIPT_LOG_KINDS_MAX = 256, /* kinds of failures that are remembered, the newest ones */
    PL_SCRIPT_LOG_MESSAGES_MAX = 100,
    PL_SCRIPT_LOG_MESSAGES_PER_S = 10,
    PL_SCRIPT_LOG_LEFT_OUT_S = 10, /* between two lines about a module's messages that were left out */
    PL_SCRIPT_LOG_MESSAGE_BYTES_MAX = 1000,
};

/**
 * `logger` is copied, without its quota; the stream that it writes to must outlive the log. It may be NULL: then failures
 * are remembered, but nothing is written.
 */
int pl_script_log_new(const struct pl_logger *logger, struct pl_clock clock, struct pl_script_log **out);
/** Writes the counts that are still to be written. NULL is allowed. */
void pl_script_log_free(struct pl_script_log *log);

/** Hide the values of `settings` in all failures. Call it before other threads use the log. */
void pl_script_log_hide(struct pl_script_log *log, struct pl_script_settings *settings);
/** Copy `text` with those values hidden, and return the copy's text. `log` must not be NULL. */
const char *pl_script_log_redact(const struct pl_script_log *log, const char *text, struct pl_reason *copy);

/**
 * A function of `table` ("before_write", "triggers.welcome") has failed: `event` says how, and `sentence`
 * why. The event is a literal, and always has the same level. `table` is empty for a procedure or a job.
 */
void pl_script_log_failure(struct pl_script_log *log, enum pl_log_level level, const char *event,
                           struct pl_bytes table, struct pl_bytes function, const char *sentence);

/** The same for a warning that is written only the first time for its file and line. */
void pl_script_log_once(struct pl_script_log *log, const char *event, struct pl_bytes function,
                        const char *sentence);

/** A message that a module logs. `text` begins with the module's name and a colon. */
void pl_script_log_message(struct pl_script_log *log, enum pl_log_level level, const char *text);

/** Write the counts that are due. Call this regularly. */
void pl_script_log_tick(struct pl_script_log *log);

/** Forget all failures, including the repeats that are not yet written, and how many messages each module has logged. */
void pl_script_log_forget_failures(struct pl_script_log *log);

/** All failures of one kind. */
struct pl_script_failure {
    const char *function, *event;
    enum pl_log_level level;
    uint64_t count; /* since the start */
    int64_t last_ms;
    const char *sentence; /* of the last one */
};
/** Call `show` for the failures of `table`. Views are good within `show`, which must not call back. */
void pl_script_log_failures(struct pl_script_log *log, struct pl_bytes table,
                            void (*show)(void *state, const struct pl_script_failure *failure), void *state);

#endif
