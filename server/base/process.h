/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_PROCESS_H
#define PL_BASE_PROCESS_H

/* What a container runtime or a service manager expects of this process. */

/**
 * The kernel drops a signal for process 1 that has no handler. In that process, make SIGTERM and SIGINT end it at once, as they
 * end any other. Call this again after another handler has been removed.
 */
void pl_process_end_on_signals(void);

/** Send READY=1 and one line of `status` to $NOTIFY_SOCKET, if that is set: see sd_notify(3). Failures are ignored. */
void pl_process_notify_ready(const char *status);

#endif
