/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_SANDBOX_RUN_BUDGET_H
#define PL_ENGINE_SCRIPT_SANDBOX_RUN_BUDGET_H

#include <stdbool.h>
#include <stdint.h>

/**
 * What a run may use on a thread that others wait for. A run that needs more is *abandoned*: it ends, what it has printed is
 * dropped, and its caller starts it again elsewhere.
 *
 * The budget counts work, because a thread that was preempted has used time without doing anything. One unit is the work of copying
 * a byte, as in pl_sandbox_charge(). The time limit only catches work that is not counted, such as comparisons of long strings.
 */
struct pl_run_budget {
    int64_t work_left; /* negative: the run needed more */
    uint32_t time_ms;
    uint32_t
        grace_ms; /* more time, once, from when the run is first found late: it may only have been preempted */
    bool is_abandoned; /* the caller may set this too, during a request that it then aborts */

    /* Of an abandoned run: the cost of resetting its variables (variables.h), if that was too high for this thread. */
    uint32_t deferred_values;
};

enum {
    PL_WORK_OF_VALUE = 32, /* converting one to or from Lua */
    PL_WORK_OF_INSTRUCTION = 64,
    PL_WORK_OF_FLOAT = 256, /* converting one to or from decimal digits */
    PL_WORK_OF_ROW = 2048,  /* in addition to its bytes */
    PL_WORK_OF_REQUEST = 8192,
};

/** False if the budget does not cover `work`. Then the run is abandoned. */
static inline bool pl_run_budget_spend(struct pl_run_budget *budget, uint64_t work)
{
    if (budget->work_left >= 0 && work <= (uint64_t)budget->work_left) {
        budget->work_left -= (int64_t)work;
        return true;
    }
    budget->work_left = -1;
    budget->is_abandoned = true;
    return false;
}

#endif
