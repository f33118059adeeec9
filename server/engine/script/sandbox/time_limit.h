/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_SANDBOX_TIME_LIMIT_H
#define PL_ENGINE_SCRIPT_SANDBOX_TIME_LIMIT_H

#include "engine/script/sandbox/run_budget.h"

/** The time limit of one call of a sandbox. Use it only on the call's thread. */
struct pl_time_limit {
    uint64_t at_ns; /* on the monotonic clock */
    uint32_t time_ms;
    bool counts_cpu_time;
    uint64_t cpu_end_ns;   /* on the thread's CPU clock; 0: that has not been read yet */
    uint64_t grace_end_ns; /* on the same clock; 0: the grace of the budget has not begun */
    long major_faults;     /* of the thread, when the grace began */
};

/* Reading the CPU clock takes a system call, which short calls should not pay for. */
enum { PL_TIME_LIMIT_CPU_CLOCK_AFTER_NS = 500000 };

static inline struct pl_time_limit pl_time_limit_begin(uint64_t now_ns, uint32_t time_ms,
                                                       bool counts_cpu_time)
{
    uint64_t wait_ns = counts_cpu_time ? PL_TIME_LIMIT_CPU_CLOCK_AFTER_NS : (uint64_t)time_ms * 1000000u;

    return (struct pl_time_limit){ .at_ns = now_ns + wait_ns,
                                   .time_ms = time_ms,
                                   .counts_cpu_time = counts_cpu_time };
}

/** Call this when `at_ns` has come. It moves that on if CPU time or the budget's grace is left, or else returns false. `budget` may be NULL. */
bool pl_time_limit_extend(struct pl_time_limit *time_limit, struct pl_run_budget *budget, uint64_t now_ns);

#endif
