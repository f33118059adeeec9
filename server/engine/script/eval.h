/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_EVAL_H
#define PL_ENGINE_SCRIPT_EVAL_H

#include "base/clock.h"
#include "engine/script/functions.h"
#include "engine/script/sandbox/limits.h"

/**
 * EVAL: runs a client's Lua source as a procedure, in a Lua state that lives only for this run. That state has no modules and
 * no settings, so the source can neither read theirs nor leave anything behind.
 */
enum { PL_EVAL_SOURCE_BYTES_MAX = 1 << 20 };

struct pl_eval_options {
    uint32_t time_ms;    /* for the run. Compiling has the limit for loading a module */
    size_t memory_bytes; /* of the state */
    struct pl_clock clock;
    struct pl_feature_source features;
};

/**
 * As pl_script_call_routine() for a procedure; a syntax error is PL_ESCRIPT too. `*printed` gets the lines that it has printed
 * (bind_log.h), in `call->arena`, also after a failure. Needs a thread with Lua's stack size.
 */
int pl_eval(const struct pl_eval_options *options, struct pl_bytes source, struct pl_routine_call *call,
            const struct pl_db_callbacks *callbacks, struct pl_bytes *printed, struct pl_reason *why);

#endif
