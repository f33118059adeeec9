/* SPDX-License-Identifier: MIT */
#include "node/replica/utilization.h"

enum { PERIOD_NS = 2000000000 };

uint32_t pl_utilization_sample(struct pl_utilization *utilization, uint64_t cpu_ns, uint64_t now_ns)
{
    uint64_t passed_ns = now_ns - utilization->at_ns;

    if (utilization->at_ns != 0 && passed_ns < PERIOD_NS)
        return utilization->percent;
    if (utilization->at_ns != 0)
        utilization->percent = (uint32_t)((cpu_ns - utilization->cpu_ns) * 100 / passed_ns);
    utilization->cpu_ns = cpu_ns;
    utilization->at_ns = now_ns;
    return utilization->percent;
}
