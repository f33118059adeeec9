/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DIAGNOSTICS_LOG_RECENT_H
#define PL_ENGINE_SCRIPT_DIAGNOSTICS_LOG_RECENT_H

#include "engine/script/diagnostics/log.h"

/**
 * What the log of scripts remembers for PROBLEMS. The values of settings are hidden in all texts. Any thread may call these
 * functions. Views are good within `show`, which must not call the log.
 */
enum { PL_SCRIPT_LOG_RECENT_S = 600, PL_SCRIPT_LOG_RECENT_MESSAGES = 200 };

/** As pl_script_log_failure(). A traceback only adds details to another failure, so it is not among the recent ones. */
void pl_script_log_traceback(struct pl_script_log *log, const char *function, const char *calls);

/** For an event that is no problem of the running scripts, and so is not remembered. `log` must not be NULL. */
const struct pl_logger *pl_script_log_logger(const struct pl_script_log *log);

/** Show each kind of failure of the last PL_SCRIPT_LOG_RECENT_S. `place` is its file and line. That and `table` may be empty. */
void pl_script_log_recent_failures(struct pl_script_log *log,
                                   void (*show)(void *state, const char *table, const char *place,
                                                const struct pl_script_failure *failure),
                                   void *state);

struct pl_script_message {
    int64_t at_ms; /* since 1970 */
    enum pl_log_level level;
    char text[];
};

/** Show the last PL_SCRIPT_LOG_RECENT_MESSAGES that were written, oldest first. */
void pl_script_log_recent_messages(struct pl_script_log *log,
                                   void (*show)(void *state, const struct pl_script_message *message),
                                   void *state);

#endif
