/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_RUNNER_INTERNAL_H
#define PL_NODE_PROCEDURE_RUNNER_INTERNAL_H

#include "node/procedure/runner.h"

/** What runner.c and autocommit.c share. No other file includes this. */

/** Evaluate an unprepared write, and add it to the write buffer. */
int pl_runner_buffer_write(struct pl_runner *runner, struct pl_operation *request, struct pl_call_site site);

/** The same in a run that has `options.additions`. The run fails if the write would repeat a marked addition. */
int pl_runner_buffer_write_once(struct pl_runner *runner, struct pl_operation *request,
                                struct pl_call_site site);

/** In autocommit mode: commit the buffered writes. A failure fails the run. */
int pl_runner_flush(struct pl_runner *runner);

/** In autocommit mode: commit the buffered writes, and then run a request that is no blind write. */
int pl_runner_run_alone(struct pl_runner *runner, struct pl_operation *request, struct pl_call_site site);

#endif
