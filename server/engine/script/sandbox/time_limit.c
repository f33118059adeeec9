/* SPDX-License-Identifier: MIT */
#include "engine/script/sandbox/time_limit.h"

#include "base/machine.h"

#include <stddef.h>
#include <sys/resource.h>

/*
 * A busy machine or a paused process must not fail a function, because a backfill would leave its item out. So with
 * `counts_cpu_time` `at_ns` only says when to read the CPU clock, and moves on while CPU time is left.
 */
static bool extend_by_cpu_time(struct pl_time_limit *time_limit, uint64_t now_ns)
{
    uint64_t used_ns;

    if (!time_limit->counts_cpu_time || !pl_machine_thread_cpu_ns(&used_ns))
        return false;
    if (time_limit->cpu_end_ns == 0)
        time_limit->cpu_end_ns =
            used_ns + (uint64_t)time_limit->time_ms * 1000000u - PL_TIME_LIMIT_CPU_CLOCK_AFTER_NS;
    if (used_ns >= time_limit->cpu_end_ns)
        return false;
    time_limit->at_ns = now_ns + (time_limit->cpu_end_ns - used_ns);
    return true;
}

/*
 * A run that was only preempted would gain nothing by starting again elsewhere. So its grace is CPU time, and lasts
 * until that is used up or the run waits for the disk.
 */
static bool extend_by_grace(struct pl_time_limit *time_limit, struct pl_run_budget *budget, uint64_t now_ns)
{
    struct rusage usage;
    uint64_t used_ns;

    if (budget == NULL || !pl_machine_thread_cpu_ns(&used_ns) || getrusage(RUSAGE_THREAD, &usage) != 0)
        return false;
    if (budget->grace_ms > 0) {
        time_limit->grace_end_ns = used_ns + (uint64_t)budget->grace_ms * 1000000u;
        time_limit->major_faults = usage.ru_majflt;
        budget->grace_ms = 0;
    }
    if (used_ns >= time_limit->grace_end_ns || usage.ru_majflt != time_limit->major_faults)
        return false;
    time_limit->at_ns = now_ns + (time_limit->grace_end_ns - used_ns);
    return true;
}

bool pl_time_limit_extend(struct pl_time_limit *time_limit, struct pl_run_budget *budget, uint64_t now_ns)
{
    return extend_by_cpu_time(time_limit, now_ns) || extend_by_grace(time_limit, budget, now_ns);
}
