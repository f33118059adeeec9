/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_REPLICA_UTILIZATION_H
#define PL_NODE_REPLICA_UTILIZATION_H

#include <stdint.h>

/** The share of a core that a thread has used lately. Zeroes are one that has seen no sample. */
struct pl_utilization {
    uint64_t cpu_ns, at_ns; /* the sample that began the current period */
    uint32_t percent;       /* of the last complete period */
};

/** `cpu_ns` is the thread's CPU time so far, and `now_ns` is monotonic. Returns the percentage of the last period of at least 2 s. */
uint32_t pl_utilization_sample(struct pl_utilization *utilization, uint64_t cpu_ns, uint64_t now_ns);

#endif
