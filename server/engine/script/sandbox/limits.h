/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_SANDBOX_LIMITS_H
#define PL_ENGINE_SCRIPT_SANDBOX_LIMITS_H

#include "base/feature_set.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/** The limits of one call of a table's function. 0 means the default in the comment. */
/** Where a Lua state learns the features of its database (base/feature.h). Any thread calls `get`. Zeroes: it has all. */
struct pl_feature_source {
    pl_feature_set (*get)(const void *state);
    const void *state;
};

struct pl_script_limits {
    uint32_t time_ms;      /* 100 */
    uint32_t load_time_ms; /* 1000: running a whole file, at load */
    uint64_t instructions; /* 1,000,000,000: it ends a loop even when the clock does not advance */
    size_t memory_bytes;   /* 64 MiB: the whole state, all modules together */
    bool counts_cpu_time;  /* time in which the thread does not run is free. For functions that never wait */

    struct pl_script_settings *settings; /* those that it may read, or NULL; they outlive the script */
    const struct pl_program *program;    /* whose parts it contains too (program.h), or NULL */
    struct pl_feature_source features;
    const _Atomic int *stop; /* another thread ends the call by making it nonzero; NULL: none does */
};

#endif
