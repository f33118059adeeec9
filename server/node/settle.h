/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_SETTLE_H
#define PL_NODE_SETTLE_H

#include "base/error.h"

/** Lets a test wait for the work that follows its writes, and learn of that work's errors. Only for a single server. */

struct pl_attachment;
struct pl_node;

/**
 * 0: all triggers that are not paused have handled their records, including those that triggers wrote, and no index, migration
 * or restore is unfinished. It does not wait.
 *
 * PL_EINUSE: `why` names some work that remains. PL_ESCRIPT: a Lua function has failed with the error in `why`, and will be
 * retried. PL_ENOMEM.
 */
int pl_node_check_settled(struct pl_attachment *attachment, struct pl_reason *why);

/** After this, the next test gets no old errors, and an error that it repeats is logged at once. Any thread. */
void pl_node_forget_script_failures(struct pl_node *node);

#endif
