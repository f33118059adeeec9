/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_CRASH_H
#define PL_BASE_CRASH_H

#include "base/bytes.h"
#include "base/logger.h"

/**
 * The last line that a crashing server logs. It names the Lua function that the thread was running, because a trigger or job
 * runs again after the next start, and the operator must know which one to pause.
 */
struct pl_crash_context {
    const char *kind;      /* such as "trigger" */
    struct pl_bytes table; /* may be empty */
    struct pl_bytes name;
};

/** Name what this thread runs from now on, or NULL. `context` is lent until the caller sets the returned one again. */
const struct pl_crash_context *pl_crash_set_context(const struct pl_crash_context *context);

/**
 * Report fatal signals from now on. They still end the process. `logger` is copied. Call it once, before a store is opened,
 * so that the faults which storage/store/guard.h handles are not reported.
 */
void pl_crash_report_to(const struct pl_logger *logger);

/** Call `body` with a stack for signals, so that an overflow of the thread's own stack is reported too. */
void *pl_crash_run_with_signal_stack(void *(*body)(void *), void *arg);

#endif
