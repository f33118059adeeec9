/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_LOOKUP_H
#define PL_NODE_PROCEDURE_LOOKUP_H

#include "node/procedure/runner.h"

/**
 * A lookup (engine/execute/lookup.h) in a function transaction. The value's claim and its owner join the read set. The function's own
 * writes come first: an item that it has given the value is returned, and one from which it has taken the value is not.
 *
 * `get` must not be prepared. PL_ECONFLICT: the value has changed its owner between the two reads, so the run must be repeated.
 */
int pl_runner_look_up(struct pl_runner *runner, struct pl_operation *get);

/* ---- from runner.c ---- */

/** Make all buffered writes of this write's item final, as a get of it would. A failure is put into the reply of `request`. */
int pl_runner_settle(struct pl_runner *runner, struct pl_operation *request,
                     const struct pl_operation *write);

/** The memory of the buffered writes. */
static inline struct pl_arena *pl_runner_arena(struct pl_runner *runner)
{
    return runner->options.arena != NULL ? runner->options.arena : &runner->arena;
}

#endif
