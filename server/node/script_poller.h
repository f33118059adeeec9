/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_SCRIPT_POLLER_H
#define PL_NODE_SCRIPT_POLLER_H

#include "base/settings.h"

/**
 * `--watch`: a thread that reads the files of `--scripts` and `--script-settings` a few times a second. It reports a change
 * once two readings in a row agree, so a save in several steps, or of several files, causes one reload.
 *
 * It compares contents, and reads them as a reload does. So it does not matter how an editor saves, which other files that
 * creates, or whether the file system sends notifications.
 */
struct pl_script_poller;

enum { PL_SCRIPT_POLLER_PAUSE_MS = 200 }; /* between two readings for --watch */

/**
 * Read the files, and start the thread. That calls `changed(state)` when pl_script_poller_take() has news. `settings` must
 * outlive the poller. Without `changed`, the caller asks regularly, and the first files count as news too. PL_ENOMEM.
 */
int pl_script_poller_start(const struct pl_engine_settings *settings, uint32_t pause_ms,
                           void (*changed)(void *state), void *state, struct pl_script_poller **out);

/** Wait for the thread, and free the poller. NULL is allowed. */
void pl_script_poller_stop(struct pl_script_poller *poller);

/**
 * True if the files have changed since the last call. The empty `modules` then gets them in packed form, or stays empty if they
 * could not be read.
 */
bool pl_script_poller_take(struct pl_script_poller *poller, struct pl_buf *modules);

#endif
