/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_FORMAT_CANCEL_H
#define PL_CLI_FORMAT_CANCEL_H

#include "base/error.h"

/** Cancellation of a command by a signal. Every loop that can run or wait for long calls pl_cancel_check(). */

/** From now on the first SIGINT or SIGTERM requests cancellation. A second one ends the process. */
void pl_cancel_on_signals(void);

/** From now on the first signal only announces the cancellation, which is requested `grace_s` later. It uses SIGALRM. */
void pl_cancel_on_signals_after(unsigned grace_s);

/** True from the first signal on, also during that time. */
bool pl_cancel_was_announced(void);

/** Request cancellation now, for example to end the command's other threads. */
void pl_cancel_request(void);

/** Returns PL_ECANCELLED after a signal, but only once, so that the command can still clean up. */
int pl_cancel_check(struct pl_reason *why);

/** True from the first signal on, even after pl_cancel_check() has reported it. */
bool pl_cancel_was_requested(void);

/** Wait until `fd` is ready for the poll() `events`. Fails as pl_cancel_check() does. */
int pl_cancel_wait(int fd, short events, struct pl_reason *why);

/** Sleep for that long, or until pl_cancel_was_requested(). */
void pl_cancel_sleep(uint64_t ms);

#endif
