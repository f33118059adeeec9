/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_WAITING_H
#define PL_DAEMON_MEMBERSHIP_WAITING_H

#include "base/error.h"

#include <stdio.h>

enum { PL_WAITING = 1 };

/** Returns 0 when the wait is over, an error, or PL_WAITING. With PL_WAITING it may set `why` to what is awaited. */
typedef int (*pl_waiting_fn)(void *state, uint64_t elapsed_ms, struct pl_reason *why);

/**
 * Wait for other nodes during the start, when no event loop handles signals yet. Calls `poll` until it returns something other
 * than PL_WAITING, and prints to `out` what is awaited whenever that changes. There is no deadline, because the other machines
 * may be started much later. PL_ECLOSED: SIGTERM or SIGINT has arrived.
 * A wait that prints also tells the service manager that the server has started, so that it starts the next one. Main thread only.
 */
int pl_waiting_run(pl_waiting_fn poll, void *state, FILE *out, struct pl_reason *why);

/** If a wait is under way and has printed what it waits for, copy that line to `out`. Any thread. */
void pl_waiting_describe(struct pl_reason *out);

#endif
